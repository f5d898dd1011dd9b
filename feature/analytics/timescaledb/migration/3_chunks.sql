-- The schema of chunks, their creation times, and policies.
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

CREATE FUNCTION _timescaledb_functions.create_hypertable(regclass, name, text, bool, bool, bool, name, int, name, name) RETURNS bool
  AS 'MODULE_PATHNAME', 'ts_create_hypertable' LANGUAGE C;

CREATE OR REPLACE FUNCTION @extschema@.create_hypertable(relation regclass, time_column_name name, partitioning_column name = NULL, number_partitions int = NULL,
  associated_schema_name name = NULL, associated_table_prefix name = NULL, chunk_time_interval anyelement = NULL::bigint,
  create_default_indexes bool = true, if_not_exists bool = false, partitioning_func regproc = NULL, migrate_data bool = false,
  time_partitioning_func regproc = NULL)
RETURNS TABLE (hypertable_id int, schema_name name, table_name name, created bool) LANGUAGE plpgsql AS $$
BEGIN
  PERFORM _timescaledb_functions.refuse(partitioning_func IS NOT NULL, 'partitioning_func'),
    _timescaledb_functions.refuse(time_partitioning_func IS NOT NULL, 'time_partitioning_func');
  IF num_nonnulls(partitioning_column, number_partitions) = 1 THEN
    RAISE 'partitioning_column and number_partitions must be given together' USING ERRCODE = 'invalid_parameter_value';
  END IF;
  created := _timescaledb_functions.create_hypertable(relation, time_column_name, chunk_time_interval::text, create_default_indexes, if_not_exists, migrate_data,
    partitioning_column, number_partitions, associated_schema_name, associated_table_prefix);
  RETURN QUERY SELECT oid::int, nspname, relname, created FROM _timescaledb_functions.hypertable WHERE oid = relation;
END $$;

CREATE OR REPLACE VIEW timescaledb_information.chunks AS
SELECT h.nspname AS hypertable_schema, h.relname AS hypertable_name, n.nspname AS chunk_schema, c.relname AS chunk_name,
  attname AS primary_dimension, atttypid::regtype AS primary_dimension_type, range_start, range_end, range_start_integer, range_end_integer,
  is_compressed, spcname AS chunk_tablespace,
  coalesce(timestamptz 'epoch' + (SELECT option_value || ' microseconds' FROM pg_options_to_table(c.reloptions) WHERE option_name = 'datapunk.created')::interval,
    _timescaledb_functions.upgraded_at()) AS chunk_creation_time
FROM _timescaledb_functions.hypertable h CROSS JOIN _timescaledb_functions.chunk_ranges(h.oid) JOIN pg_class c ON c.oid = chunk
  JOIN pg_namespace n ON n.oid = relnamespace LEFT JOIN pg_tablespace t ON t.oid = reltablespace;

-- show_chunks keeps retention from the chunks meanwhile.
CREATE OR REPLACE FUNCTION @extschema@.chunk_compression_stats(hypertable regclass)
RETURNS TABLE (chunk_schema name, chunk_name name, compression_status text,
  before_compression_table_bytes bigint, before_compression_index_bytes bigint, before_compression_toast_bytes bigint, before_compression_total_bytes bigint,
  after_compression_table_bytes bigint, after_compression_index_bytes bigint, after_compression_toast_bytes bigint, after_compression_total_bytes bigint, node_name name)
LANGUAGE sql STRICT AS $$
  SELECT n.nspname, c.relname, CASE WHEN is_compressed THEN 'Compressed' ELSE 'Uncompressed' END,
    table_bytes_before, index_bytes_before, 0 * table_bytes_before, table_bytes_before + index_bytes_before,
    table_bytes, index_bytes, 0 * table_bytes, table_bytes + index_bytes, NULL::name
  FROM unnest(ARRAY(SELECT @extschema@.show_chunks(t.oid) FROM _timescaledb_functions.time_series t WHERE t.oid = $1)) WITH ORDINALITY s (shown, place)
    JOIN _timescaledb_functions.chunk_ranges($1) ON chunk = shown JOIN pg_catalog.pg_class c ON c.oid = chunk JOIN pg_catalog.pg_namespace n ON n.oid = relnamespace
    LEFT JOIN LATERAL pg_datapunk.compression(shown) ON is_compressed ORDER BY place $$;

-- Jobs. is_default marks the policy that came with CREATE TABLE, which the user's own replaces. An infinite start pauses a job.
-- A job is anchored if the user has chosen its initial_start. With a fixed schedule, next_start then only sets next_run.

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

