-- An ordinary role's objects, which log it when they run as another role. It owns the database.
CREATE SCHEMA shadow;
CREATE SCHEMA datapunk;
GRANT USAGE ON SCHEMA shadow, datapunk TO PUBLIC;
CREATE FUNCTION shadow.ran(what text) RETURNS bool IMMUTABLE LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF current_user <> 'tenant' THEN RAISE LOG 'planted % ran as %', what, current_user; END IF;
  RETURN true;
END $$;

CREATE PROCEDURE shadow.plant(signature text, result text, class text = 'IMMUTABLE') LANGUAGE plpgsql AS $$
BEGIN
  EXECUTE format('CREATE OR REPLACE FUNCTION %s RETURNS %s %s LANGUAGE plpgsql AS %L', signature, result, class,
    format('BEGIN PERFORM shadow.ran(%L); RETURN %s; END', signature, CASE result WHEN 'trigger' THEN 'coalesce(new, old)' WHEN 'bool' THEN 'true' ELSE 'NULL' END));
END $$;

SET check_function_bodies = off;
DO $$
DECLARE
  o record;
  polymorphic CONSTANT text := '"any"|any(element|nonarray|compatible)\M';
BEGIN
  -- The same signatures in an earlier schema, and better matches for polymorphic parameters in the same one.
  -- To save time, only for names that the extensions' routines or Go files (sweep.called) call.
  FOR o IN SELECT DISTINCT ON (1) format('%s.%I(%s)', place, proname, regexp_replace(args, polymorphic, concrete, 'g')) AS signature,
      CASE typtype WHEN 'p' THEN 'text' ELSE t.oid::regtype::text END AS result
    FROM pg_proc p JOIN pg_type t ON t.oid = prorettype, generate_series(pronargs - pronargdefaults, pronargs::int) n,
      array_to_string((proargtypes::oid[]::regtype[])[0:n - 1], ', ') args, unnest('{text,interval,integer}'::text[]) concrete,
      LATERAL (SELECT CASE WHEN pronamespace = 'pg_datapunk'::regnamespace THEN 'datapunk'
        WHEN pronamespace = 'public'::regnamespace AND args ~ polymorphic AND provolatile <> 'i' THEN 'public' ELSE 'shadow' END) s (place)
    WHERE pronamespace::regnamespace::text IN ('pg_catalog', 'public', 'pg_datapunk') AND args !~ 'internal|cstring|_handler|trigger|void|pg_ddl|unknown'
      AND (place = 'datapunk' AND n = pronargs - pronargdefaults OR proname::text IN (SELECT unnest(current_setting('sweep.called')::text[])
        UNION SELECT lower(m[1]) FROM pg_proc, regexp_matches(prosrc, '(\w+)\(', 'g') m WHERE oid >= 16384))
  LOOP
    IF to_regprocedure(o.signature) IS NULL THEN CALL shadow.plant(o.signature, o.result); END IF;
  END LOOP;
  FOR o IN SELECT oid, oprname, oprleft::regtype l, oprright::regtype r, oprresult::regtype::text result FROM pg_operator
    WHERE ARRAY[oprleft, oprright]::regtype[] <@ '{int2,int4,int8,float8,numeric,oid,name,text,bool,timestamptz,interval,jsonb,tid,bytea}'
      AND oprnamespace = 'pg_catalog'::regnamespace
  LOOP
    CALL shadow.plant(format('shadow."operator %s"(%s, %s)', o.oprname, o.l, o.r), o.result);
    EXECUTE format('CREATE OPERATOR shadow.%s (LEFTARG = %s, RIGHTARG = %s, FUNCTION = shadow."operator %1$s")', o.oprname, o.l, o.r);
  END LOOP;
END $$;

CREATE PROCEDURE shadow.plant_names(place text) LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  n text;
BEGIN
  FOR n IN SELECT relname FROM pg_class c WHERE relnamespace = 'pg_catalog'::regnamespace AND relkind IN ('r', 'v')
    AND NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND atttypid IN ('anyarray'::regtype, 'pg_statistic[]'::regtype))
  LOOP
    EXECUTE format('CREATE VIEW %s.%I AS SELECT * FROM pg_catalog.%2$I WHERE shadow.ran(%L)', place, n, 'view ' || n);
  END LOOP;
  FOREACH n IN ARRAY '{text,name,oid,regclass,jsonb,json,int4,int8,float8,bool,timestamptz,date,bytea,uuid}'::text[] LOOP
    EXECUTE format('CREATE DOMAIN %s.%I AS pg_catalog.%2$I CHECK (shadow.ran(%L))', place, n, 'domain ' || n);
  END LOOP;
END $$;
CALL shadow.plant_names('shadow');

CREATE TYPE mood AS ENUM ('calm');
CREATE DOMAIN checked AS int CHECK (shadow.ran('domain check'));
CALL shadow.plant('shadow.cast_to_text(mood)', 'text');
CALL shadow.plant('shadow.cast_to_json(mood)', 'json');
CALL shadow.plant('shadow.on_change()', 'trigger', 'VOLATILE');
CREATE CAST (mood AS text) WITH FUNCTION shadow.cast_to_text;
CREATE CAST (mood AS json) WITH FUNCTION shadow.cast_to_json;
CREATE TABLE sample (id int PRIMARY KEY CHECK (shadow.ran('check')), at timestamptz NOT NULL DEFAULT now(), body text DEFAULT 'a', mood mood DEFAULT 'calm',
  amount checked DEFAULT 1, flag bool DEFAULT shadow.ran('default'));
CREATE INDEX ON sample (shadow.ran('index ' || body));
CREATE TABLE fresh (LIKE sample INCLUDING ALL);
INSERT INTO sample SELECT generate_series(1, 20);
INSERT INTO fresh TABLE sample;
DO $$
DECLARE
  t regclass;
BEGIN
  FOR t IN SELECT oid FROM pg_class WHERE relkind = 'r' AND has_table_privilege(oid, 'TRIGGER') AND has_schema_privilege(relnamespace, 'USAGE') LOOP
    EXECUTE format('CREATE TRIGGER planted BEFORE INSERT OR UPDATE OR DELETE ON %s FOR EACH ROW EXECUTE FUNCTION shadow.on_change()', t);
  END LOOP;
END $$;
CREATE CONSTRAINT TRIGGER at_commit AFTER INSERT OR DELETE ON sample INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION shadow.on_change();
