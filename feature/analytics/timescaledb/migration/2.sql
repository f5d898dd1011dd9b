-- Exact types for the ages of policies, and a size limit for restores.
SELECT pg_catalog.set_config('search_path', 'pg_catalog, pg_temp', true);

ALTER TABLE _timescaledb_config.restored_buckets ADD total_bytes bigint NOT NULL DEFAULT 0;

-- A job reads its age in another session, and only this style means the same under every IntervalStyle.
CREATE FUNCTION _timescaledb_functions.interval_json(interval) RETURNS jsonb LANGUAGE sql STABLE STRICT SET intervalstyle = postgres AS $$ SELECT pg_catalog.to_jsonb($1) $$;
CREATE OR REPLACE FUNCTION _timescaledb_functions.age(age anycompatible) RETURNS jsonb LANGUAGE sql STABLE AS $$
  SELECT CASE WHEN $1::text ~ '^-?\d+$' AND pg_typeof($1) <> 'interval'::regtype THEN to_jsonb($1::text::bigint)
    ELSE _timescaledb_functions.interval_json($1::text::interval) END $$;

-- Another role's overload with the argument's exact type would be a better match than a polymorphic parameter. So each type gets a
-- copy of the routine, with its privileges. Only that for text, which also takes literals, has a default.
DO $$
DECLARE
  r record;
  g record;
  age_type text;
  routine text;
BEGIN
  FOR r IN SELECT p.oid::regprocedure::text AS signature, pg_get_functiondef(p.oid) AS definition, proacl, proowner, p.oid
    FROM pg_extension e JOIN pg_depend ON refclassid = 'pg_extension'::regclass AND refobjid = e.oid AND classid = 'pg_proc'::regclass AND deptype = 'e'
      JOIN pg_proc p ON p.oid = objid AND pronamespace = extnamespace
    WHERE extname = 'timescaledb' AND proname IN ('add_retention_policy', 'add_compression_policy', 'add_columnstore_policy') ORDER BY proname
  LOOP
    EXECUTE format('ALTER ROUTINE %s SET SCHEMA _timescaledb_functions', r.signature);
    FOREACH age_type IN ARRAY '{text DEFAULT NULL,interval,int2,int4,int8}'::text[] LOOP
      -- Without OR REPLACE, so that a user's routine with this signature does not keep its owner.
      EXECUTE regexp_replace(regexp_replace(r.definition, 'OR REPLACE ', ''), 'anycompatible DEFAULT NULL::text', age_type);
      CONTINUE WHEN r.proacl IS NULL;
      routine := regexp_replace(r.signature, 'anycompatible', split_part(age_type, ' ', 1));
      EXECUTE format('REVOKE ALL ON ROUTINE %s FROM PUBLIC', routine);
      FOR g IN SELECT * FROM aclexplode(r.proacl) LOOP
        EXECUTE format('GRANT EXECUTE ON ROUTINE %s TO %s%s', routine, CASE g.grantee WHEN 0 THEN 'PUBLIC' ELSE g.grantee::regrole::text END,
          CASE WHEN g.is_grantable THEN ' WITH GRANT OPTION' END);
      END LOOP;
    END LOOP;
    -- An internal routine keeps only the grants that dependent objects need.
    FOR g IN SELECT DISTINCT grantee FROM aclexplode(r.proacl) WHERE grantee NOT IN (0, r.proowner) AND has_function_privilege('public', r.oid, 'EXECUTE') LOOP
      EXECUTE format('REVOKE ALL ON ROUTINE %s FROM %s CASCADE', r.oid::regprocedure, g.grantee::regrole);
    END LOOP;
  END LOOP;
END $$;