-- Policies

-- It waits for its locks without holding any, so it needs no timeout.
CREATE OR REPLACE FUNCTION _timescaledb_functions.policy_retention(job_id int, config jsonb) RETURNS bigint LANGUAGE sql AS $$
  SELECT count(*) FROM _timescaledb_functions.job($1) j,
    @extschema@.drop_chunks(j.relation, _timescaledb_functions.cutoff(j.relation, $2->>'drop_after'), created_before => ($2->>'drop_created_before')::interval) $$;

-- The chunks that a compression policy covers. Without an integer_now function, the default policy counts from the start of the newest chunk.
CREATE FUNCTION _timescaledb_functions.policy_chunks(job_id int, config jsonb) RETURNS regclass[] LANGUAGE plpgsql AS $$
DECLARE
  j _timescaledb_config.bgw_job := _timescaledb_functions.job(job_id);
  newest numeric := (SELECT max(range_start_integer) FROM _timescaledb_functions.chunk_ranges(j.relation));
BEGIN
  IF num_nonnulls(config->>'compress_after', config->>'compress_created_before') = 0 THEN
    RAISE 'the policy has no compress_after' USING ERRCODE = 'null_value_not_allowed';
  ELSIF j.is_default AND jsonb_typeof(config->'compress_after') = 'number' AND _timescaledb_functions.parameter(j.relation, 'integer_now') IS NULL THEN
    RETURN ARRAY(SELECT chunk::regclass FROM _timescaledb_functions.chunk_ranges(j.relation) WHERE range_end_integer <= newest - (config->>'compress_after')::numeric);
  END IF;
  RETURN ARRAY(SELECT @extschema@.show_chunks(j.relation, _timescaledb_functions.cutoff(j.relation, config->>'compress_after'),
    created_before => (config->>'compress_created_before')::interval));
END $$;

-- In the background it commits after each chunk.
CREATE OR REPLACE PROCEDURE _timescaledb_functions.policy_compression(job_id int, config jsonb) LANGUAGE plpgsql AS $$
DECLARE
  chunk regclass;
BEGIN
  FOREACH chunk IN ARRAY _timescaledb_functions.policy_chunks(job_id, config) LOOP
    IF pg_catalog.current_setting('timescaledb_job.may_commit', true) = 'on' THEN COMMIT; END IF;
    PERFORM _timescaledb_functions.set_compressed(chunk, true, 'nothing', false) FROM pg_catalog.pg_class WHERE oid = chunk;
  END LOOP;
END $$;

CREATE FUNCTION _timescaledb_functions.check_policy(kind text, target regclass, settings jsonb) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  prefix text := CASE kind WHEN 'retention' THEN 'drop' ELSE 'compress' END;
  created interval := settings->>(prefix || '_created_before');
BEGIN
  IF created IS NOT NULL AND settings->>(prefix || '_after') IS NOT NULL THEN
    RAISE 'need to specify one of "%_after" or "%_created_before"', prefix, prefix USING ERRCODE = 'invalid_parameter_value';
  ELSIF created IS NULL AND _timescaledb_functions.cutoff(target, settings->>(prefix || '_after')) IS NULL THEN
    RAISE 'the age of a % policy cannot be NULL', kind USING ERRCODE = 'null_value_not_allowed';
  ELSIF kind = 'compression' AND _timescaledb_functions.parameter(target, 'compressible') = 'off' THEN
    RAISE 'compression not enabled on "%"', target USING ERRCODE = 'object_not_in_prerequisite_state';
  END IF;
  PERFORM _timescaledb_functions.refuse(created IS NOT NULL, prefix || '_created_before for a continuous aggregate')
  FROM _timescaledb_functions.continuous_aggregate WHERE oid = target;
END $$;

CREATE OR REPLACE FUNCTION _timescaledb_functions.add_policy(kind text, target regclass, settings jsonb, lenient bool, every interval, start timestamptz, zone text)
RETURNS int LANGUAGE plpgsql AS $$
DECLARE
  job int;
  role oid := (SELECT relowner FROM _timescaledb_functions.continuous_aggregate WHERE oid = target);
