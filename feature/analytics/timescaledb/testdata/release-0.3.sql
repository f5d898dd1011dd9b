-- The overloads of time_bucket, time_bucket_gapfill and interpolate are appended by withOverloads.
-- All routines run with the privileges of their caller.
SELECT pg_catalog.set_config('search_path', 'pg_catalog, pg_temp', true);
CREATE SCHEMA _timescaledb_functions;
CREATE SCHEMA _timescaledb_config;
CREATE SCHEMA timescaledb_information;
GRANT USAGE ON SCHEMA _timescaledb_functions, _timescaledb_config, timescaledb_information TO PUBLIC;

CREATE FUNCTION _timescaledb_functions.refuse(used bool, feature text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  IF used THEN RAISE feature_not_supported USING MESSAGE = feature || ' is not supported'; END IF;
END $$;

-- Aggregates and gap filling

CREATE FUNCTION _timescaledb_functions.first_sfunc(internal, anyelement, "any") RETURNS internal
  AS 'MODULE_PATHNAME', 'ts_first' LANGUAGE C IMMUTABLE PARALLEL SAFE;
CREATE FUNCTION _timescaledb_functions.last_sfunc(internal, anyelement, "any") RETURNS internal
  AS 'MODULE_PATHNAME', 'ts_last' LANGUAGE C IMMUTABLE PARALLEL SAFE;
CREATE FUNCTION _timescaledb_functions.bookend_final(internal, anyelement, "any") RETURNS anyelement
  AS 'MODULE_PATHNAME', 'ts_final' LANGUAGE C IMMUTABLE PARALLEL SAFE;
CREATE FUNCTION _timescaledb_functions.histogram_sfunc(internal, float8, float8, float8, int) RETURNS internal
  AS 'MODULE_PATHNAME', 'ts_histogram' LANGUAGE C IMMUTABLE PARALLEL SAFE;
CREATE FUNCTION _timescaledb_functions.histogram_final(internal) RETURNS int[]
  AS 'MODULE_PATHNAME', 'ts_final' LANGUAGE C IMMUTABLE PARALLEL SAFE;
CREATE AGGREGATE @extschema@.first(anyelement, "any") (SFUNC = _timescaledb_functions.first_sfunc, STYPE = internal,
  FINALFUNC = _timescaledb_functions.bookend_final, FINALFUNC_EXTRA, PARALLEL = SAFE);
CREATE AGGREGATE @extschema@.last(anyelement, "any") (SFUNC = _timescaledb_functions.last_sfunc, STYPE = internal,
  FINALFUNC = _timescaledb_functions.bookend_final, FINALFUNC_EXTRA, PARALLEL = SAFE);
CREATE AGGREGATE @extschema@.histogram(float8, float8, float8, int) (SFUNC = _timescaledb_functions.histogram_sfunc, STYPE = internal,
  FINALFUNC = _timescaledb_functions.histogram_final, PARALLEL = SAFE);

CREATE FUNCTION @extschema@.locf(value anyelement, prev anyelement = NULL, treat_null_as_missing bool = false) RETURNS anyelement
  AS 'MODULE_PATHNAME', 'ts_locf' LANGUAGE C STABLE PARALLEL SAFE;
-- Only rewritten queries call these.
CREATE FUNCTION _timescaledb_functions.gapfill_series(anyelement, internal) RETURNS SETOF anyelement
  AS 'MODULE_PATHNAME', 'ts_gapfill_series' LANGUAGE C STABLE ROWS 2;
CREATE FUNCTION _timescaledb_functions.locf_window(anyelement, internal) RETURNS anyelement
  AS 'MODULE_PATHNAME', 'ts_locf_window' LANGUAGE C STABLE WINDOW;
CREATE FUNCTION _timescaledb_functions.interpolate_window(anyelement, internal) RETURNS anyelement
  AS 'MODULE_PATHNAME', 'ts_interpolate_window' LANGUAGE C STABLE WINDOW;

-- Hypertables

CREATE TYPE _timescaledb_functions.dimension_info AS (column_name name, width text);
CREATE FUNCTION _timescaledb_functions.create_hypertable(regclass, name, text, bool, bool, bool) RETURNS bool
  AS 'MODULE_PATHNAME', 'ts_create_hypertable' LANGUAGE C;
CREATE FUNCTION _timescaledb_functions.set_chunk_interval(regclass, text) RETURNS void
  AS 'MODULE_PATHNAME', 'ts_set_chunk_interval' LANGUAGE C;

CREATE VIEW _timescaledb_functions.hypertable AS
SELECT c.oid, nspname, relname, relowner, attname, atttypid, atttypid IN (20, 21, 23) AS by_integer, option_value AS width
FROM pg_partitioned_table JOIN pg_class c ON c.oid = partrelid JOIN pg_namespace n ON n.oid = relnamespace
  JOIN pg_attribute ON attrelid = c.oid AND attnum = partattrs[0], pg_options_to_table(reloptions)
WHERE option_name = 'datapunk.auto_partition';

CREATE FUNCTION @extschema@.by_range(column_name name, partition_interval anyelement = NULL::bigint, partition_func regproc = NULL)
RETURNS _timescaledb_functions.dimension_info LANGUAGE sql AS $$
  SELECT _timescaledb_functions.refuse($3 IS NOT NULL, 'partition_func');
  SELECT $1, $2::text $$;

CREATE FUNCTION @extschema@.by_hash(column_name name, number_partitions int, partition_func regproc = NULL) RETURNS _timescaledb_functions.dimension_info
LANGUAGE plpgsql AS $$ BEGIN PERFORM _timescaledb_functions.refuse(true, 'a hash dimension'); END $$;

CREATE FUNCTION @extschema@.add_dimension(hypertable regclass, dimension _timescaledb_functions.dimension_info, if_not_exists bool = false) RETURNS void
LANGUAGE sql AS $$ SELECT _timescaledb_functions.refuse(true, 'a second dimension') $$;

CREATE FUNCTION @extschema@.add_dimension(hypertable regclass, column_name name, number_partitions int = NULL, chunk_time_interval anyelement = NULL::bigint,
  partitioning_func regproc = NULL, if_not_exists bool = false) RETURNS void
LANGUAGE sql AS $$ SELECT _timescaledb_functions.refuse(true, 'a second dimension') $$;

CREATE FUNCTION @extschema@.create_hypertable(relation regclass, dimension _timescaledb_functions.dimension_info, create_default_indexes bool = true,
  if_not_exists bool = false, migrate_data bool = false) RETURNS TABLE (hypertable_id int, created bool) LANGUAGE sql AS $$
  SELECT $1::oid::int, _timescaledb_functions.create_hypertable($1, ($2).column_name, ($2).width, $3, $4, $5) $$;

CREATE FUNCTION @extschema@.create_hypertable(relation regclass, time_column_name name, partitioning_column name = NULL, number_partitions int = NULL,
  associated_schema_name name = NULL, associated_table_prefix name = NULL, chunk_time_interval anyelement = NULL::bigint,
  create_default_indexes bool = true, if_not_exists bool = false, partitioning_func regproc = NULL, migrate_data bool = false,
  time_partitioning_func regproc = NULL)
RETURNS TABLE (hypertable_id int, schema_name name, table_name name, created bool) LANGUAGE plpgsql AS $$
BEGIN
  PERFORM _timescaledb_functions.refuse(num_nonnulls(partitioning_column, number_partitions, partitioning_func) > 0, 'a second dimension'),
    _timescaledb_functions.refuse(num_nonnulls(associated_schema_name, associated_table_prefix) > 0, 'choosing the schema or prefix of chunks'),
    _timescaledb_functions.refuse(time_partitioning_func IS NOT NULL, 'time_partitioning_func');
  created := _timescaledb_functions.create_hypertable(relation, time_column_name, chunk_time_interval::text, create_default_indexes, if_not_exists, migrate_data);
  RETURN QUERY SELECT oid::int, nspname, relname, created FROM _timescaledb_functions.hypertable WHERE oid = relation;
END $$;

CREATE FUNCTION @extschema@.set_chunk_time_interval(hypertable regclass, chunk_time_interval anyelement, dimension_name name = NULL) RETURNS void LANGUAGE sql AS $$
  SELECT _timescaledb_functions.refuse(attname <> $3, 'a second dimension') FROM _timescaledb_functions.hypertable WHERE oid = $1;
  SELECT _timescaledb_functions.set_chunk_interval($1, $2::text) $$;

-- Chunks

CREATE FUNCTION _timescaledb_functions.chunk_ranges(oid)
RETURNS TABLE (chunk oid, range_start timestamptz, range_end timestamptz, range_start_integer bigint, range_end_integer bigint, is_compressed bool)
  AS 'MODULE_PATHNAME', 'ts_chunk_ranges' LANGUAGE C STABLE STRICT;
CREATE FUNCTION @extschema@.show_chunks(relation regclass, older_than "any" = NULL, newer_than "any" = NULL, created_before "any" = NULL, created_after "any" = NULL)
RETURNS SETOF regclass
  AS 'MODULE_PATHNAME', 'ts_show_chunks' LANGUAGE C STABLE;
CREATE FUNCTION @extschema@.drop_chunks(relation regclass, older_than "any" = NULL, newer_than "any" = NULL, "verbose" bool = false,
  created_before "any" = NULL, created_after "any" = NULL) RETURNS SETOF text
  AS 'MODULE_PATHNAME', 'ts_drop_chunks' LANGUAGE C;

CREATE FUNCTION _timescaledb_functions.set_columnar(chunk regclass, wanted bool, lenient bool) RETURNS regclass LANGUAGE plpgsql STRICT AS $$
DECLARE
  compressed bool := (SELECT is_compressed FROM pg_inherits, _timescaledb_functions.chunk_ranges(inhparent) r WHERE inhrelid = $1 AND r.chunk = $1);
  state text := CASE WHEN wanted THEN 'already' ELSE 'not' END;
BEGIN
  IF compressed IS NULL THEN
    RAISE '"%" is not a chunk', chunk USING ERRCODE = 'wrong_object_type';
  ELSIF wanted <> compressed THEN
    EXECUTE format('ALTER TABLE %s SET (datapunk.columnar = %s)', chunk, CASE WHEN wanted THEN 'on' ELSE 'off' END);
  ELSIF lenient THEN
    RAISE NOTICE 'chunk "%" is % compressed', chunk, state;
  ELSE
    RAISE 'chunk "%" is % compressed', chunk, state USING ERRCODE = 'duplicate_object';
  END IF;
  RETURN chunk;
END $$;

CREATE FUNCTION @extschema@.compress_chunk(uncompressed_chunk regclass, if_not_compressed bool = true) RETURNS regclass
LANGUAGE sql AS $$ SELECT _timescaledb_functions.set_columnar($1, true, $2) $$;
CREATE FUNCTION @extschema@.decompress_chunk(uncompressed_chunk regclass, if_compressed bool = true) RETURNS regclass
LANGUAGE sql AS $$ SELECT _timescaledb_functions.set_columnar($1, false, $2) $$;
CREATE PROCEDURE @extschema@.convert_to_columnstore(chunk regclass, if_not_columnstore bool = true) LANGUAGE sql AS $$ SELECT _timescaledb_functions.set_columnar($1, true, $2) $$;
CREATE PROCEDURE @extschema@.convert_to_rowstore(chunk regclass, if_columnstore bool = true) LANGUAGE sql AS $$ SELECT _timescaledb_functions.set_columnar($1, false, $2) $$;

-- Sizes. Large values count towards table_bytes.

CREATE FUNCTION @extschema@.chunks_detailed_size(hypertable regclass)
RETURNS TABLE (chunk_schema name, chunk_name name, table_bytes bigint, index_bytes bigint, toast_bytes bigint, total_bytes bigint, node_name name)
LANGUAGE sql STRICT AS $$
  SELECT nspname, relname, pg_table_size(chunk), pg_indexes_size(chunk), 0::bigint, pg_total_relation_size(chunk), NULL::name
  FROM _timescaledb_functions.chunk_ranges($1) JOIN pg_class c ON c.oid = chunk JOIN pg_namespace n ON n.oid = relnamespace $$;

CREATE FUNCTION @extschema@.hypertable_detailed_size(hypertable regclass)
RETURNS TABLE (table_bytes bigint, index_bytes bigint, toast_bytes bigint, total_bytes bigint, node_name name) LANGUAGE sql STRICT AS $$
  SELECT sum(pg_table_size(relid))::bigint, sum(pg_indexes_size(relid))::bigint, 0::bigint, sum(pg_total_relation_size(relid))::bigint, NULL::name
  FROM pg_partition_tree($1) HAVING count(*) > 0 $$;

CREATE FUNCTION @extschema@.hypertable_size(hypertable regclass) RETURNS bigint LANGUAGE sql STRICT AS $$
  SELECT sum(pg_total_relation_size(relid))::bigint FROM pg_partition_tree($1) $$;
CREATE FUNCTION @extschema@.hypertable_index_size(index_name regclass) RETURNS bigint LANGUAGE sql STRICT AS $$
  SELECT sum(pg_relation_size(relid))::bigint FROM pg_partition_tree($1) $$;
CREATE FUNCTION @extschema@.approximate_row_count(relation regclass) RETURNS bigint LANGUAGE sql STRICT AS $$
  SELECT coalesce(sum(greatest(reltuples, 0)::bigint), 0)::bigint FROM pg_class
  WHERE relkind <> 'p' AND oid IN (SELECT relid FROM pg_partition_tree($1) UNION SELECT $1) $$;

-- Continuous aggregates

CREATE VIEW _timescaledb_functions.continuous_aggregate AS
SELECT c.oid, nspname, relname, relowner, 'datapunk.incremental=deferred' = ANY (reloptions) AS materialized_only
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE relkind = 'm' AND reloptions && '{datapunk.keep_dropped=on,datapunk.keep_dropped=true}';

CREATE PROCEDURE @extschema@.refresh_continuous_aggregate(continuous_aggregate regclass, window_start "any", window_end "any", force bool = false)
  AS 'MODULE_PATHNAME', 'ts_refresh' LANGUAGE C;

-- Jobs. Each runs as its owner, so the row policy is all that guards the table.

CREATE SEQUENCE _timescaledb_config.bgw_job_id_seq AS int START 1000;
CREATE TABLE _timescaledb_config.bgw_job (
  id int PRIMARY KEY DEFAULT nextval('_timescaledb_config.bgw_job_id_seq'),
  application_name name NOT NULL,
  schedule_interval interval NOT NULL CONSTRAINT schedule_is_at_least_100ms CHECK (schedule_interval BETWEEN '100 ms' AND '100 years')
    CONSTRAINT schedule_does_not_mix_months CHECK (date_trunc('month', schedule_interval) IN ('0', schedule_interval)),
  max_runtime interval NOT NULL DEFAULT '0',
  max_retries int NOT NULL DEFAULT 3 CHECK (max_retries >= 0),
  proc_schema name NOT NULL,
  proc_name name NOT NULL,
  owner regrole NOT NULL DEFAULT quote_ident(CURRENT_USER)::regrole,
  scheduled bool NOT NULL,
  initial_start timestamptz NOT NULL CHECK (isfinite(initial_start)),
  relation regclass,
  config jsonb,
  UNIQUE (relation, proc_name, owner)
);
ALTER TABLE _timescaledb_config.bgw_job ENABLE ROW LEVEL SECURITY;
CREATE POLICY own_jobs ON _timescaledb_config.bgw_job USING (pg_has_role(owner::oid, 'USAGE'));
GRANT SELECT, DELETE, INSERT (application_name, schedule_interval, proc_schema, proc_name, owner, scheduled, initial_start, relation, config),
  UPDATE (application_name, schedule_interval, max_runtime, max_retries, scheduled, initial_start, config) ON _timescaledb_config.bgw_job TO PUBLIC;
GRANT SELECT, USAGE ON _timescaledb_config.bgw_job_id_seq TO PUBLIC;
SELECT pg_catalog.pg_extension_config_dump('_timescaledb_config.bgw_job'::regclass, ''::text);
SELECT pg_catalog.pg_extension_config_dump('_timescaledb_config.bgw_job_id_seq'::regclass, ''::text);

CREATE FUNCTION _timescaledb_functions.reload_jobs() RETURNS trigger
  AS 'MODULE_PATHNAME', 'ts_reload_jobs' LANGUAGE C;
CREATE TRIGGER reload AFTER INSERT OR UPDATE OR DELETE ON _timescaledb_config.bgw_job FOR EACH ROW EXECUTE FUNCTION _timescaledb_functions.reload_jobs();
CREATE FUNCTION _timescaledb_functions.job_status()
RETURNS TABLE (id int, state text, next_start timestamptz, run bigint, started timestamptz, ended timestamptz, outcome text, message text)
  AS 'MODULE_PATHNAME', 'ts_job_status' LANGUAGE C;

CREATE FUNCTION _timescaledb_functions.job(job_id int) RETURNS _timescaledb_config.bgw_job LANGUAGE plpgsql AS $$
DECLARE
  j _timescaledb_config.bgw_job;
BEGIN
  SELECT * INTO j FROM _timescaledb_config.bgw_job WHERE id = job_id;
  IF NOT FOUND THEN RAISE 'job % not found', job_id USING ERRCODE = 'undefined_object'; END IF;
  RETURN j;
END $$;

CREATE FUNCTION _timescaledb_functions.job_command(j _timescaledb_config.bgw_job) RETURNS text LANGUAGE sql STABLE AS $$
  SELECT format('%s %I.%I(%s, %L::pg_catalog.jsonb)', CASE WHEN bool_or(prokind = 'p') THEN 'CALL' ELSE 'SELECT' END, j.proc_schema, j.proc_name, j.id, j.config)
  FROM pg_proc JOIN pg_namespace n ON n.oid = pronamespace WHERE nspname = j.proc_schema AND proname = j.proc_name AND proargtypes = '23 3802' $$;

CREATE FUNCTION @extschema@.add_job(proc regproc, schedule_interval interval, config jsonb = NULL, initial_start timestamptz = NULL, scheduled bool = true,
  check_config regproc = NULL, fixed_schedule bool = true, timezone text = NULL, job_name text = NULL) RETURNS int LANGUAGE plpgsql AS $$
DECLARE
  job int;
BEGIN
  PERFORM _timescaledb_functions.refuse(check_config IS NOT NULL, 'check_config'), _timescaledb_functions.refuse(NOT fixed_schedule, 'a drifting schedule'),
    _timescaledb_functions.refuse(upper(timezone) <> 'UTC', 'a schedule in a time zone other than UTC');
  IF NOT has_function_privilege(proc::oid, 'EXECUTE') THEN
    RAISE 'permission denied for function %', proc USING ERRCODE = 'insufficient_privilege';
  END IF;
  INSERT INTO _timescaledb_config.bgw_job (application_name, schedule_interval, proc_schema, proc_name, scheduled, initial_start, config)
  SELECT coalesce(job_name, 'User-Defined Action'), $2, nspname, proname, $5, coalesce($4, clock_timestamp() + '5 s'), $3
  FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace WHERE p.oid = proc AND proargtypes = '23 3802' RETURNING id INTO job;
  IF NOT FOUND THEN RAISE 'function or procedure %(integer, jsonb) not found', proc USING ERRCODE = 'undefined_function'; END IF;
  RETURN job;
END $$;

CREATE FUNCTION @extschema@.alter_job(job_id int, schedule_interval interval = NULL, max_runtime interval = NULL, max_retries int = NULL, retry_period interval = NULL,
  scheduled bool = NULL, config jsonb = NULL, next_start timestamptz = NULL, if_exists bool = false, initial_start timestamptz = NULL, job_name text = NULL)
RETURNS TABLE (job_id int, schedule_interval interval, max_runtime interval, max_retries int, scheduled bool, config jsonb) LANGUAGE sql AS $$
  SELECT _timescaledb_functions.refuse($5 IS NOT NULL, 'retry_period');
  SELECT _timescaledb_functions.job($1) WHERE NOT $9;
  UPDATE _timescaledb_config.bgw_job j SET schedule_interval = coalesce($2, j.schedule_interval), max_runtime = coalesce($3, j.max_runtime),
    max_retries = CASE $4 WHEN -1 THEN 2147483647 ELSE coalesce($4, j.max_retries) END, scheduled = coalesce($6, j.scheduled), config = coalesce($7, j.config),
    initial_start = CASE WHEN $8 IS NULL THEN coalesce($10, j.initial_start) ELSE greatest($8, clock_timestamp() + '5 s') END,
    application_name = coalesce($11, j.application_name)
  WHERE id = $1 RETURNING id, j.schedule_interval, j.max_runtime, j.max_retries, j.scheduled, j.config $$;

CREATE FUNCTION @extschema@.delete_job(job_id int) RETURNS void LANGUAGE sql AS $$
  SELECT _timescaledb_functions.job($1);
  DELETE FROM _timescaledb_config.bgw_job WHERE id = $1 $$;

CREATE PROCEDURE @extschema@.run_job(job_id int)
  AS 'MODULE_PATHNAME', 'ts_run_job' LANGUAGE C;

-- Policies

CREATE FUNCTION _timescaledb_functions.policy_retention(job_id int, config jsonb) RETURNS bigint LANGUAGE sql SET lock_timeout = '5s' AS $$
  SELECT count(*) FROM @extschema@.drop_chunks((_timescaledb_functions.job($1)).relation, ($2->>'drop_after')::interval) $$;
CREATE FUNCTION _timescaledb_functions.policy_compression(job_id int, config jsonb) RETURNS bigint LANGUAGE sql AS $$
  SELECT count(_timescaledb_functions.set_columnar(chunk, true, true))
  FROM @extschema@.show_chunks((_timescaledb_functions.job($1)).relation, ($2->>'compress_after')::interval) chunk
  WHERE chunk::oid IN (SELECT r.chunk FROM _timescaledb_functions.chunk_ranges((_timescaledb_functions.job($1)).relation) r WHERE NOT is_compressed) $$;
CREATE FUNCTION _timescaledb_functions.policy_refresh_continuous_aggregate(job_id int, config jsonb) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  PERFORM pg_datapunk.catch_up((_timescaledb_functions.job(job_id)).relation);
END $$;

CREATE FUNCTION _timescaledb_functions.add_policy(kind text, target regclass, settings jsonb, lenient bool, every interval, start timestamptz, zone text)
RETURNS int LANGUAGE plpgsql AS $$
DECLARE
  job int;
  role oid;
  integers bool;
BEGIN
  IF kind = 'refresh_continuous_aggregate' THEN
    SELECT relowner INTO role FROM _timescaledb_functions.continuous_aggregate WHERE oid = target;
    IF NOT FOUND THEN RAISE '"%" is not a continuous aggregate', target USING ERRCODE = 'invalid_parameter_value'; END IF;
  ELSE
    PERFORM _timescaledb_functions.refuse(true, 'a ' || kind || ' policy on a continuous aggregate') FROM _timescaledb_functions.continuous_aggregate WHERE oid = target;
    SELECT relowner, by_integer INTO role, integers FROM _timescaledb_functions.hypertable WHERE oid = target;
    IF NOT FOUND THEN RAISE 'table "%" is not a hypertable', target USING ERRCODE = 'TS001'; END IF;
    IF jsonb_strip_nulls(settings) = '{}' THEN RAISE 'the age of a % policy cannot be NULL', kind USING ERRCODE = 'null_value_not_allowed'; END IF;
  END IF;
  PERFORM _timescaledb_functions.refuse(integers, 'a policy on an integer time column'),
    _timescaledb_functions.refuse(upper(zone) <> 'UTC', 'a schedule in a time zone other than UTC');
  IF NOT pg_has_role(role, 'USAGE') THEN RAISE 'must be owner of "%"', target USING ERRCODE = 'insufficient_privilege'; END IF;
  IF NOT (SELECT rolcanlogin FROM pg_roles WHERE oid = role) THEN
    RAISE 'the owner of "%" needs LOGIN to run jobs', target USING ERRCODE = 'insufficient_privilege';
  END IF;
  INSERT INTO _timescaledb_config.bgw_job (application_name, schedule_interval, proc_schema, proc_name, owner, scheduled, initial_start, relation, config)
  VALUES (initcap(replace(kind, '_', ' ')) || ' Policy', every, '_timescaledb_functions', 'policy_' || kind, role, true,
    coalesce(start, clock_timestamp() + '5 s'), target, settings)
  ON CONFLICT (relation, proc_name, owner) DO NOTHING RETURNING id INTO job;
  IF FOUND THEN RETURN job; END IF;
  IF NOT lenient THEN RAISE '% policy already exists for "%"', kind, target USING ERRCODE = 'duplicate_object'; END IF;
  RAISE NOTICE '% policy already exists for "%", skipping', kind, target;
  RETURN -1;
END $$;

CREATE FUNCTION _timescaledb_functions.remove_policy(kind text, target regclass, lenient bool) RETURNS bool LANGUAGE plpgsql AS $$
BEGIN
  DELETE FROM _timescaledb_config.bgw_job WHERE relation = target AND proc_name = 'policy_' || kind;
  IF FOUND THEN RETURN true; END IF;
  IF NOT lenient THEN RAISE '% policy not found for "%"', kind, target USING ERRCODE = 'undefined_object'; END IF;
  RAISE NOTICE '% policy not found for "%", skipping', kind, target;
  RETURN false;
END $$;

CREATE FUNCTION @extschema@.add_retention_policy(relation regclass, drop_after interval, if_not_exists bool = false, schedule_interval interval = NULL,
  initial_start timestamptz = NULL, timezone text = NULL) RETURNS int LANGUAGE sql AS $$
  SELECT _timescaledb_functions.add_policy('retention', $1, jsonb_build_object('drop_after', $2), $3, coalesce($4, '1 day'), $5, $6) $$;
CREATE FUNCTION @extschema@.add_compression_policy(hypertable regclass, compress_after interval, if_not_exists bool = false, schedule_interval interval = NULL,
  initial_start timestamptz = NULL, timezone text = NULL) RETURNS int LANGUAGE sql AS $$
  SELECT _timescaledb_functions.add_policy('compression', $1, jsonb_build_object('compress_after', $2), $3, coalesce($4, '12 hours'), $5, $6) $$;
CREATE PROCEDURE @extschema@.add_columnstore_policy(hypertable regclass, after interval, if_not_exists bool = false, schedule_interval interval = NULL,
  initial_start timestamptz = NULL, timezone text = NULL) LANGUAGE sql AS $$ SELECT @extschema@.add_compression_policy($1, $2, $3, $4, $5, $6) $$;
CREATE FUNCTION @extschema@.add_continuous_aggregate_policy(continuous_aggregate regclass, start_offset anycompatible, end_offset anycompatible, schedule_interval interval,
  if_not_exists bool = false, initial_start timestamptz = NULL, timezone text = NULL) RETURNS int LANGUAGE sql AS $$
  SELECT _timescaledb_functions.add_policy('refresh_continuous_aggregate', $1, jsonb_build_object('start_offset', $2, 'end_offset', $3), $5, $4, $6, $7) $$;

CREATE FUNCTION @extschema@.remove_retention_policy(relation regclass, if_exists bool = false) RETURNS void
LANGUAGE sql AS $$ SELECT _timescaledb_functions.remove_policy('retention', $1, $2) $$;
CREATE FUNCTION @extschema@.remove_compression_policy(hypertable regclass, if_exists bool = false) RETURNS bool
LANGUAGE sql AS $$ SELECT _timescaledb_functions.remove_policy('compression', $1, $2) $$;
CREATE PROCEDURE @extschema@.remove_columnstore_policy(hypertable regclass, if_exists bool = false)
LANGUAGE sql AS $$ SELECT _timescaledb_functions.remove_policy('compression', $1, $2) $$;
CREATE FUNCTION @extschema@.remove_continuous_aggregate_policy(continuous_aggregate regclass, if_exists bool = false) RETURNS void
LANGUAGE sql AS $$ SELECT _timescaledb_functions.remove_policy('refresh_continuous_aggregate', $1, $2) $$;

-- Information views

CREATE VIEW timescaledb_information.hypertables AS
SELECT nspname AS hypertable_schema, relname AS hypertable_name, pg_get_userbyid(relowner) AS owner, 1::smallint AS num_dimensions,
  (SELECT count(*) FROM pg_inherits WHERE inhparent = h.oid) AS num_chunks, true AS compression_enabled,
  (SELECT array_agg(spcname) FROM pg_class c JOIN pg_tablespace t ON t.oid = reltablespace WHERE c.oid = h.oid) AS tablespaces,
  attname AS primary_dimension, atttypid::regtype AS primary_dimension_type
FROM _timescaledb_functions.hypertable h;

CREATE VIEW timescaledb_information.dimensions AS
SELECT nspname AS hypertable_schema, relname AS hypertable_name, 1::bigint AS dimension_number, attname AS column_name, atttypid::regtype AS column_type,
  'Time' AS dimension_type, CASE WHEN NOT by_integer THEN width::interval END AS time_interval, CASE WHEN by_integer THEN width::bigint END AS integer_interval,
  NULL::name AS integer_now_func, NULL::smallint AS num_partitions
FROM _timescaledb_functions.hypertable;

CREATE VIEW timescaledb_information.chunks AS
SELECT h.nspname AS hypertable_schema, h.relname AS hypertable_name, n.nspname AS chunk_schema, c.relname AS chunk_name,
  attname AS primary_dimension, atttypid::regtype AS primary_dimension_type, range_start, range_end, range_start_integer, range_end_integer,
  is_compressed, spcname AS chunk_tablespace
FROM _timescaledb_functions.hypertable h CROSS JOIN _timescaledb_functions.chunk_ranges(h.oid) JOIN pg_class c ON c.oid = chunk
  JOIN pg_namespace n ON n.oid = relnamespace LEFT JOIN pg_tablespace t ON t.oid = reltablespace;

CREATE VIEW timescaledb_information.continuous_aggregates AS
SELECT h.nspname AS hypertable_schema, h.relname AS hypertable_name, v.nspname AS view_schema, v.relname AS view_name,
  pg_get_userbyid(v.relowner) AS view_owner, materialized_only, false AS compression_enabled,
  v.nspname AS materialization_hypertable_schema, v.relname AS materialization_hypertable_name, pg_get_viewdef(v.oid) AS view_definition
FROM _timescaledb_functions.continuous_aggregate v LEFT JOIN LATERAL (
  SELECT h.* FROM pg_rewrite r JOIN pg_depend ON objid = r.oid JOIN _timescaledb_functions.hypertable h ON h.oid = refobjid
  WHERE ev_class = v.oid ORDER BY h.oid LIMIT 1) h ON true;

CREATE VIEW timescaledb_information.jobs WITH (security_invoker) AS
SELECT id AS job_id, application_name, schedule_interval, max_runtime, max_retries, proc_schema, proc_name, owner, scheduled, true AS fixed_schedule,
  config, next_start, initial_start, nspname AS hypertable_schema, relname AS hypertable_name
FROM _timescaledb_config.bgw_job LEFT JOIN (SELECT DISTINCT id, next_start FROM _timescaledb_functions.job_status()) s USING (id)
  LEFT JOIN pg_class c ON c.oid = relation LEFT JOIN pg_namespace n ON n.oid = relnamespace;

CREATE VIEW timescaledb_information.job_history WITH (security_invoker) AS
SELECT id AS job_id, outcome = 'succeeded' AS succeeded, proc_schema, proc_name, started AS start_time, ended AS finish_time,
  CASE WHEN outcome <> 'succeeded' THEN message END AS err_message
FROM _timescaledb_config.bgw_job JOIN _timescaledb_functions.job_status() USING (id) WHERE ended IS NOT NULL;

CREATE VIEW timescaledb_information.job_errors WITH (security_invoker) AS
SELECT job_id, proc_schema, proc_name, start_time, finish_time, err_message FROM timescaledb_information.job_history WHERE NOT succeeded;

CREATE VIEW timescaledb_information.job_stats WITH (security_invoker) AS
SELECT hypertable_schema, hypertable_name, job_id, max(started) AS last_run_started_at,
  max(ended) FILTER (WHERE outcome = 'succeeded') AS last_successful_finish,
  (array_agg(CASE outcome WHEN 'succeeded' THEN 'Success' ELSE 'Failed' END ORDER BY ended DESC) FILTER (WHERE ended IS NOT NULL))[1] AS last_run_status,
  initcap(max(state)) AS job_status, (array_agg(ended - started ORDER BY started DESC))[1] AS last_run_duration,
  max(s.next_start) AS next_start, count(ended) AS total_runs,
  count(*) FILTER (WHERE outcome = 'succeeded') AS total_successes, count(ended) FILTER (WHERE outcome <> 'succeeded') AS total_failures
FROM timescaledb_information.jobs LEFT JOIN _timescaledb_functions.job_status() s ON id = job_id GROUP BY 1, 2, 3;

GRANT SELECT ON ALL TABLES IN SCHEMA timescaledb_information, _timescaledb_functions TO PUBLIC;
