-- The schema of chunks, their creation times, and the options of jobs.
SELECT pg_catalog.set_config('search_path', 'pg_catalog, pg_temp', true);

DO $$
BEGIN
  -- If a user has a schema of this name, chunks stay with their hypertables. guardChunkSchema limits CREATE.
  IF to_regnamespace('_timescaledb_internal') IS NULL THEN
    CREATE SCHEMA _timescaledb_internal;
    GRANT USAGE, CREATE ON SCHEMA _timescaledb_internal TO PUBLIC;
  END IF;
  -- This stands in for the creation time of older chunks.
  EXECUTE format('CREATE FUNCTION _timescaledb_functions.upgraded_at() RETURNS timestamptz LANGUAGE sql STABLE AS %L',
    format('SELECT pg_catalog.to_timestamp(%s)', extract(epoch FROM clock_timestamp())));
END $$;

DO $$
BEGIN
  IF to_regnamespace('timescaledb_experimental') IS NULL THEN
    CREATE SCHEMA timescaledb_experimental;
    GRANT USAGE ON SCHEMA timescaledb_experimental TO PUBLIC;
  END IF;
END $$;

ALTER TABLE _timescaledb_config.bgw_job DROP CONSTRAINT bgw_job_initial_start_check, ADD CHECK (initial_start > '-infinity'),
  ADD retry_period interval CHECK (retry_period BETWEEN '100 ms' AND '100 years'),
  ADD fixed_schedule bool NOT NULL DEFAULT true,
  ADD timezone text CONSTRAINT time_zone_is_known CHECK (timezone IS NULL OR timestamptz 'epoch' AT TIME ZONE timezone IS NOT NULL),
  ADD check_schema name,
  ADD check_name name,
  ADD is_default bool NOT NULL DEFAULT false,
  ADD anchored bool NOT NULL DEFAULT false,
  ADD next_run timestamptz CHECK (next_run > '-infinity'),
  DROP CONSTRAINT schedule_does_not_mix_months;
ALTER TABLE _timescaledb_config.bgw_job
  ADD CONSTRAINT schedule_does_not_mix_months CHECK (date_trunc('month', schedule_interval) IN ('0', schedule_interval) OR NOT fixed_schedule AND date_trunc('month', schedule_interval) > '0');
GRANT INSERT (retry_period, fixed_schedule, timezone, check_schema, check_name, is_default, anchored, next_run),
  UPDATE (retry_period, fixed_schedule, timezone, check_schema, check_name, is_default, anchored, next_run) ON _timescaledb_config.bgw_job TO PUBLIC;

-- These get other signatures, which take over their privileges in migration 3. The script keeps the functions as wrappers.
ALTER FUNCTION @extschema@.alter_job(int, interval, interval, int, interval, bool, jsonb, timestamptz, bool, timestamptz, text) SET SCHEMA _timescaledb_functions;
ALTER FUNCTION @extschema@.remove_continuous_aggregate_policy(regclass, bool) SET SCHEMA _timescaledb_functions;
ALTER PROCEDURE @extschema@.refresh_continuous_aggregate(regclass, "any", "any", bool) SET SCHEMA _timescaledb_functions;
ALTER FUNCTION _timescaledb_functions.policy_refresh_continuous_aggregate(int, jsonb) RENAME TO refresh_in_one_batch;

-- APPLY DEFINITIONS

GRANT SELECT ON timescaledb_experimental.policies TO PUBLIC;
GRANT SELECT ON timescaledb_information.stat_chunk_activity TO PUBLIC;
REVOKE ALL ON FUNCTION _timescaledb_functions.buckets_edited, _timescaledb_functions.follow FROM PUBLIC;

-- A routine that the definitions have just created takes over the privileges of the last one with its name that was moved.
DO $$
DECLARE
  r record;
  g record;
BEGIN
  FOR r IN SELECT DISTINCT ON (successor.oid) successor.oid::regprocedure AS routine, moved.proacl FROM pg_extension, pg_proc moved, pg_proc successor
    WHERE extname = 'timescaledb' AND moved.pronamespace = '_timescaledb_functions'::regnamespace AND successor.pronamespace = extnamespace
      AND successor.proname = moved.proname AND (moved.proname <> 'add_dimension' OR successor.proargtypes = moved.proargtypes)
      AND '_timescaledb_functions.upgraded_at()'::regprocedure::oid BETWEEN moved.oid AND successor.oid
      AND successor.proowner = quote_ident(CURRENT_USER)::regrole::oid
    ORDER BY successor.oid, moved.oid DESC
  LOOP
    CONTINUE WHEN r.proacl IS NULL;
    EXECUTE format('REVOKE ALL ON ROUTINE %s FROM PUBLIC', r.routine);
    FOR g IN SELECT * FROM aclexplode(r.proacl) LOOP
      EXECUTE format('GRANT EXECUTE ON ROUTINE %s TO %s%s', r.routine, CASE g.grantee WHEN 0 THEN 'PUBLIC' ELSE g.grantee::regrole::text END,
        CASE WHEN g.is_grantable THEN ' WITH GRANT OPTION' END);
    END LOOP;
  END LOOP;
END $$;
