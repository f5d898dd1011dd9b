-- One object of each kind. Each paragraph is also a migration that the tests diff in both directions.
CREATE SCHEMA "My App" AUTHORIZATION alice;
COMMENT ON SCHEMA "My App" IS 'it''s a \ schema';
GRANT USAGE ON SCHEMA "My App" TO bob WITH GRANT OPTION;
CREATE EXTENSION citext;
CREATE COLLATION plain (locale = 'C');
CREATE TYPE mood AS ENUM ('sad', 'ok');
CREATE TYPE pair AS (a int, b text COLLATE plain);
COMMENT ON TYPE pair IS 'two';
COMMENT ON COLUMN pair.a IS 'first';
CREATE TYPE span AS RANGE (subtype = float8, subtype_diff = float8mi);
CREATE DOMAIN positive AS int NOT NULL DEFAULT 1 CONSTRAINT above CHECK (VALUE > 0);
COMMENT ON CONSTRAINT above ON DOMAIN positive IS 'above zero';
REVOKE USAGE ON TYPE mood FROM PUBLIC;

CREATE FUNCTION twice(x int, y int DEFAULT 2) RETURNS int IMMUTABLE LANGUAGE sql RETURN x * y;
CREATE TABLE "My App"."order" (id serial PRIMARY KEY, n bigint GENERATED ALWAYS AS IDENTITY (START 5), mood mood DEFAULT 'ok', moods mood[],
  email citext UNIQUE, size positive, p pair, s span, code varchar(10) COLLATE plain NOT NULL DEFAULT 'x', amount int CHECK (amount > 0),
  doubled int GENERATED ALWAYS AS (twice(amount)) STORED, at timestamptz DEFAULT '2020-02-03 04:05+06') WITH (fillfactor = 70);
CREATE TABLE item (id int PRIMARY KEY, "order" int REFERENCES "My App"."order" ON DELETE CASCADE DEFERRABLE, during int4range,
  EXCLUDE USING gist (during WITH &&));
CREATE UNIQUE INDEX item_order ON item ("order" DESC, twice(id)) INCLUDE (during) WHERE id > 0;
ALTER TABLE item CLUSTER ON item_pkey, REPLICA IDENTITY USING INDEX item_pkey, ALTER id SET STATISTICS 50, ALTER during SET STORAGE MAIN;
CREATE STATISTICS item_stats (ndistinct) ON id, "order" FROM item;
ALTER TABLE "My App"."order" OWNER TO alice;
GRANT SELECT, UPDATE (amount) ON "My App"."order" TO bob WITH GRANT OPTION;
SET ROLE bob; GRANT SELECT ON "My App"."order" TO PUBLIC; RESET ROLE;
COMMENT ON INDEX item_pkey IS 'index';
COMMENT ON CONSTRAINT item_pkey ON item IS 'constraint';
COMMENT ON COLUMN item.id IS 'column';
SECURITY LABEL FOR "any" ON COLUMN item.during IS 'label';

CREATE VIEW big WITH (security_barrier) AS SELECT id, amount, mood FROM "My App"."order" WHERE amount > 10 WITH CHECK OPTION;
ALTER VIEW big ALTER amount SET DEFAULT 11;
CREATE MATERIALIZED VIEW totals AS SELECT mood, sum(amount) FROM big GROUP BY 1;
CREATE INDEX ON totals (mood);
CREATE FUNCTION later() RETURNS SETOF big LANGUAGE sql SET search_path = public, "My App" SECURITY DEFINER AS 'SELECT * FROM big';
CREATE FUNCTION listing(OUT a int, VARIADIC b int[]) LANGUAGE sql BEGIN ATOMIC SELECT max(amount) FROM big; END;
CREATE FUNCTION rows_of(n int) RETURNS TABLE (a int, "B" text) LANGUAGE sql STABLE ROWS 5 COST 7 AS $$SELECT 1, '$body$'$$;
CREATE PROCEDURE nothing(INOUT a int) LANGUAGE plpgsql AS 'BEGIN END';
CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN new; END';
CREATE TRIGGER touch BEFORE UPDATE OF amount ON "My App"."order" FOR EACH ROW WHEN (new.amount > 1) EXECUTE FUNCTION touch('a');
ALTER TABLE "My App"."order" ENABLE ALWAYS TRIGGER touch, ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
CREATE POLICY own ON "My App"."order" AS RESTRICTIVE FOR UPDATE TO bob USING (amount IN (SELECT id FROM item)) WITH CHECK (true);
CREATE RULE keep AS ON DELETE TO item WHERE old.id = 1 DO INSTEAD NOTHING;
REVOKE EXECUTE ON FUNCTION later FROM PUBLIC;

CREATE AGGREGATE product(int) (sfunc = twice, stype = int, initcond = '1', parallel = safe);
GRANT EXECUTE ON FUNCTION product TO bob;
CREATE OPERATOR ** (function = twice, leftarg = int, rightarg = int, commutator = **);
CREATE FUNCTION mood_number(mood) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT 1';
CREATE CAST (mood AS int) WITH FUNCTION mood_number AS ASSIGNMENT;
CREATE OPERATOR FAMILY numbers USING btree;
CREATE OPERATOR CLASS numbers_ops FOR TYPE int USING btree FAMILY numbers AS OPERATOR 1 <, OPERATOR 2 <=, OPERATOR 3 =, OPERATOR 4 >=, OPERATOR 5 >,
  FUNCTION 1 btint4cmp(int, int);
