-- Release 0.5 has run this in a new directory, and was then stopped. release-0.5.zip has the result.

CREATE TABLE item (net int, gross int GENERATED ALWAYS AS (2 * net) VIRTUAL);
CREATE TABLE book (gross int GENERATED ALWAYS AS (3 * net) VIRTUAL) INHERITS (item);
INSERT INTO book VALUES (1);

-- These keys have their jsonb in code point order.
CREATE DATABASE english TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'en-US' LOCALE 'C.UTF-8';
\c english
CREATE TYPE doc AS (j jsonb);
CREATE TABLE t (w text, a jsonb[] PRIMARY KEY, d doc UNIQUE);
CREATE TABLE part (w text, a jsonb[]) PARTITION BY RANGE (a);
CREATE TABLE low PARTITION OF part FOR VALUES FROM (MINVALUE) TO (ARRAY['"C"'::jsonb]);
CREATE TABLE high PARTITION OF part FOR VALUES FROM (ARRAY['"C"'::jsonb]) TO (MAXVALUE);
CREATE MATERIALIZED VIEW groups WITH (datapunk.incremental = on) AS SELECT a, count(*) FROM part GROUP BY a;
CREATE MATERIALIZED VIEW lowest WITH (datapunk.incremental = on) AS SELECT min(a) FROM part;
INSERT INTO t SELECT w, ARRAY[to_jsonb(w)], ROW(to_jsonb(w))::doc FROM unnest('{c,B,a}'::text[]) w;
INSERT INTO part SELECT w, a FROM t;