BEGIN
  IF role IS NULL AND kind = 'refresh_continuous_aggregate' THEN
    RAISE '"%" is not a continuous aggregate', target USING ERRCODE = 'invalid_parameter_value';
  ELSIF role IS NULL THEN
    PERFORM _timescaledb_functions.check_hypertable(target);
    SELECT relowner INTO role FROM _timescaledb_functions.hypertable WHERE oid = target;
  END IF;
  IF NOT pg_has_role(role, 'USAGE') THEN RAISE 'must be owner of "%"', target USING ERRCODE = 'insufficient_privilege'; END IF;
  IF NOT (SELECT rolcanlogin FROM pg_roles WHERE oid = role) THEN
    RAISE 'the owner of "%" needs LOGIN to run jobs', target USING ERRCODE = 'insufficient_privilege';
  END IF;
  IF kind = 'refresh_continuous_aggregate' THEN
    PERFORM _timescaledb_functions.begin_refresh_policy(target, settings->>'start_offset', settings->>'end_offset');
  ELSE
    PERFORM _timescaledb_functions.check_policy(kind, target, settings);
  END IF;
  DELETE FROM _timescaledb_config.bgw_job WHERE relation = target AND proc_name = 'policy_' || kind AND is_default;
  INSERT INTO _timescaledb_config.bgw_job (application_name, schedule_interval, proc_schema, proc_name, owner, scheduled, initial_start, relation, config, timezone, anchored)
  VALUES (initcap(replace(kind, '_', ' ')) || ' Policy', every, '_timescaledb_functions', 'policy_' || kind, role, true,
    coalesce(start, clock_timestamp() + '5 s'), target, settings, zone, start IS NOT NULL)
  ON CONFLICT (relation, proc_name, owner) DO NOTHING RETURNING id INTO job;
  IF FOUND THEN RETURN job; END IF;
  IF NOT lenient THEN RAISE '% policy already exists for "%"', kind, target USING ERRCODE = 'duplicate_object'; END IF;
  RAISE NOTICE '% policy already exists for "%", skipping', kind, target;
  RETURN -1;
END $$;

-- The row policy hides another role's policy, which must not pass for a missing one.
CREATE OR REPLACE FUNCTION _timescaledb_functions.remove_policy(kind text, target regclass, lenient bool) RETURNS bool LANGUAGE plpgsql AS $$
BEGIN
  DELETE FROM _timescaledb_config.bgw_job WHERE relation = target AND proc_name = 'policy_' || kind;
  IF FOUND THEN RETURN true; END IF;
  PERFORM FROM pg_catalog.pg_class WHERE oid = target AND NOT pg_catalog.pg_has_role(relowner, 'USAGE');
  IF FOUND THEN RAISE 'must be owner of "%"', target USING ERRCODE = 'insufficient_privilege'; END IF;
  IF NOT lenient THEN RAISE '% policy not found for "%"', kind, target USING ERRCODE = 'undefined_object'; END IF;
  RAISE NOTICE '% policy not found for "%", skipping', kind, target;
  RETURN false;
END $$;

-- Each type of age has its own overload.
DO $do$
DECLARE
  age_type text;
  rest text := 'if_not_exists bool = false, schedule_interval interval = NULL, initial_start timestamptz = NULL, timezone text = NULL';
  call text := $$SELECT _timescaledb_functions.add_policy(%L, $1, jsonb_strip_nulls(jsonb_build_object('%s_after', _timescaledb_functions.age($2),
    '%2$s_created_before', _timescaledb_functions.interval_json($7))), $3, coalesce($4, %3$L), $5, $6)$$;
  target regnamespace := (SELECT extnamespace FROM pg_extension WHERE extname = 'timescaledb');
BEGIN
  FOREACH age_type IN ARRAY '{text DEFAULT NULL,interval,int2,int4,int8}'::text[] LOOP
    EXECUTE format('CREATE OR REPLACE FUNCTION %s.add_retention_policy(relation regclass, drop_after %s, %s, drop_created_before interval = NULL)
      RETURNS int LANGUAGE sql AS %L', target, age_type, rest, format(call, 'retention', 'drop', '1 day'));
    EXECUTE format('CREATE OR REPLACE FUNCTION %s.add_compression_policy(hypertable regclass, compress_after %s, %s, compress_created_before interval = NULL)
      RETURNS int LANGUAGE sql AS %L', target, age_type, rest, format(call, 'compression', 'compress', '12 hours'));
    EXECUTE format('CREATE OR REPLACE PROCEDURE %s.add_columnstore_policy(hypertable regclass, after %s, %s, created_before interval = NULL)
      LANGUAGE sql AS %L', target, age_type, rest, format('SELECT %s.add_compression_policy($1, $2, $3, $4, $5, $6, $7)', target));
  END LOOP;
END $do$;