ALTER OPERATOR FAMILY numbers USING btree ADD OPERATOR 1 < (int, bigint);
CREATE TEXT SEARCH DICTIONARY words (template = simple, accept = false);
CREATE TEXT SEARCH CONFIGURATION search (copy = simple);
ALTER TEXT SEARCH CONFIGURATION search ALTER MAPPING FOR word WITH words, simple;
CREATE CONVERSION latin FOR 'LATIN1' TO 'UTF8' FROM iso8859_1_to_utf8;
CREATE TYPE word;
CREATE FUNCTION word_in(cstring) RETURNS word LANGUAGE internal IMMUTABLE STRICT AS 'textin';
CREATE FUNCTION word_out(word) RETURNS cstring LANGUAGE internal IMMUTABLE STRICT AS 'textout';
CREATE TYPE word (input = word_in, output = word_out, like = text);
CREATE AGGREGATE median(float8 ORDER BY anyelement) (sfunc = ordered_set_transition, stype = internal, finalfunc = percentile_disc_final, finalfunc_extra);
CREATE TEXT SEARCH PARSER parser (start = prsd_start, gettoken = prsd_nexttoken, end = prsd_end, lextypes = prsd_lextype);
CREATE ACCESS METHOD pile TYPE TABLE HANDLER heap_tableam_handler;
CREATE FOREIGN DATA WRAPPER wrapper OPTIONS (a '1');
CREATE SERVER server VERSION '2' FOREIGN DATA WRAPPER wrapper OPTIONS (host 'h');
CREATE USER MAPPING FOR bob SERVER server;
CREATE FOREIGN TABLE far (a int OPTIONS (name 'A') NOT NULL) SERVER server OPTIONS (name 'FAR');
GRANT USAGE ON FOREIGN SERVER server TO bob;
CREATE PUBLICATION feed FOR TABLE item (id) WHERE (id > 3), TABLE "My App"."order" WITH (publish = 'insert');
CREATE FUNCTION on_ddl() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END';
CREATE EVENT TRIGGER on_ddl ON ddl_command_start WHEN TAG IN ('DROP LANGUAGE') EXECUTE FUNCTION on_ddl();

CREATE TABLE log (id int, at date, note text DEFAULT 'none', item int REFERENCES item, PRIMARY KEY (id, at), CHECK (id > 0)) PARTITION BY RANGE (at);
CREATE TABLE log_2020 PARTITION OF log FOR VALUES FROM ('2020-01-01') TO ('2021-01-01');
CREATE INDEX log_note ON log (note);
CREATE TRIGGER touch BEFORE INSERT ON log FOR EACH ROW EXECUTE FUNCTION touch();
CREATE TABLE animal (name text NOT NULL DEFAULT 'rex', legs int CHECK (legs >= 0));
CREATE TABLE bird (wings int) INHERITS (animal);
CREATE TYPE spot AS (x int);
CREATE TABLE spots OF spot (x NOT NULL);

CREATE TABLE log_rest PARTITION OF log DEFAULT;
ALTER TABLE log ADD level smallint NOT NULL DEFAULT 0, ALTER note TYPE varchar(100), ADD UNIQUE (at, item);
ALTER TABLE animal ADD age int DEFAULT 1 CHECK (age > 0), ALTER legs TYPE bigint, ALTER name DROP NOT NULL;
ALTER TYPE spot ADD ATTRIBUTE y int CASCADE;

ALTER TABLE log DETACH PARTITION log_2020;
ALTER TABLE bird NO INHERIT animal;

ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO bob;
ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC;
ALTER DEFAULT PRIVILEGES FOR ROLE alice IN SCHEMA public GRANT USAGE ON SEQUENCES TO bob;

CREATE UNLOGGED TABLE private (a int);
REVOKE ALL ON private FROM bob;
ALTER SERVER server OPTIONS (SET host 'g', ADD port '1');
ALTER TABLE "My App"."order" OWNER TO postgres, ALTER n SET GENERATED BY DEFAULT, ALTER doubled DROP EXPRESSION, RESET (fillfactor);
ALTER TYPE mood ADD VALUE 'meh' BEFORE 'ok';
ALTER DOMAIN positive DROP DEFAULT;

CREATE SCHEMA archive;
ALTER TABLE item RENAME TO line;
ALTER TABLE line SET SCHEMA archive;
ALTER TABLE "My App"."order" RENAME amount TO quantity;
ALTER TABLE archive.line RENAME CONSTRAINT item_pkey TO line_pkey;
ALTER TYPE mood RENAME VALUE 'sad' TO 'blue';
ALTER TYPE mood RENAME TO feeling;
ALTER FUNCTION twice RENAME TO times;
ALTER SCHEMA "My App" RENAME TO app;
