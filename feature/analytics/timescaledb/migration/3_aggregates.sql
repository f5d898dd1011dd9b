-- Continuous aggregates of one kind.
SELECT pg_catalog.set_config('search_path', 'pg_catalog, pg_temp', true);

CREATE FUNCTION _timescaledb_functions.buckets_edited(oid, int8, int8, bool) RETURNS void AS 'MODULE_PATHNAME', 'ts_buckets_edited' LANGUAGE C STRICT;
CREATE FUNCTION _timescaledb_functions.follow(oid) RETURNS void AS 'MODULE_PATHNAME', 'ts_follow' LANGUAGE C STRICT;
REVOKE ALL ON FUNCTION _timescaledb_functions.buckets_edited, _timescaledb_functions.follow FROM PUBLIC;

-- A hidden bucket is no field of the row type, so it precedes the array of its rows.
CREATE OR REPLACE FUNCTION _timescaledb_functions.dump_buckets() RETURNS TABLE (view text, state text, buckets text) LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  a record;
BEGIN
  FOR a IN SELECT c.oid, relnamespace, EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attname = 'datapunk_bucket') AS hidden
    FROM pg_class c WHERE relkind = 'm' AND relispopulated AND _timescaledb_functions.parameter(oid, 'bucket_column') IS NOT NULL
      AND lower(coalesce(_timescaledb_functions.parameter(oid, 'incremental'), 'off')) IN ('off', 'false', 'no', '0') ORDER BY oid::regclass::text
  LOOP
    IF NOT (has_schema_privilege(a.relnamespace, 'USAGE') AND has_table_privilege(a.oid, 'SELECT')) THEN
      RAISE WARNING 'permission denied for continuous aggregate %: its buckets are not dumped', a.oid::regclass;
      CONTINUE;
    END IF;
    RETURN QUERY SELECT a.oid::regclass::text, _timescaledb_functions.dump_state(a.oid), NULL::text;
    RETURN QUERY EXECUTE format('SELECT %L::text, NULL::text, (bucket || ''{'' || string_agg(''"'' || replace(replace(r, E''\\'', E''\\\\''), ''"'', E''\\"'') || ''"'', '','') || ''}'')
      FROM (SELECT %2$s::text AS bucket, ROW(v.*)::text AS r, row_number() OVER () / 500 AS batch FROM ONLY %1$s v) rows GROUP BY bucket, batch',
      a.oid::regclass, CASE WHEN a.hidden THEN 'datapunk_bucket' ELSE quote_literal('') END);
  END LOOP;
END $$;

CREATE FUNCTION _timescaledb_functions.run_refresh_policy(oid, text, text, config jsonb, rest text) RETURNS text AS 'MODULE_PATHNAME', 'ts_run_refresh_policy' LANGUAGE C;
ALTER FUNCTION _timescaledb_functions.policy_refresh_continuous_aggregate(int, jsonb) RENAME TO refresh_in_one_batch;

-- In the background it commits after each batch.
CREATE PROCEDURE _timescaledb_functions.policy_refresh_continuous_aggregate(job_id int, config jsonb) LANGUAGE plpgsql AS $$
DECLARE
  target regclass := (_timescaledb_functions.job(job_id)).relation;
  rest text;
  batches int := 0;
BEGIN
  LOOP
    rest := _timescaledb_functions.run_refresh_policy(target, config->>'start_offset', config->>'end_offset', config, rest);
    batches := batches + 1;
    EXIT WHEN rest IS NULL OR batches = (config->>'max_batches_per_execution')::int;
    IF pg_catalog.current_setting('timescaledb_job.may_commit', true) = 'on' THEN COMMIT; END IF;
  END LOOP;
END $$;

CREATE OR REPLACE FUNCTION @extschema@.add_continuous_aggregate_policy(continuous_aggregate regclass, start_offset anycompatible, end_offset anycompatible,
  schedule_interval interval, if_not_exists bool = false, initial_start timestamptz = NULL, timezone text = NULL, include_tiered_data bool = NULL,
  buckets_per_batch int = NULL, max_batches_per_execution int = NULL, refresh_newest_first bool = NULL) RETURNS int LANGUAGE plpgsql AS $$
DECLARE
  settings jsonb := jsonb_build_object('start_offset', _timescaledb_functions.age($2), 'end_offset', _timescaledb_functions.age($3));
BEGIN
  PERFORM _timescaledb_functions.refuse(NOT $8, 'include_tiered_data => false');
  -- TimescaleDB allows several whose windows do not overlap.
  PERFORM _timescaledb_functions.refuse((settings->>'start_offset')::interval <= (config->>'end_offset')::interval
    OR (settings->>'end_offset')::interval >= (config->>'start_offset')::interval, 'a second refresh policy')
  FROM _timescaledb_config.bgw_job WHERE relation = $1 AND proc_name = 'policy_refresh_continuous_aggregate';
  IF least($9, $10) < 0 THEN RAISE 'buckets_per_batch and max_batches_per_execution cannot be negative' USING ERRCODE = 'invalid_parameter_value'; END IF;
  RETURN _timescaledb_functions.add_policy('refresh_continuous_aggregate', $1,
    settings || jsonb_strip_nulls(jsonb_build_object('buckets_per_batch', $9, 'max_batches_per_execution', $10, 'refresh_newest_first', $11)), $5, $4, $6, $7);
END $$;
