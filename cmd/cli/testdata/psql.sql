-- psql.out is what psql 15 prints for this script on a new node: psql -X -f psql.sql > psql.out
CREATE ROLE app LOGIN CREATEDB CONNECTION LIMIT 3 IN ROLE pg_monitor;
CREATE SCHEMA "My Schema"; CREATE TYPE mood AS ENUM ('sad', 'ok'); CREATE TYPE pair AS (a int, b text);
CREATE TABLE customers (id serial PRIMARY KEY, name text COLLATE "C" NOT NULL UNIQUE CHECK (name <> ''), twice int GENERATED ALWAYS AS (id * 2) STORED);
CREATE TABLE orders (id int GENERATED ALWAYS AS IDENTITY, customer int REFERENCES customers, total numeric(8,2)) PARTITION BY RANGE (id);
CREATE TABLE orders_1 PARTITION OF orders FOR VALUES FROM (0) TO (10);
CREATE TABLE orders_0 PARTITION OF orders DEFAULT;
CREATE TABLE "My Schema"."it's.a$" (a int) WITH (fillfactor = 50);
CREATE TABLE child () INHERITS ("My Schema"."it's.a$");
CREATE INDEX by_name ON customers (lower(name)) INCLUDE (id) WHERE id > 1;
CREATE VIEW v AS SELECT id, name FROM customers;
CREATE MATERIALIZED VIEW m AS SELECT 1 AS one;
CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS $f$ BEGIN RETURN NEW; END $f$;
CREATE FUNCTION sign_of(n int) RETURNS int BEGIN ATOMIC SELECT CASE WHEN n > 0 THEN 1 END; END;
CREATE TRIGGER touch BEFORE UPDATE ON customers FOR EACH ROW EXECUTE FUNCTION touch();
CREATE POLICY own ON customers FOR UPDATE TO app USING (name = current_user) WITH CHECK (id > 0);
GRANT SELECT, UPDATE (name) ON customers TO app;
COMMENT ON COLUMN customers.name IS 'in full';
\d
\d+ customers
\d+ orders
\d orders_1
\d "My Schema"."it's.a$"
\d child \d by_name \d pair \d customers_id_seq
\d+ v
\d m
\dt ORD*
\dv \dm \di \ds \df \dT
\dn "My"*
\du app
\dx plpgsql
\dp customers
\sf touch
\sv v
COPY customers (name) FROM stdin;
日本語; \\q
two\nlines\tand \x1b[31m
\.
\copy customers (name) from stdin (format csv)
"a,""b"
\.
\copy (SELECT name FROM customers WHERE name <> ' to x' AND id = 3) to stdout csv
INSERT INTO orders (total) VALUES (1.5) RETURNING *;
\pset null (null)
SELECT id, name, NULL AS nothing, name AS again FROM customers ORDER BY id;
\gx
SELECT 1 AS a WHERE false; \gx
SELECT;
SELECT 1 AS a \; SELECT 2 AS "two
lines";
\t
SELECT id, twice FROM customers ORDER BY 1; \gx
\t \a
\g
\gx
\set name 'o''k\\' \set query 'SELECT :''name'' AS :"name", :{?name}, :{?other}, ''1''::int;'
:query
SELECT 7 AS n, true AS yes \gset p_
\echo :p_n ':p_n' :unset `echo :'p_n'`
SELECT 'SELECT ' || g FROM generate_series(1, 2) g \gexec
SELECT
\if :p_yes
  \if false
    0; DROP TABLE child;
  \elif on
    1
  \endif
\else
  2
\endif
AS chosen;
\restrict key
\unrestrict key
CREATE DATABASE "it's new";
\connect -reuse-previous=on "dbname='it\'s new'"
\c postgres app
SELECT current_user
