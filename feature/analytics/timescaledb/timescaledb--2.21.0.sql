-- The current definition of the extension. The overloads of time_bucket, time_bucket_gapfill and interpolate are appended by
-- withOverloads. All routines run with the privileges of their caller.
SELECT pg_catalog.set_config('search_path', 'pg_catalog, pg_temp', true);
CREATE SCHEMA _timescaledb_functions;
CREATE SCHEMA _timescaledb_config;
CREATE SCHEMA timescaledb_information;
GRANT USAGE ON SCHEMA _timescaledb_functions, _timescaledb_config, timescaledb_information TO PUBLIC;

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

CREATE TYPE _timescaledb_functions.dimension_info AS (column_name name, width text, partitions int);

-- Each job runs as its owner, so the row policy is all that guards the table.
-- is_default marks the policy that came with CREATE TABLE, which the user's own replaces. An infinite start pauses a job.
-- A job is anchored if the user has chosen its initial_start. With a fixed schedule, next_start then only sets next_run.
CREATE SEQUENCE _timescaledb_config.bgw_job_id_seq AS int START 1000;
CREATE TABLE _timescaledb_config.bgw_job (
  id int PRIMARY KEY DEFAULT nextval('_timescaledb_config.bgw_job_id_seq'),
  application_name name NOT NULL,
  schedule_interval interval NOT NULL CONSTRAINT schedule_is_at_least_100ms CHECK (schedule_interval BETWEEN '100 ms' AND '100 years')
    CONSTRAINT schedule_does_not_mix_months CHECK (date_trunc('month', schedule_interval) IN ('0', schedule_interval)
      OR NOT fixed_schedule AND date_trunc('month', schedule_interval) > '0'),
  max_runtime interval NOT NULL DEFAULT '0',
  max_retries int NOT NULL DEFAULT 3 CHECK (max_retries >= 0),
  proc_schema name NOT NULL,
  proc_name name NOT NULL,
  owner regrole NOT NULL DEFAULT quote_ident(CURRENT_USER)::regrole,
  scheduled bool NOT NULL,
  initial_start timestamptz NOT NULL CHECK (initial_start > '-infinity'),
  relation regclass,
  config jsonb,
  retry_period interval CHECK (retry_period BETWEEN '100 ms' AND '100 years'),
  fixed_schedule bool NOT NULL DEFAULT true,
  timezone text CONSTRAINT time_zone_is_known CHECK (timezone IS NULL OR timestamptz 'epoch' AT TIME ZONE timezone IS NOT NULL),
  check_schema name,
  check_name name,
  is_default bool NOT NULL DEFAULT false,
  anchored bool NOT NULL DEFAULT false,
  next_run timestamptz CHECK (next_run > '-infinity'),
  UNIQUE (relation, proc_name, owner)
);
ALTER TABLE _timescaledb_config.bgw_job ENABLE ROW LEVEL SECURITY;
CREATE POLICY own_jobs ON _timescaledb_config.bgw_job USING (pg_has_role(owner::oid, 'USAGE'));
GRANT SELECT, DELETE, INSERT (application_name, schedule_interval, proc_schema, proc_name, owner, scheduled, initial_start, relation, config,
    retry_period, fixed_schedule, timezone, check_schema, check_name, is_default, anchored, next_run),
  UPDATE (application_name, schedule_interval, max_runtime, max_retries, scheduled, initial_start, config,
    retry_period, fixed_schedule, timezone, check_schema, check_name, is_default, anchored, next_run) ON _timescaledb_config.bgw_job TO PUBLIC;
GRANT SELECT, USAGE ON _timescaledb_config.bgw_job_id_seq TO PUBLIC;
SELECT pg_catalog.pg_extension_config_dump('_timescaledb_config.bgw_job'::regclass, ''::text);
SELECT pg_catalog.pg_extension_config_dump('_timescaledb_config.bgw_job_id_seq'::regclass, ''::text);

-- See aggregate_dump.go.
CREATE TABLE _timescaledb_config.dumped_buckets (view text CONSTRAINT stored_by_trigger CHECK (false), state text, buckets text);
CREATE TABLE _timescaledb_config.restored_buckets (view text COLLATE "C", id bigint GENERATED ALWAYS AS IDENTITY, state text, buckets text, restorer oid NOT NULL,
  added timestamptz NOT NULL DEFAULT now(), total_bytes bigint NOT NULL DEFAULT 0, PRIMARY KEY (view, id));
GRANT SELECT, INSERT ON _timescaledb_config.dumped_buckets TO PUBLIC;
SELECT pg_catalog.pg_extension_config_dump('_timescaledb_config.dumped_buckets'::regclass, 'UNION ALL SELECT * FROM _timescaledb_functions.dump_buckets()'::text);

-- BEGIN DEFINITIONS

-- Helpers

CREATE FUNCTION _timescaledb_functions.refuse(used bool, feature text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  IF used THEN RAISE feature_not_supported USING MESSAGE = feature || ' is not supported'; END IF;
END $$;

CREATE FUNCTION _timescaledb_functions.parameter(relation oid, parameter text) RETURNS text LANGUAGE sql STABLE STRICT AS $$
  SELECT nullif(option_value, '') FROM pg_catalog.pg_class, pg_catalog.pg_options_to_table(reloptions) WHERE oid = $1 AND option_name = 'datapunk.' || $2 $$;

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
CREATE FUNCTION @extschema@.locf(value anyelement, prev anyelement = NULL, treat_null_as_missing bool = false) RETURNS anyelement
  AS 'MODULE_PATHNAME', 'ts_locf' LANGUAGE C STABLE PARALLEL SAFE;

-- Only rewritten queries call these.
CREATE FUNCTION _timescaledb_functions.gapfill_series(anyelement, internal) RETURNS SETOF anyelement
  AS 'MODULE_PATHNAME', 'ts_gapfill_series' LANGUAGE C STABLE ROWS 2;

CREATE FUNCTION _timescaledb_functions.locf_window(anyelement, internal) RETURNS anyelement
  AS 'MODULE_PATHNAME', 'ts_locf_window' LANGUAGE C STABLE WINDOW;
CREATE FUNCTION _timescaledb_functions.interpolate_window(anyelement, internal) RETURNS anyelement
  AS 'MODULE_PATHNAME', 'ts_interpolate_window' LANGUAGE C STABLE WINDOW;

-- Time and UUIDs

CREATE FUNCTION @extschema@.to_uuidv7_boundary(ts timestamptz) RETURNS uuid LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE
  RETURN (lpad(to_hex(floor(extract(epoch FROM ts AT TIME ZONE 'UTC') * 1000)::bigint), 12, '0') || '70008000000000000000')::uuid;

-- The twelve bits after the version have the fraction of the millisecond.
CREATE FUNCTION @extschema@.to_uuidv7(ts timestamptz) RETURNS uuid LANGUAGE sql STRICT PARALLEL SAFE
  RETURN (left(@extschema@.to_uuidv7_boundary(ts)::text, 15) || lpad(to_hex(extract(microseconds FROM ts AT TIME ZONE 'UTC')::int % 1000 * 4096 / 1000), 3, '0')
    || right(gen_random_uuid()::text, 18))::uuid;

CREATE FUNCTION _timescaledb_functions.to_unix_microseconds(ts timestamptz) RETURNS bigint LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE
  RETURN CASE ts WHEN 'infinity' THEN 9223372036854775807 WHEN '-infinity' THEN -9223372036854775808 ELSE extract(epoch FROM ts AT TIME ZONE 'UTC') * 1000000 END;
CREATE FUNCTION _timescaledb_functions.to_interval(unixtime_us bigint) RETURNS interval LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE
  RETURN make_interval(days => (unixtime_us / 86400000000)::int) + unixtime_us % 86400000000 * interval '1 microsecond';

CREATE FUNCTION _timescaledb_functions.to_timestamp_without_timezone(unixtime_us bigint) RETURNS timestamp LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE
  RETURN CASE unixtime_us WHEN 9223372036854775807 THEN 'infinity' WHEN -9223372036854775808 THEN '-infinity'
    ELSE timestamp 'epoch' + _timescaledb_functions.to_interval(unixtime_us) END;

CREATE FUNCTION _timescaledb_functions.to_timestamp(unixtime_us bigint) RETURNS timestamptz LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE
  RETURN _timescaledb_functions.to_timestamp_without_timezone(unixtime_us) AT TIME ZONE 'UTC';
CREATE FUNCTION _timescaledb_functions.to_date(unixtime_us bigint) RETURNS date LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE
  RETURN _timescaledb_functions.to_timestamp_without_timezone(unixtime_us)::date;
CREATE FUNCTION _timescaledb_functions.interval_to_usec(chunk_interval interval) RETURNS bigint LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE
  RETURN extract(epoch FROM chunk_interval) * 1000000;

CREATE FUNCTION _timescaledb_functions.set_restoring(wanted bool) RETURNS bool LANGUAGE plpgsql AS $$
BEGIN
  EXECUTE format('ALTER DATABASE %I %s', current_database(), CASE WHEN wanted THEN 'SET timescaledb.restoring = on' ELSE 'RESET timescaledb.restoring' END);
  PERFORM set_config('timescaledb.restoring', wanted::text, false);
  RETURN _timescaledb_functions.restart_background_workers();
END $$;

-- These names are new, and a user's routine may have one already. That one then stays.
DO $do$
DECLARE
  definition text;
BEGIN
  FOREACH definition IN ARRAY ARRAY[
$$FUNCTION @extschema@.timescaledb_pre_restore() RETURNS bool LANGUAGE sql AS 'SELECT _timescaledb_functions.set_restoring(true)'$$,
$$FUNCTION @extschema@.timescaledb_post_restore() RETURNS bool LANGUAGE sql AS 'SELECT _timescaledb_functions.set_restoring(false)'$$,
$$FUNCTION @extschema@.generate_uuidv7() RETURNS uuid LANGUAGE sql PARALLEL SAFE RETURN @extschema@.to_uuidv7(clock_timestamp())$$,
$$FUNCTION @extschema@.uuid_version(uuid uuid) RETURNS int LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE
  RETURN CASE WHEN get_byte(uuid_send($1), 8) >> 6 = 2 THEN get_byte(uuid_send($1), 6) >> 4 END$$,
$$FUNCTION @extschema@.uuid_timestamp(uuid uuid) RETURNS timestamptz LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE
  RETURN CASE WHEN $1::text ~ '^.{14}7.{4}[89ab]' THEN _timescaledb_functions.to_timestamp(('x' || left(replace($1::text, '-', ''), 12))::bit(48)::bigint * 1000) END$$,
$$FUNCTION @extschema@.uuid_timestamp_micros(uuid uuid) RETURNS timestamptz LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE
  RETURN CASE WHEN $1::text ~ '^.{14}7.{4}[89ab]' THEN _timescaledb_functions.to_timestamp(('x' || left(replace($1::text, '-', ''), 12))::bit(48)::bigint * 1000
    + (('x' || substr($1::text, 16, 3))::bit(12)::int * 1000 + 2048) / 4096) END$$]
  LOOP
    BEGIN
      EXECUTE 'CREATE ' || definition;
    EXCEPTION WHEN duplicate_function THEN
    END;
  END LOOP;
END $do$;

-- Hypertables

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
  SELECT $1, $2::text, NULL::int $$;

CREATE FUNCTION @extschema@.by_hash(column_name name, number_partitions int, partition_func regproc = NULL)
RETURNS _timescaledb_functions.dimension_info LANGUAGE sql AS $$
  SELECT _timescaledb_functions.refuse($3 IS NOT NULL, 'partition_func');
  SELECT $1, NULL::text, coalesce($2, 0) $$;

CREATE FUNCTION @extschema@.add_dimension(hypertable regclass, dimension _timescaledb_functions.dimension_info, if_not_exists bool = false)
RETURNS TABLE (dimension_id int, created bool) LANGUAGE plpgsql AS $$
DECLARE
  present name := _timescaledb_functions.parameter(hypertable, 'hash_column');
BEGIN
  PERFORM _timescaledb_functions.check_hypertable(hypertable);
  dimension_id := hypertable::oid::int;
  created := NOT EXISTS (SELECT FROM _timescaledb_functions.hypertable h WHERE oid = $1 AND dimension.column_name IN (attname, present));
  IF created THEN
    PERFORM _timescaledb_functions.refuse(dimension.partitions IS NULL, 'a second range dimension'), _timescaledb_functions.refuse(present IS NOT NULL, 'a second hash dimension');
    EXECUTE format('ALTER TABLE %s SET (datapunk.hash_column = %L, datapunk.hash_partitions = %s)', hypertable, dimension.column_name, dimension.partitions);
  ELSIF if_not_exists THEN
    RAISE NOTICE 'column "%" is already a dimension, skipping', dimension.column_name;
  ELSE
    RAISE 'column "%" is already a dimension', dimension.column_name USING ERRCODE = 'TS130';
  END IF;
  RETURN NEXT;
END $$;

CREATE FUNCTION @extschema@.add_dimension(hypertable regclass, column_name name, number_partitions int = NULL, chunk_time_interval anyelement = NULL::bigint,
  partitioning_func regproc = NULL, if_not_exists bool = false)
RETURNS TABLE (dimension_id int, schema_name name, table_name name, column_name name, created bool) LANGUAGE sql AS $$
  SELECT _timescaledb_functions.check_hypertable($1), _timescaledb_functions.refuse($5 IS NOT NULL, 'partitioning_func'),
    _timescaledb_functions.refuse($4 IS NOT NULL, 'a second range dimension');
  SELECT d.dimension_id, nspname, relname, $2, d.created
  FROM @extschema@.add_dimension($1, @extschema@.by_hash($2, $3), $6) d, _timescaledb_functions.hypertable WHERE oid = $1 $$;

CREATE FUNCTION @extschema@.create_hypertable(relation regclass, dimension _timescaledb_functions.dimension_info, create_default_indexes bool = true,
  if_not_exists bool = false, migrate_data bool = false) RETURNS TABLE (hypertable_id int, created bool) LANGUAGE sql AS $$
  SELECT _timescaledb_functions.refuse(($2).partitions IS NOT NULL, 'a hash as the first dimension');
  SELECT $1::oid::int, _timescaledb_functions.create_hypertable($1, ($2).column_name, ($2).width, $3, $4, $5) $$;

CREATE FUNCTION @extschema@.create_hypertable(relation regclass, time_column_name name, partitioning_column name = NULL, number_partitions int = NULL,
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

CREATE FUNCTION @extschema@.set_chunk_time_interval(hypertable regclass, chunk_time_interval anyelement, dimension_name name = NULL) RETURNS void LANGUAGE sql AS $$
  SELECT _timescaledb_functions.refuse(attname <> $3, 'a second dimension') FROM _timescaledb_functions.hypertable WHERE oid = $1;
  SELECT _timescaledb_functions.set_chunk_interval($1, $2::text) $$;

CREATE FUNCTION _timescaledb_functions.check_hypertable(relation regclass) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  PERFORM FROM _timescaledb_functions.hypertable WHERE oid = relation;
  IF NOT FOUND THEN RAISE 'table "%" is not a hypertable', relation USING ERRCODE = 'TS001'; END IF;
END $$;

CREATE FUNCTION @extschema@.set_number_partitions(hypertable regclass, number_partitions int, dimension_name name = NULL) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  present name := _timescaledb_functions.parameter(hypertable, 'hash_column');
BEGIN
  IF present IS NULL OR present <> dimension_name THEN RAISE 'hypertable "%" has no such hash dimension', hypertable USING ERRCODE = 'undefined_object'; END IF;
  EXECUTE format('ALTER TABLE %s SET (datapunk.hash_partitions = %s)', hypertable, coalesce(number_partitions, 0));
END $$;

CREATE FUNCTION @extschema@.set_integer_now_func(hypertable regclass, integer_now_func regproc, replace_if_exists bool = false) RETURNS void LANGUAGE plpgsql STRICT AS $$
DECLARE
  time_type oid := (SELECT atttypid FROM _timescaledb_functions.hypertable WHERE oid = $1 AND by_integer);
  routine text;
BEGIN
  PERFORM _timescaledb_functions.check_hypertable($1);
  IF time_type IS NULL THEN RAISE 'a custom time function needs a hypertable with integer time' USING ERRCODE = 'invalid_parameter_value'; END IF;
  IF _timescaledb_functions.parameter($1, 'integer_now') IS NOT NULL AND NOT $3 THEN
    RAISE 'custom time function already set for hypertable "%"', $1 USING ERRCODE = 'duplicate_object';
  END IF;
  SELECT format('%I.%I', nspname, proname) INTO routine FROM pg_catalog.pg_proc p JOIN pg_catalog.pg_namespace n ON n.oid = pronamespace
  WHERE p.oid = $2 AND pronargs = 0 AND provolatile <> 'v' AND prorettype = time_type AND NOT proretset;
  IF NOT FOUND THEN
    RAISE 'invalid custom time function' USING ERRCODE = 'invalid_parameter_value', HINT = 'It must take no arguments, be STABLE, and return the type of the time column.';
  END IF;
  IF NOT has_function_privilege($2::oid, 'EXECUTE') THEN RAISE 'permission denied for function %', $2 USING ERRCODE = 'insufficient_privilege'; END IF;
  EXECUTE format('ALTER TABLE %s SET (datapunk.integer_now = %L)', $1, routine);
END $$;

CREATE FUNCTION _timescaledb_functions.create_hypertable(regclass, name, text, bool, bool, bool, name, int, name, name) RETURNS bool
  AS 'MODULE_PATHNAME', 'ts_create_hypertable' LANGUAGE C;
CREATE FUNCTION @extschema@.set_partitioning_interval(hypertable regclass, partition_interval anyelement, dimension_name name = NULL) RETURNS void
LANGUAGE sql AS $$ SELECT @extschema@.set_chunk_time_interval($1, $2, $3) $$;

CREATE FUNCTION @extschema@.show_tablespaces(hypertable regclass) RETURNS SETOF name LANGUAGE sql STRICT AS $$
  SELECT _timescaledb_functions.check_hypertable($1);
  SELECT spcname FROM pg_catalog.pg_class c JOIN pg_catalog.pg_tablespace t ON t.oid = reltablespace WHERE c.oid = $1 $$;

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

CREATE FUNCTION _timescaledb_functions.cutoff(relation regclass, age text) RETURNS text AS 'MODULE_PATHNAME', 'ts_cutoff' LANGUAGE C STRICT;

CREATE FUNCTION @extschema@.move_chunk(chunk regclass, destination_tablespace name, index_destination_tablespace name = NULL, reorder_index regclass = NULL,
  "verbose" bool = false) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  index regclass;
BEGIN
  PERFORM _timescaledb_functions.hypertable_of(chunk), _timescaledb_functions.refuse(reorder_index IS NOT NULL, 'reorder_index of move_chunk');
  EXECUTE format('ALTER TABLE %s SET TABLESPACE %I', chunk, destination_tablespace);
  FOR index IN SELECT indexrelid FROM pg_catalog.pg_index WHERE indrelid = chunk LOOP
    EXECUTE format('ALTER INDEX %s SET TABLESPACE %I', index, coalesce(index_destination_tablespace, destination_tablespace));
  END LOOP;
  IF "verbose" THEN RAISE INFO 'moved chunk % to tablespace %', chunk, destination_tablespace; END IF;
END $$;

CREATE FUNCTION _timescaledb_functions.drop_chunk(chunk regclass) RETURNS bool AS 'MODULE_PATHNAME', 'ts_drop_chunk' LANGUAGE C STRICT;
CREATE FUNCTION _timescaledb_functions.lock_to_attach(regclass, regclass, bool) RETURNS void AS 'MODULE_PATHNAME', 'ts_lock_to_attach' LANGUAGE C;

CREATE FUNCTION _timescaledb_functions.hypertable_of(chunk regclass) RETURNS regclass LANGUAGE plpgsql STABLE AS $$
DECLARE
  root regclass := pg_catalog.pg_partition_root(chunk);
BEGIN
  PERFORM FROM _timescaledb_functions.chunk_ranges(root) r WHERE r.chunk = $1;
  IF NOT FOUND THEN RAISE '"%" is not a chunk', chunk USING ERRCODE = 'wrong_object_type'; END IF;
  RETURN root;
END $$;

CREATE FUNCTION _timescaledb_functions.show_chunk(chunk regclass)
RETURNS TABLE (chunk_id int, hypertable_id int, schema_name name, table_name name, relkind "char", slices jsonb) LANGUAGE sql STRICT AS $$
  SELECT c.oid::int, h.oid::int, n.nspname, c.relname, c.relkind, jsonb_build_object(attname, jsonb_build_array(
    coalesce(range_start_integer, _timescaledb_functions.to_unix_microseconds(coalesce(range_start, '-infinity'))),
    coalesce(range_end_integer, _timescaledb_functions.to_unix_microseconds(coalesce(range_end, 'infinity')))))
  FROM _timescaledb_functions.hypertable_of($1) root JOIN _timescaledb_functions.hypertable h ON h.oid = root, _timescaledb_functions.chunk_ranges(root) r,
    pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = relnamespace
  WHERE r.chunk = $1 AND c.oid = $1 $$;

-- Returns a bound of a slice, which is a time, or a number of microseconds since 1970, as it is written in FOR VALUES.
CREATE FUNCTION _timescaledb_functions.slice_bound(bound jsonb, time_type regtype) RETURNS text LANGUAGE sql STABLE STRICT SET datestyle = iso AS $$
  SELECT CASE WHEN $1 = '-9223372036854775808' THEN 'MINVALUE' WHEN $1 = '9223372036854775807' THEN 'MAXVALUE'
    WHEN jsonb_typeof($1) <> 'number' OR $2::oid IN (20, 21, 23) THEN quote_literal($1 #>> '{}')
    ELSE quote_literal(_timescaledb_functions.to_timestamp_without_timezone($1::bigint) || '+00') END $$;

CREATE PROCEDURE @extschema@.detach_chunk(chunk regclass) LANGUAGE plpgsql AS $$
DECLARE
  root regclass := _timescaledb_functions.hypertable_of(chunk);
BEGIN
  PERFORM _timescaledb_functions.refuse(inhparent <> root, 'detach_chunk with a hash dimension') FROM pg_catalog.pg_inherits WHERE inhrelid = chunk;
  PERFORM _timescaledb_functions.lock_to_attach(root, chunk, false);
  EXECUTE format('ALTER TABLE %s DETACH PARTITION %s', root, chunk);
END $$;

CREATE PROCEDURE @extschema@.attach_chunk(hypertable regclass, chunk regclass, slices jsonb) LANGUAGE plpgsql AS $$
DECLARE
  h record;
BEGIN
  PERFORM _timescaledb_functions.check_hypertable($1),
    _timescaledb_functions.refuse(_timescaledb_functions.parameter($1, 'hash_column') IS NOT NULL, 'attach_chunk with a hash dimension');
  SELECT attname, atttypid INTO h FROM _timescaledb_functions.hypertable WHERE oid = $1;
  PERFORM _timescaledb_functions.refuse(h.atttypid = 'uuid'::regtype, 'attach_chunk with a UUID dimension');
  IF (slices - h.attname::text = '{}' AND jsonb_array_length(jsonb_path_query_array(slices, '$.*[*] ? (@ != null)')) = 2) IS NOT TRUE THEN
    RAISE 'invalid slices for hypertable "%"', $1 USING ERRCODE = 'invalid_parameter_value', HINT = format('Use {%s: [start, end]}.', to_jsonb(h.attname));
  END IF;
  PERFORM _timescaledb_functions.lock_to_attach($1, chunk, true);
  EXECUTE format('ALTER TABLE %s ATTACH PARTITION %s FOR VALUES FROM (%s) TO (%s)', $1, chunk,
    _timescaledb_functions.slice_bound(slices->h.attname::text->0, h.atttypid), _timescaledb_functions.slice_bound(slices->h.attname::text->1, h.atttypid));
END $$;

-- Compression

-- For the routines of release 0.3 that migration 4 has left to users' objects.
CREATE FUNCTION _timescaledb_functions.set_columnar(chunk regclass, wanted bool, lenient bool) RETURNS regclass
LANGUAGE sql STRICT AS $$ SELECT _timescaledb_functions.set_compressed($1, $2, CASE WHEN $3 THEN 'notice' ELSE 'error' END, false) $$;

CREATE FUNCTION @extschema@.compress_chunk(uncompressed_chunk regclass, if_not_compressed bool = true, recompress bool = false) RETURNS regclass
LANGUAGE sql AS $$ SELECT _timescaledb_functions.set_compressed($1, true, CASE WHEN $2 THEN 'notice' ELSE 'error' END, $3) $$;
CREATE FUNCTION @extschema@.decompress_chunk(uncompressed_chunk regclass, if_compressed bool = true) RETURNS regclass
LANGUAGE sql AS $$ SELECT _timescaledb_functions.set_compressed($1, false, CASE WHEN $2 THEN 'notice' ELSE 'error' END, false) $$;
CREATE PROCEDURE @extschema@.convert_to_columnstore(chunk regclass, if_not_columnstore bool = true, recompress bool = false)
LANGUAGE sql AS $$ SELECT @extschema@.compress_chunk($1, $2, $3) $$;
CREATE PROCEDURE @extschema@.convert_to_rowstore(chunk regclass, if_columnstore bool = true) LANGUAGE sql AS $$ SELECT @extschema@.decompress_chunk($1, $2) $$;
CREATE FUNCTION _timescaledb_functions.set_compressed(chunk regclass, wanted bool, report text, recompress bool) RETURNS regclass
  AS 'MODULE_PATHNAME', 'ts_set_compressed' LANGUAGE C STRICT;

CREATE FUNCTION _timescaledb_functions.layout_columns(oid)
RETURNS TABLE (attname name, segmentby_column_index smallint, orderby_column_index smallint, orderby_asc bool, orderby_nullsfirst bool)
  AS 'MODULE_PATHNAME', 'ts_layout_columns' LANGUAGE C STABLE STRICT;

CREATE PROCEDURE @extschema@.recompress_chunk(chunk regclass, if_not_compressed bool = true) LANGUAGE sql AS $$ SELECT @extschema@.compress_chunk($1, $2) $$;

-- show_chunks keeps retention from the chunks meanwhile.
CREATE FUNCTION @extschema@.chunk_compression_stats(hypertable regclass)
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

CREATE FUNCTION @extschema@.hypertable_compression_stats(hypertable regclass)
RETURNS TABLE (total_chunks bigint, number_compressed_chunks bigint,
  before_compression_table_bytes bigint, before_compression_index_bytes bigint, before_compression_toast_bytes bigint, before_compression_total_bytes bigint,
  after_compression_table_bytes bigint, after_compression_index_bytes bigint, after_compression_toast_bytes bigint, after_compression_total_bytes bigint, node_name name)
LANGUAGE sql STRICT AS $$
  SELECT count(*), count(*) FILTER (WHERE compression_status = 'Compressed'),
    sum(s.before_compression_table_bytes)::bigint, sum(s.before_compression_index_bytes)::bigint, sum(s.before_compression_toast_bytes)::bigint,
    sum(s.before_compression_total_bytes)::bigint, sum(s.after_compression_table_bytes)::bigint, sum(s.after_compression_index_bytes)::bigint,
    sum(s.after_compression_toast_bytes)::bigint, sum(s.after_compression_total_bytes)::bigint, NULL::name
  FROM @extschema@.chunk_compression_stats($1) s HAVING count(*) > 0 $$;

CREATE PROCEDURE _timescaledb_functions.rebuild_columnstore(chunk regclass) LANGUAGE sql AS $$
  SELECT @extschema@.compress_chunk($1, true, true) FROM _timescaledb_functions.chunk_ranges(_timescaledb_functions.hypertable_of($1)) r WHERE r.chunk = $1 AND is_compressed $$;

DO $$
DECLARE
  kind text;
BEGIN
  FOREACH kind IN ARRAY '{chunk,hypertable}'::text[] LOOP
    EXECUTE (SELECT format('CREATE FUNCTION %s.%s_columnstore_stats(hypertable regclass) RETURNS %s LANGUAGE sql STRICT AS %L', extnamespace::regnamespace, kind,
      pg_get_function_result(p.oid), format('SELECT * FROM %s.%I($1)', extnamespace::regnamespace, proname))
    FROM pg_extension, pg_proc p WHERE extname = 'timescaledb' AND pronamespace = extnamespace AND proname = kind || '_compression_stats' AND proargtypes = '2205');
  END LOOP;
END $$;

-- Sizes. Large values count towards table_bytes.

CREATE FUNCTION @extschema@.chunks_detailed_size(hypertable regclass)
RETURNS TABLE (chunk_schema name, chunk_name name, table_bytes bigint, index_bytes bigint, toast_bytes bigint, total_bytes bigint, node_name name)
LANGUAGE sql STRICT AS $$
  SELECT nspname, relname, pg_table_size(chunk), pg_indexes_size(chunk), 0::bigint, pg_total_relation_size(chunk), NULL::name
  FROM _timescaledb_functions.chunk_ranges($1) JOIN pg_class c ON c.oid = chunk JOIN pg_namespace n ON n.oid = relnamespace $$;

CREATE FUNCTION @extschema@.hypertable_detailed_size(hypertable regclass)
RETURNS TABLE (table_bytes bigint, index_bytes bigint, toast_bytes bigint, total_bytes bigint, node_name name) LANGUAGE sql STRICT AS $$
  SELECT sum(pg_table_size(relid))::bigint, sum(pg_indexes_size(relid))::bigint, 0::bigint, sum(pg_total_relation_size(relid))::bigint, NULL::name
  FROM (SELECT relid FROM pg_partition_tree($1) UNION ALL SELECT oid FROM _timescaledb_functions.continuous_aggregate WHERE oid = $1) r HAVING count(*) > 0 $$;

CREATE FUNCTION @extschema@.hypertable_size(hypertable regclass) RETURNS bigint LANGUAGE sql STRICT AS $$
  SELECT total_bytes FROM @extschema@.hypertable_detailed_size($1) $$;
CREATE FUNCTION @extschema@.hypertable_index_size(index_name regclass) RETURNS bigint LANGUAGE sql STRICT AS $$
  SELECT sum(pg_relation_size(relid))::bigint FROM pg_partition_tree($1) $$;

CREATE FUNCTION @extschema@.approximate_row_count(relation regclass) RETURNS bigint LANGUAGE sql STRICT AS $$
  SELECT coalesce(sum(greatest(reltuples, 0)::bigint), 0)::bigint FROM pg_class
  WHERE relkind <> 'p' AND oid IN (SELECT relid FROM pg_partition_tree($1) UNION SELECT $1) $$;

CREATE FUNCTION @extschema@.hypertable_approximate_detailed_size(relation regclass)
RETURNS TABLE (table_bytes bigint, index_bytes bigint, toast_bytes bigint, total_bytes bigint) LANGUAGE sql STRICT AS $$
  SELECT s.table_bytes, s.index_bytes, s.toast_bytes, s.total_bytes FROM @extschema@.hypertable_detailed_size($1) s $$;

CREATE FUNCTION @extschema@.hypertable_approximate_size(hypertable regclass) RETURNS bigint LANGUAGE sql STRICT AS $$ SELECT @extschema@.hypertable_size($1) $$;

-- Continuous aggregates

CREATE VIEW _timescaledb_functions.continuous_aggregate AS
SELECT c.oid, nspname, relname, relowner, NOT reloptions && '{datapunk.incremental=on,datapunk.incremental=true,datapunk.real_time=on,datapunk.real_time=true}' AS materialized_only
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
WHERE relkind = 'm' AND (reloptions && '{datapunk.keep_dropped=on,datapunk.keep_dropped=true}' OR reloptions::text LIKE '%datapunk.bucket\_column=%');

CREATE PROCEDURE @extschema@.refresh_continuous_aggregate(continuous_aggregate regclass, window_start "any", window_end "any", force bool = false, options jsonb = NULL)
  AS 'MODULE_PATHNAME', 'ts_refresh' LANGUAGE C;
CREATE FUNCTION _timescaledb_functions.watermark(oid, "any", anyelement) RETURNS anyelement AS 'MODULE_PATHNAME', 'ts_watermark' LANGUAGE C STABLE PARALLEL RESTRICTED;
CREATE FUNCTION _timescaledb_functions.refresh_view(oid, bool, bool) RETURNS void AS 'MODULE_PATHNAME', 'ts_refresh_view' LANGUAGE C STRICT;
CREATE FUNCTION _timescaledb_functions.divert_buckets() RETURNS trigger AS 'MODULE_PATHNAME', 'ts_divert_buckets' LANGUAGE C;
CREATE FUNCTION _timescaledb_functions.dump_state(oid) RETURNS text AS 'MODULE_PATHNAME', 'ts_dump_state' LANGUAGE C STRICT;

-- A hidden bucket is no field of the row type, so it precedes the array of its rows.
CREATE FUNCTION _timescaledb_functions.dump_buckets() RETURNS TABLE (view text, state text, buckets text) LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  a record;
BEGIN
  FOR a IN SELECT c.oid, relnamespace, EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attname = 'datapunk_bucket') AS hidden
    FROM pg_class c WHERE relkind = 'm' AND relispopulated AND _timescaledb_functions.parameter(oid, 'bucket_column') IS NOT NULL
      AND lower(coalesce(_timescaledb_functions.parameter(oid, 'incremental'), 'off')) IN ('off', 'false', 'no', '0') ORDER BY oid::regclass::text
  LOOP
    IF NOT (has_schema_privilege(a.relnamespace, 'USAGE') AND has_table_privilege(a.oid, 'SELECT')) THEN
      RAISE 'permission denied for continuous aggregate %', a.oid::regclass USING ERRCODE = 'insufficient_privilege',
        HINT = 'To dump no buckets at all, exclude the data of table _timescaledb_config.dumped_buckets.';
    END IF;
    RETURN QUERY SELECT a.oid::regclass::text, _timescaledb_functions.dump_state(a.oid), NULL::text;
    RETURN QUERY EXECUTE format('SELECT %L::text, NULL::text, (bucket || ''{'' || string_agg(''"'' || replace(replace(r, E''\\'', E''\\\\''), ''"'', E''\\"'') || ''"'', '','') || ''}'')
      FROM (SELECT %2$s::text AS bucket, ROW(v.*)::text AS r, row_number() OVER () / 500 AS batch FROM ONLY %1$s v) rows GROUP BY bucket, batch',
      a.oid::regclass, CASE WHEN a.hidden THEN 'datapunk_bucket' ELSE quote_literal('') END);
  END LOOP;
END $$;

CREATE FUNCTION _timescaledb_functions.check_aggregate(relation regclass) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  PERFORM FROM _timescaledb_functions.continuous_aggregate WHERE oid = relation;
  IF NOT FOUND THEN RAISE '"%" is not a continuous aggregate', relation USING ERRCODE = 'invalid_parameter_value'; END IF;
END $$;

CREATE FUNCTION _timescaledb_functions.buckets_edited(oid, int8, int8, bool) RETURNS void AS 'MODULE_PATHNAME', 'ts_buckets_edited' LANGUAGE C STRICT;
CREATE FUNCTION _timescaledb_functions.follow(oid) RETURNS void AS 'MODULE_PATHNAME', 'ts_follow' LANGUAGE C STRICT;

-- Jobs

CREATE FUNCTION _timescaledb_functions.reload_jobs() RETURNS trigger
  AS 'MODULE_PATHNAME', 'ts_reload_jobs' LANGUAGE C;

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
  IF NOT has_function_privilege(proc::oid, 'EXECUTE') THEN
    RAISE 'permission denied for function %', proc USING ERRCODE = 'insufficient_privilege';
  END IF;
  INSERT INTO _timescaledb_config.bgw_job (application_name, schedule_interval, proc_schema, proc_name, scheduled, initial_start, config, fixed_schedule, timezone, anchored)
  SELECT coalesce(job_name, 'User-Defined Action'), $2, nspname, proname, $5, coalesce($4, clock_timestamp() + '5 s'), $3, coalesce($7, true), $8, $4 IS NOT NULL
  FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace WHERE p.oid = proc AND proargtypes = '23 3802' RETURNING id INTO job;
  IF NOT FOUND THEN RAISE 'function or procedure %(integer, jsonb) not found', proc USING ERRCODE = 'undefined_function'; END IF;
  IF check_config IS NOT NULL THEN
    PERFORM _timescaledb_functions.set_check(job, check_config);
    PERFORM _timescaledb_functions.check_job(job);
  END IF;
  RETURN job;
END $$;

CREATE FUNCTION @extschema@.alter_job(job_id int, schedule_interval interval = NULL, max_runtime interval = NULL, max_retries int = NULL, retry_period interval = NULL,
  scheduled bool = NULL, config jsonb = NULL, next_start timestamptz = NULL, if_exists bool = false, check_config regproc = NULL, fixed_schedule bool = NULL,
  initial_start timestamptz = NULL, timezone text = NULL, job_name text = NULL)
RETURNS TABLE (job_id int, schedule_interval interval, max_runtime interval, max_retries int, retry_period interval, scheduled bool, config jsonb,
  next_start timestamptz, check_config text, fixed_schedule bool, initial_start timestamptz, timezone text, application_name name) LANGUAGE sql AS $$
  SELECT _timescaledb_functions.job($1) WHERE NOT $9;
  SELECT _timescaledb_functions.check_policy(substr(proc_name, 8), relation, $7) FROM _timescaledb_config.bgw_job
  WHERE id = $1 AND $7 IS NOT NULL AND relation IS NOT NULL AND proc_name IN ('policy_retention', 'policy_compression');
  UPDATE _timescaledb_config.bgw_job j SET schedule_interval = coalesce($2, j.schedule_interval), max_runtime = coalesce($3, j.max_runtime),
    max_retries = CASE $4 WHEN -1 THEN 2147483647 ELSE coalesce($4, j.max_retries) END, retry_period = coalesce($5, j.retry_period),
    scheduled = coalesce($6, j.scheduled), config = coalesce($7, j.config), fixed_schedule = coalesce($11, j.fixed_schedule),
    (initial_start, next_run) = (SELECT CASE WHEN $8 IS NULL OR stays THEN coalesce($12, j.initial_start) ELSE due END,
        CASE WHEN $8 IS NULL AND $12 IS NULL THEN j.next_run WHEN $8 IS NOT NULL AND stays THEN due END
      FROM (SELECT greatest($8, clock_timestamp() + '5 s'), (j.anchored OR $12 IS NOT NULL) AND coalesce($11, j.fixed_schedule)
        AND isfinite(coalesce($12, j.initial_start))) s (due, stays)),
    anchored = j.anchored OR $12 IS NOT NULL,
    timezone = coalesce($13, j.timezone), application_name = coalesce($14, j.application_name), is_default = is_default AND $7 IS NULL
  WHERE id = $1;
  SELECT _timescaledb_functions.set_check($1, $10);
  SELECT _timescaledb_functions.check_job(id) FROM _timescaledb_config.bgw_job WHERE id = $1 AND ($7 IS NOT NULL OR $10 IS NOT NULL);
  SELECT v.job_id, v.schedule_interval, v.max_runtime, v.max_retries, v.retry_period, v.scheduled, v.config, v.next_start,
    quote_ident(v.check_schema) || '.' || quote_ident(v.check_name), v.fixed_schedule, v.initial_start, j.timezone, v.application_name
  FROM timescaledb_information.jobs v JOIN _timescaledb_config.bgw_job j ON j.id = v.job_id WHERE j.id = $1 $$;

CREATE FUNCTION @extschema@.delete_job(job_id int) RETURNS void LANGUAGE sql AS $$
  SELECT _timescaledb_functions.job($1);
  DELETE FROM _timescaledb_config.bgw_job WHERE id = $1 $$;

CREATE PROCEDURE @extschema@.run_job(job_id int)
  AS 'MODULE_PATHNAME', 'ts_run_job' LANGUAGE C;

CREATE FUNCTION _timescaledb_functions.job_runs()
RETURNS TABLE (id int, state text, next_start timestamptz, run bigint, started timestamptz, ended timestamptz, outcome text, message text, attempt int, code text)
  AS 'MODULE_PATHNAME', 'ts_job_runs' LANGUAGE C;

CREATE FUNCTION _timescaledb_functions.check_job(job_id int) RETURNS void AS 'MODULE_PATHNAME', 'ts_check_job' LANGUAGE C STRICT;

CREATE FUNCTION _timescaledb_functions.check_command(j _timescaledb_config.bgw_job) RETURNS text LANGUAGE sql STABLE AS $$
  SELECT format('%s %I.%I(%L::pg_catalog.jsonb)', CASE WHEN bool_or(prokind = 'p') THEN 'CALL' ELSE 'SELECT' END, j.check_schema, j.check_name, j.config)
  FROM pg_proc JOIN pg_namespace n ON n.oid = pronamespace WHERE nspname = j.check_schema AND proname = j.check_name AND proargtypes = '3802'
  HAVING j.check_name IS NOT NULL $$;

-- Sets the routine that validates a job's configuration. 0 removes it.
CREATE FUNCTION _timescaledb_functions.set_check(job_id int, routine regproc) RETURNS void LANGUAGE plpgsql STRICT AS $$
DECLARE
  named record;
BEGIN
  SELECT nspname, proname INTO named FROM pg_catalog.pg_proc p JOIN pg_catalog.pg_namespace n ON n.oid = pronamespace WHERE p.oid = routine AND proargtypes = '3802';
  IF NOT FOUND AND routine::oid <> 0 THEN RAISE 'function or procedure %(config jsonb) not found', routine USING ERRCODE = 'undefined_function'; END IF;
  UPDATE _timescaledb_config.bgw_job SET check_schema = named.nspname, check_name = named.proname WHERE id = job_id;
END $$;

-- The update has the jobs listed again.
CREATE FUNCTION _timescaledb_functions.restart_background_workers() RETURNS bool LANGUAGE sql AS $$
  UPDATE _timescaledb_config.bgw_job SET scheduled = scheduled;
  SELECT true $$;

-- Policies

-- It waits for its locks without holding any, so it needs no timeout.
CREATE FUNCTION _timescaledb_functions.policy_retention(job_id int, config jsonb) RETURNS bigint LANGUAGE sql AS $$
  SELECT count(*) FROM _timescaledb_functions.job($1) j,
    @extschema@.drop_chunks(j.relation, _timescaledb_functions.cutoff(j.relation, $2->>'drop_after'), created_before => ($2->>'drop_created_before')::interval) $$;

-- In the background it commits after each chunk.
CREATE PROCEDURE _timescaledb_functions.policy_compression(job_id int, config jsonb) LANGUAGE plpgsql AS $$
DECLARE
  chunk regclass;
BEGIN
  FOREACH chunk IN ARRAY _timescaledb_functions.policy_chunks(job_id, config) LOOP
    IF pg_catalog.current_setting('timescaledb_job.may_commit', true) = 'on' THEN COMMIT; END IF;
    PERFORM _timescaledb_functions.set_compressed(chunk, true, 'nothing', false) FROM pg_catalog.pg_class WHERE oid = chunk;
  END LOOP;
END $$;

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

CREATE FUNCTION _timescaledb_functions.add_policy(kind text, target regclass, settings jsonb, lenient bool, every interval, start timestamptz, zone text)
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
CREATE FUNCTION _timescaledb_functions.remove_policy(kind text, target regclass, lenient bool) RETURNS bool LANGUAGE plpgsql AS $$
BEGIN
  DELETE FROM _timescaledb_config.bgw_job WHERE relation = target AND proc_name = 'policy_' || kind;
  IF FOUND THEN RETURN true; END IF;
  PERFORM FROM pg_catalog.pg_class WHERE oid = target AND NOT pg_catalog.pg_has_role(relowner, 'USAGE');
  IF FOUND THEN RAISE 'must be owner of "%"', target USING ERRCODE = 'insufficient_privilege'; END IF;
  IF NOT lenient THEN RAISE '% policy not found for "%"', kind, target USING ERRCODE = 'undefined_object'; END IF;
  RAISE NOTICE '% policy not found for "%", skipping', kind, target;
  RETURN false;
END $$;

CREATE FUNCTION @extschema@.add_continuous_aggregate_policy(continuous_aggregate regclass, start_offset anycompatible, end_offset anycompatible,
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

CREATE FUNCTION @extschema@.remove_retention_policy(relation regclass, if_exists bool = false) RETURNS void
LANGUAGE sql AS $$ SELECT _timescaledb_functions.remove_policy('retention', $1, $2) $$;
CREATE FUNCTION @extschema@.remove_compression_policy(hypertable regclass, if_exists bool = false) RETURNS bool
LANGUAGE sql AS $$ SELECT _timescaledb_functions.remove_policy('compression', $1, $2) $$;
CREATE PROCEDURE @extschema@.remove_columnstore_policy(hypertable regclass, if_exists bool = false)
LANGUAGE sql AS $$ SELECT _timescaledb_functions.remove_policy('compression', $1, $2) $$;
CREATE FUNCTION @extschema@.remove_continuous_aggregate_policy(continuous_aggregate regclass, if_not_exists bool = false, if_exists bool = NULL) RETURNS void
LANGUAGE sql AS $$ SELECT _timescaledb_functions.remove_policy('refresh_continuous_aggregate', $1, coalesce($3, $2)) $$;
CREATE FUNCTION _timescaledb_functions.begin_refresh_policy(oid, text, text) RETURNS void AS 'MODULE_PATHNAME', 'ts_begin_refresh_policy' LANGUAGE C;

-- An age is an integer or an interval. A literal without a type arrives as text.
CREATE FUNCTION _timescaledb_functions.age(age anycompatible) RETURNS jsonb LANGUAGE sql STABLE AS $$
  SELECT CASE WHEN $1::text ~ '^-?\d+$' AND pg_typeof($1) <> 'interval'::regtype THEN to_jsonb($1::text::bigint)
    ELSE _timescaledb_functions.interval_json($1::text::interval) END $$;

-- A job reads its age in another session, and only this style means the same under every IntervalStyle.
CREATE FUNCTION _timescaledb_functions.interval_json(interval) RETURNS jsonb LANGUAGE sql STABLE STRICT SET intervalstyle = postgres AS $$ SELECT pg_catalog.to_jsonb($1) $$;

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

CREATE FUNCTION @extschema@.remove_reorder_policy(hypertable regclass, if_exists bool = false) RETURNS void
LANGUAGE sql AS $$ SELECT _timescaledb_functions.remove_policy('reorder', $1, $2) $$;

-- ages has the offsets of the refresh, compress_after and drop_after.
CREATE FUNCTION _timescaledb_functions.set_policies(target regclass, lenient bool, altering bool, ages jsonb[]) RETURNS bool LANGUAGE plpgsql AS $$
DECLARE
  p record;
  j _timescaledb_config.bgw_job;
  done bool := false;
BEGIN
  PERFORM _timescaledb_functions.check_aggregate(target);
  FOR p IN SELECT * FROM (VALUES ('refresh_continuous_aggregate', jsonb_build_object('start_offset', ages[1], 'end_offset', ages[2]), interval '1 hour'),
      ('compression', jsonb_build_object('compress_after', ages[3]), '12 hours'), ('retention', jsonb_build_object('drop_after', ages[4]), '1 day')) v (kind, settings, every)
    WHERE jsonb_strip_nulls(settings) <> '{}'
  LOOP
    IF NOT altering THEN
      done := _timescaledb_functions.add_policy(p.kind, target, p.settings, lenient, p.every, NULL, NULL) > 0 OR done;
      CONTINUE;
    END IF;
    SELECT * INTO j FROM _timescaledb_config.bgw_job WHERE relation = target AND proc_name = 'policy_' || p.kind;
    IF FOUND THEN
      PERFORM @extschema@.alter_job(j.id, config => j.config || jsonb_strip_nulls(p.settings));
      done := true;
    ELSE
      PERFORM _timescaledb_functions.remove_policy(p.kind, target, lenient); -- reports that there is none
    END IF;
  END LOOP;
  RETURN done;
END $$;

CREATE FUNCTION timescaledb_experimental.remove_policies(relation regclass, if_exists bool = false, VARIADIC policy_names text[] = NULL) RETURNS bool LANGUAGE sql AS $$
  SELECT _timescaledb_functions.check_aggregate($1);
  SELECT coalesce(bool_and(_timescaledb_functions.remove_policy(regexp_replace(lower(name), '^policy_', ''), $1, $2)), false) FROM unnest($3) name $$;

CREATE FUNCTION timescaledb_experimental.remove_all_policies(relation regclass, if_exists bool = false) RETURNS bool LANGUAGE sql AS $$
  SELECT timescaledb_experimental.remove_policies($1, $2, VARIADIC ARRAY(SELECT proc_name::text FROM _timescaledb_config.bgw_job j WHERE j.relation = $1)) OR $2 $$;

CREATE FUNCTION timescaledb_experimental.show_policies(relation regclass) RETURNS SETOF jsonb LANGUAGE sql AS $$
  SELECT _timescaledb_functions.check_aggregate($1);
  SELECT jsonb_build_object('policy_name', proc_name) || CASE proc_name
    WHEN 'policy_retention' THEN jsonb_build_object('drop_after', config->'drop_after', 'retention_interval', schedule_interval)
    WHEN 'policy_compression' THEN jsonb_build_object('compress_after', config->'compress_after', 'compress_interval', schedule_interval)
    ELSE jsonb_build_object('refresh_start_offset', config->'start_offset', 'refresh_end_offset', config->'end_offset', 'refresh_interval', schedule_interval) END
  FROM _timescaledb_config.bgw_job j WHERE j.relation = $1 ORDER BY id $$;

CREATE VIEW timescaledb_experimental.policies WITH (security_invoker) AS
SELECT relname AS relation_name, nspname AS relation_schema, schedule_interval, proc_schema, proc_name, config, nspname AS hypertable_schema, relname AS hypertable_name
FROM _timescaledb_config.bgw_job JOIN _timescaledb_functions.continuous_aggregate a ON a.oid = relation;

CREATE FUNCTION _timescaledb_functions.run_refresh_policy(oid, text, text, config jsonb, rest text) RETURNS text AS 'MODULE_PATHNAME', 'ts_run_refresh_policy' LANGUAGE C;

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
    EXECUTE format('CREATE FUNCTION %s.add_retention_policy(relation regclass, drop_after %s, %s, drop_created_before interval = NULL)
      RETURNS int LANGUAGE sql AS %L', target, age_type, rest, format(call, 'retention', 'drop', '1 day'));
    EXECUTE format('CREATE FUNCTION %s.add_compression_policy(hypertable regclass, compress_after %s, %s, compress_created_before interval = NULL)
      RETURNS int LANGUAGE sql AS %L', target, age_type, rest, format(call, 'compression', 'compress', '12 hours'));
    EXECUTE format('CREATE PROCEDURE %s.add_columnstore_policy(hypertable regclass, after %s, %s, created_before interval = NULL)
      LANGUAGE sql AS %L', target, age_type, rest, format('SELECT %s.add_compression_policy($1, $2, $3, $4, $5, $6, $7)', target));
  END LOOP;
END $do$;

DO $$
DECLARE
  age_type text;
BEGIN
  FOREACH age_type IN ARRAY '{text,interval,int8}'::text[] LOOP
    FOR altering IN 0..1 LOOP
      EXECUTE format('CREATE FUNCTION timescaledb_experimental.%s_policies(relation regclass, %s bool = false, refresh_start_offset %3$s = NULL,
          refresh_end_offset %3$s = NULL, compress_after %3$s = NULL, drop_after %3$s = NULL) RETURNS bool LANGUAGE sql AS %4$L',
        ('{add,alter}'::text[])[altering + 1], ('{if_not_exists,if_exists}'::text[])[altering + 1], age_type,
        format('SELECT _timescaledb_functions.set_policies($1, $2, %L, ARRAY[_timescaledb_functions.age($3), _timescaledb_functions.age($4),
          _timescaledb_functions.age($5), _timescaledb_functions.age($6)])', altering = 1));
    END LOOP;
  END LOOP;
END $$;

-- Information views

CREATE FUNCTION _timescaledb_functions.compression_enabled(oid) RETURNS bool LANGUAGE sql STABLE STRICT AS $$
  SELECT coalesce(_timescaledb_functions.parameter($1, 'compressible') IN ('on', 'true'), EXISTS (SELECT FROM _timescaledb_functions.chunk_ranges($1) WHERE is_compressed)) $$;

CREATE VIEW timescaledb_information.hypertables AS
SELECT nspname AS hypertable_schema, relname AS hypertable_name, pg_get_userbyid(relowner) AS owner,
  (1 + num_nonnulls(_timescaledb_functions.parameter(h.oid, 'hash_column')))::smallint AS num_dimensions,
  (SELECT count(*) FROM _timescaledb_functions.chunk_ranges(h.oid)) AS num_chunks, _timescaledb_functions.compression_enabled(h.oid) AS compression_enabled,
  (SELECT array_agg(spcname) FROM pg_class c JOIN pg_tablespace t ON t.oid = reltablespace WHERE c.oid = h.oid) AS tablespaces,
  attname AS primary_dimension, atttypid::regtype AS primary_dimension_type
FROM _timescaledb_functions.hypertable h;

CREATE VIEW timescaledb_information.dimensions AS
SELECT nspname AS hypertable_schema, relname AS hypertable_name, 1::bigint AS dimension_number, attname AS column_name, atttypid::regtype AS column_type,
  'Time' AS dimension_type, CASE WHEN NOT by_integer THEN width::interval END AS time_interval, CASE WHEN by_integer THEN width::bigint END AS integer_interval,
  (parse_ident(_timescaledb_functions.parameter(oid, 'integer_now')))[2]::name COLLATE "C" AS integer_now_func, NULL::smallint AS num_partitions
FROM _timescaledb_functions.hypertable
UNION ALL
SELECT nspname, relname, 2, a.attname, a.atttypid::regtype, 'Space', NULL, NULL, NULL, _timescaledb_functions.parameter(h.oid, 'hash_partitions')::smallint
FROM _timescaledb_functions.hypertable h JOIN pg_attribute a ON attrelid = h.oid AND a.attname = _timescaledb_functions.parameter(h.oid, 'hash_column');

CREATE VIEW timescaledb_information.chunks AS
SELECT h.nspname AS hypertable_schema, h.relname AS hypertable_name, n.nspname AS chunk_schema, c.relname AS chunk_name,
  attname AS primary_dimension, atttypid::regtype AS primary_dimension_type, range_start, range_end, range_start_integer, range_end_integer,
  is_compressed, spcname AS chunk_tablespace,
  coalesce(timestamptz 'epoch' + (SELECT option_value || ' microseconds' FROM pg_options_to_table(c.reloptions) WHERE option_name = 'datapunk.created')::interval,
    _timescaledb_functions.upgraded_at()) AS chunk_creation_time
FROM _timescaledb_functions.hypertable h CROSS JOIN _timescaledb_functions.chunk_ranges(h.oid) JOIN pg_class c ON c.oid = chunk
  JOIN pg_namespace n ON n.oid = relnamespace LEFT JOIN pg_tablespace t ON t.oid = reltablespace;

CREATE VIEW _timescaledb_functions.time_series AS
SELECT oid, nspname, relname FROM _timescaledb_functions.hypertable UNION ALL SELECT oid, nspname, relname FROM _timescaledb_functions.continuous_aggregate;

CREATE VIEW timescaledb_information.continuous_aggregates AS
SELECT h.nspname AS hypertable_schema, h.relname AS hypertable_name, v.nspname AS view_schema, v.relname AS view_name,
  pg_get_userbyid(v.relowner) AS view_owner, materialized_only, _timescaledb_functions.compression_enabled(v.oid) AS compression_enabled,
  v.nspname AS materialization_hypertable_schema, v.relname AS materialization_hypertable_name, pg_get_viewdef(v.oid) AS view_definition, true AS finalized
FROM _timescaledb_functions.continuous_aggregate v LEFT JOIN LATERAL (
  SELECT h.* FROM pg_rewrite r JOIN pg_depend ON objid = r.oid JOIN _timescaledb_functions.time_series h ON h.oid = refobjid
  WHERE ev_class = v.oid AND h.oid <> v.oid ORDER BY h.oid LIMIT 1) h ON true;

CREATE VIEW timescaledb_information.jobs WITH (security_invoker) AS
SELECT id AS job_id, application_name, schedule_interval, max_runtime, CASE max_retries WHEN 2147483647 THEN -1 ELSE max_retries END AS max_retries,
  proc_schema, proc_name, owner, scheduled, fixed_schedule, config,
  CASE WHEN scheduled AND next_run > now() THEN next_run WHEN scheduled AND initial_start > now() THEN initial_start ELSE next_start END AS next_start, initial_start,
  nspname AS hypertable_schema, relname AS hypertable_name, coalesce(retry_period, '1 s') AS retry_period, check_schema, check_name
FROM _timescaledb_config.bgw_job LEFT JOIN (SELECT DISTINCT id, next_start FROM _timescaledb_functions.job_status()) s USING (id)
  LEFT JOIN pg_class c ON c.oid = relation LEFT JOIN pg_namespace n ON n.oid = relnamespace;

-- A job runs in no process of its own, and its history does not keep the configuration.
CREATE VIEW timescaledb_information.job_history WITH (security_invoker) AS
SELECT j.id AS job_id, outcome = 'succeeded' AS succeeded, proc_schema, proc_name, started AS start_time, ended AS finish_time,
  CASE WHEN outcome <> 'succeeded' THEN message END AS err_message,
  (extract(epoch FROM started) * 1000)::bigint * 100000 + j.id % 100000 AS id, NULL::int AS pid, NULL::jsonb AS config, code AS sqlerrcode
FROM _timescaledb_config.bgw_job j JOIN _timescaledb_functions.job_runs() r ON r.id = j.id WHERE ended IS NOT NULL;

CREATE VIEW timescaledb_information.job_errors WITH (security_invoker) AS
SELECT job_id, proc_schema, proc_name, start_time, finish_time, err_message, pid, sqlerrcode FROM timescaledb_information.job_history WHERE NOT succeeded;

CREATE VIEW timescaledb_information.job_stats WITH (security_invoker) AS
SELECT hypertable_schema, hypertable_name, job_id, max(started) AS last_run_started_at,
  max(ended) FILTER (WHERE outcome = 'succeeded') AS last_successful_finish,
  (array_agg(CASE outcome WHEN 'succeeded' THEN 'Success' ELSE 'Failed' END ORDER BY ended DESC) FILTER (WHERE ended IS NOT NULL))[1] AS last_run_status,
  initcap(max(state)) AS job_status, (array_agg(ended - started ORDER BY started DESC))[1] AS last_run_duration,
  max(s.next_start) AS next_start, count(ended) AS total_runs,
  count(*) FILTER (WHERE outcome = 'succeeded') AS total_successes, count(ended) FILTER (WHERE outcome <> 'succeeded') AS total_failures
FROM timescaledb_information.jobs LEFT JOIN _timescaledb_functions.job_status() s ON id = job_id GROUP BY 1, 2, 3;

CREATE VIEW timescaledb_information.compression_settings AS
SELECT nspname AS hypertable_schema, relname AS hypertable_name, l.* FROM _timescaledb_functions.time_series, _timescaledb_functions.layout_columns(oid) l;

CREATE VIEW timescaledb_information.hypertable_compression_settings AS
SELECT oid::regclass AS hypertable, _timescaledb_functions.parameter(oid, 'segmentby') AS segmentby, _timescaledb_functions.parameter(oid, 'orderby') AS orderby,
  NULL::text AS compress_interval_length, NULL::jsonb AS index
FROM _timescaledb_functions.time_series;

CREATE VIEW timescaledb_information.chunk_compression_settings AS
SELECT oid::regclass AS hypertable, chunk::regclass, _timescaledb_functions.parameter(chunk, 'segmentby') AS segmentby,
  _timescaledb_functions.parameter(chunk, 'orderby') AS orderby, NULL::jsonb AS index
FROM _timescaledb_functions.time_series, _timescaledb_functions.chunk_ranges(oid) WHERE is_compressed;

CREATE VIEW timescaledb_information.hypertable_columnstore_settings AS TABLE timescaledb_information.hypertable_compression_settings;
CREATE VIEW timescaledb_information.chunk_columnstore_settings AS TABLE timescaledb_information.chunk_compression_settings;

-- Importing from TimescaleDB

CREATE FUNCTION _timescaledb_functions.import_state(aggregate regclass, invalid jsonb, source_chunks jsonb) RETURNS void
  AS 'MODULE_PATHNAME', 'ts_import_state' LANGUAGE C STRICT;

-- Returns the text of a chunk's bound, or null for one beyond the range of the type.
CREATE FUNCTION _timescaledb_functions.import_bound(bound bigint, time_type regtype) RETURNS text LANGUAGE sql STABLE STRICT
SET search_path = pg_catalog, pg_temp SET datestyle = iso AS $$
  SELECT CASE
    WHEN $2 IN ('int2'::regtype, 'int4', 'int8') THEN
      CASE WHEN abs($1 + 0.5) < 2::numeric ^ (8 * (SELECT typlen FROM pg_type WHERE oid = $2) - 1) - 1 THEN $1::text END
    WHEN $1 NOT BETWEEN -210866803199999999 AND 9223371331199999999 THEN NULL
    WHEN $2 = 'uuid'::regtype THEN CASE WHEN $1 BETWEEN 1 AND 281474976710655000 THEN rpad(lpad(to_hex(($1 + 999) / 1000), 12, '0'), 32, '0') END
    WHEN $2 = 'date'::regtype THEN (date '1970-01-01' + ceil($1 / 86400000000.0)::int)::text
    ELSE regexp_replace((timestamp '1970-01-01' + ($1 || ' microseconds')::interval)::text, '( BC)?$', CASE WHEN $2 = 'timestamptz'::regtype THEN '+00\1' ELSE '\1' END)
  END $$;

-- Creates an empty chunk with given bounds, and its parts if there is a hash dimension. Returns null if it would overlap another.
CREATE FUNCTION _timescaledb_functions.import_chunk(hypertable regclass, range_start bigint, range_end bigint, created timestamptz) RETURNS regclass
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  h _timescaledb_functions.hypertable;
  root record;
  options text;
  schema name;
  hash_column name := _timescaledb_functions.parameter($1, 'hash_column');
  parts int := coalesce(_timescaledb_functions.parameter($1, 'hash_partitions')::int, 0);
  low text;
  suffix text;
  prefix text;
  chunk text;
  whole text;
BEGIN
  PERFORM _timescaledb_functions.check_hypertable($1);
  SELECT * INTO h FROM _timescaledb_functions.hypertable WHERE oid = $1;
  SELECT relpersistence, relreplident, reloptions INTO root FROM pg_class WHERE oid = $1;
  SELECT string_agg(format(', %I = %L', option_name, option_value), '') INTO options FROM pg_options_to_table(root.reloptions) WHERE option_name !~ '\.';
  schema := coalesce(_timescaledb_functions.parameter($1, 'partition_schema'), h.nspname);
  low := _timescaledb_functions.import_bound(range_start, h.atttypid);
  suffix := '_p' || CASE WHEN low IS NULL THEN 'min' WHEN h.by_integer THEN replace(low, '-', 'm')
    ELSE replace(to_char(timestamp '1970-01-01' + (range_start || ' microseconds')::interval, 'YYYYMMDD_HH24MISS'), '_000000', '') END;
  prefix := h.relname;
  WHILE octet_length(prefix || suffix) > 52 LOOP
    prefix := left(prefix, -1);
  END LOOP;
  -- A table that is attached after it has got its owner takes over the hypertable's grants.
  FOR part IN -1 .. parts - 1 LOOP
    FOR n IN 0 .. 99999 LOOP
      chunk := format('%I.%I', schema, prefix || coalesce('_' || nullif(n, 0), '') || suffix || coalesce('_h' || nullif(part, -1), ''));
      EXIT WHEN to_regclass(chunk) IS NULL;
    END LOOP;
    EXECUTE format('CREATE %s TABLE %s (LIKE %s INCLUDING DEFAULTS INCLUDING CONSTRAINTS INCLUDING GENERATED INCLUDING STORAGE INCLUDING COMPRESSION) %s',
      CASE WHEN root.relpersistence = 'u' AND (part >= 0 OR parts = 0) THEN 'UNLOGGED' END, chunk, $1,
      CASE WHEN part = -1 AND parts > 0 THEN format('PARTITION BY HASH (%I)', hash_column)
        ELSE format('WITH (datapunk.created = %L%s)', (extract(epoch FROM created) * 1000000)::bigint, options) END);
    IF root.relreplident IN ('f', 'i') THEN
      EXECUTE format('ALTER TABLE %s REPLICA IDENTITY FULL', chunk);
    END IF;
    EXECUTE format('ALTER TABLE %s OWNER TO %s', chunk, h.relowner::regrole);
    IF part = -1 THEN
      whole := chunk;
      EXECUTE format('ALTER TABLE %s ATTACH PARTITION %s FOR VALUES FROM (%s) TO (%s)', $1, chunk, coalesce(quote_literal(low), 'MINVALUE'),
        coalesce(quote_literal(_timescaledb_functions.import_bound(range_end, h.atttypid)), 'MAXVALUE'));
    ELSE
      EXECUTE format('ALTER TABLE %s ATTACH PARTITION %s FOR VALUES WITH (MODULUS %s, REMAINDER %s)', whole, chunk, parts, part);
    END IF;
  END LOOP;
  RETURN whole;
EXCEPTION WHEN invalid_object_definition THEN
  RETURN NULL;
END $$;

-- Adds the policy that CREATE TABLE gives a table with integer time. Unlike add_compression_policy, it needs no integer_now function.
CREATE FUNCTION _timescaledb_functions.import_default_policy(hypertable regclass, compress_after bigint, schedule_interval interval,
  initial_start timestamptz = NULL, timezone text = NULL) RETURNS int LANGUAGE sql SET search_path = pg_catalog, pg_temp AS $$
  SELECT _timescaledb_functions.check_hypertable($1);
  INSERT INTO _timescaledb_config.bgw_job (application_name, schedule_interval, proc_schema, proc_name, owner, scheduled, initial_start, relation, config, timezone, is_default)
  SELECT 'Columnstore Policy', $3, '_timescaledb_functions', 'policy_compression', relowner, true, coalesce($4, clock_timestamp() + '5 s'), $1,
    jsonb_build_object('compress_after', $2), $5, true FROM pg_class WHERE oid = $1 RETURNING id $$;

-- Not supported: these raise 0A000

CREATE FUNCTION @extschema@.add_reorder_policy(hypertable regclass, index_name name, if_not_exists bool = false, initial_start timestamptz = NULL, timezone text = NULL)
RETURNS void LANGUAGE sql AS $$ SELECT _timescaledb_functions.refuse(true, 'add_reorder_policy') $$;
CREATE FUNCTION @extschema@.reorder_chunk(chunk regclass, index regclass = NULL, "verbose" bool = false)
RETURNS void LANGUAGE sql AS $$ SELECT _timescaledb_functions.refuse(true, 'reorder_chunk') $$;
CREATE FUNCTION @extschema@.attach_tablespace(tablespace name, hypertable regclass, if_not_attached bool = false)
RETURNS void LANGUAGE sql AS $$ SELECT _timescaledb_functions.refuse(true, 'attach_tablespace') $$;
CREATE FUNCTION @extschema@.enable_chunk_skipping(hypertable regclass, column_name name, if_not_exists bool = false)
RETURNS void LANGUAGE sql AS $$ SELECT _timescaledb_functions.refuse(true, 'enable_chunk_skipping') $$;

DO $$
DECLARE
  target regnamespace := (SELECT extnamespace FROM pg_extension WHERE extname = 'timescaledb');
  signature text;
  columns text;
BEGIN
  FOREACH signature IN ARRAY ARRAY[
    'PROCEDURE merge_chunks(chunk1 regclass, chunk2 regclass, "concurrently" bool = false)',
    'PROCEDURE merge_chunks(chunks regclass[])',
    'PROCEDURE merge_chunks_concurrently(chunks regclass[])',
    'PROCEDURE split_chunk(chunk regclass, split_at anycompatible = NULL::text)',
    'FUNCTION detach_tablespace(tablespace name, hypertable regclass = NULL, if_attached bool = false) RETURNS void',
    'FUNCTION detach_tablespaces(hypertable regclass) RETURNS void',
    'FUNCTION disable_chunk_skipping(hypertable regclass, column_name name, if_not_exists bool = false) RETURNS void',
    'FUNCTION get_telemetry_report() RETURNS void',
    'FUNCTION _timescaledb_functions.cagg_validate_query(query text) RETURNS void',
    'FUNCTION _timescaledb_functions.cagg_watermark(hypertable_id int) RETURNS bigint',
    'FUNCTION _timescaledb_functions.chunk_status(regclass) RETURNS int',
    'FUNCTION _timescaledb_functions.chunk_status_text(chunk regclass) RETURNS text[]',
    'FUNCTION _timescaledb_functions.create_chunk(hypertable regclass, slices jsonb, schema_name name = NULL, table_name name = NULL, chunk_table regclass = NULL) RETURNS void',
    'FUNCTION _timescaledb_functions.freeze_chunk(chunk regclass) RETURNS bool',
    'FUNCTION _timescaledb_functions.unfreeze_chunk(chunk regclass) RETURNS bool',
    'FUNCTION _timescaledb_functions.get_orderby_defaults(relation regclass, segment_by_cols text[]) RETURNS jsonb',
    'FUNCTION _timescaledb_functions.get_segmentby_defaults(relation regclass) RETURNS jsonb',
    'FUNCTION _timescaledb_functions.rebuild_sparse_index(chunk regclass, force bool = false) RETURNS void',
    'FUNCTION _timescaledb_functions.start_background_workers() RETURNS bool',
    'FUNCTION _timescaledb_functions.stop_background_workers() RETURNS bool']
  LOOP
    BEGIN
      EXECUTE format('CREATE %s %s%s LANGUAGE plpgsql AS %L', split_part(signature, ' ', 1), CASE WHEN signature !~ '\.' THEN target || '.' END,
        substring(signature FROM ' (.*)'), format('BEGIN PERFORM _timescaledb_functions.refuse(true, %L); END', substring(signature FROM '(\w+)\(')));
    EXCEPTION WHEN duplicate_function THEN -- a user's routine stays
    END;
  END LOOP;
  SELECT string_agg(format('NULL::%s AS %I', type, name), ', ') INTO columns FROM (
    SELECT 'regclass', unnest('{chunk,compressed_chunk}'::text[]) UNION ALL SELECT 'int', unnest('{chunk_id,hypertable_id}'::text[]) UNION ALL SELECT 'name', 'hypertable'
    UNION ALL SELECT 'bigint', unnest('{compressed_batch_count,compressed_block_count,n_selects,n_inserts,n_updates,n_deletes}'::text[])
    UNION ALL SELECT 'float8', format('compressed_%s_%s', a, b) FROM unnest('{batch_rows,batch_bytes,block_bytes}'::text[]) a, unnest('{min,max,avg,stddev}'::text[]) b
    UNION ALL SELECT 'bigint', a || b FROM unnest('{total_,last_op_}'::text[]) a, unnest('{batches_deleted,batches_decompressed,tuples_decompressed,batches_scanned,
      batches_checked_by_bloom,batches_pruned_by_bloom,batches_without_bloom,batches_bloom_false_positives,batches_filtered_compressed,batches_filtered_decompressed}'::text[]) b
    UNION ALL SELECT 'timestamptz', unnest('{first_update,last_update}'::text[])) c (type, name);
  EXECUTE format('CREATE VIEW timescaledb_information.stat_chunk_activity AS SELECT %s FROM _timescaledb_functions.refuse(true, %L) OFFSET 0', columns, 'stat_chunk_activity');
END $$;

-- Functions of earlier releases. Users' views and SQL-standard bodies may be bound to them, so their dumps call them by these names.

CREATE FUNCTION _timescaledb_functions.add_dimension(hypertable regclass, dimension _timescaledb_functions.dimension_info, if_not_exists bool = false) RETURNS void
LANGUAGE sql AS $$ SELECT @extschema@.add_dimension($1, $2, $3) $$;
CREATE FUNCTION _timescaledb_functions.add_dimension(hypertable regclass, column_name name, number_partitions int = NULL, chunk_time_interval anyelement = NULL::bigint,
  partitioning_func regproc = NULL, if_not_exists bool = false) RETURNS void LANGUAGE sql AS $$ SELECT @extschema@.add_dimension($1, $2, $3, $4, $5, $6) $$;
CREATE FUNCTION _timescaledb_functions.compress_chunk(uncompressed_chunk regclass, if_not_compressed bool = true) RETURNS regclass
LANGUAGE sql AS $$ SELECT @extschema@.compress_chunk($1, $2) $$;
CREATE FUNCTION _timescaledb_functions.add_retention_policy(relation regclass, drop_after interval, if_not_exists bool = false, schedule_interval interval = NULL,
  initial_start timestamptz = NULL, timezone text = NULL) RETURNS int LANGUAGE sql AS $$ SELECT @extschema@.add_retention_policy($1, $2, $3, $4, $5, $6) $$;
CREATE FUNCTION _timescaledb_functions.add_compression_policy(hypertable regclass, compress_after interval, if_not_exists bool = false, schedule_interval interval = NULL,
  initial_start timestamptz = NULL, timezone text = NULL) RETURNS int LANGUAGE sql AS $$ SELECT @extschema@.add_compression_policy($1, $2, $3, $4, $5, $6) $$;
CREATE FUNCTION _timescaledb_functions.add_continuous_aggregate_policy(continuous_aggregate regclass, start_offset anycompatible, end_offset anycompatible,
  schedule_interval interval, if_not_exists bool = false, initial_start timestamptz = NULL, timezone text = NULL) RETURNS int
LANGUAGE sql AS $$ SELECT @extschema@.add_continuous_aggregate_policy($1, $2, $3, $4, $5, $6, $7) $$;
CREATE FUNCTION _timescaledb_functions.remove_continuous_aggregate_policy(continuous_aggregate regclass, if_exists bool = false) RETURNS void
LANGUAGE sql AS $$ SELECT @extschema@.remove_continuous_aggregate_policy($1, $2) $$;
CREATE FUNCTION _timescaledb_functions.alter_job(job_id int, schedule_interval interval = NULL, max_runtime interval = NULL, max_retries int = NULL, retry_period interval = NULL,
  scheduled bool = NULL, config jsonb = NULL, next_start timestamptz = NULL, if_exists bool = false, initial_start timestamptz = NULL, job_name text = NULL)
RETURNS TABLE (job_id int, schedule_interval interval, max_runtime interval, max_retries int, scheduled bool, config jsonb) LANGUAGE sql AS $$
  SELECT j.job_id, j.schedule_interval, j.max_runtime, j.max_retries, j.scheduled, j.config
  FROM @extschema@.alter_job($1, $2, $3, $4, $5, $6, $7, $8, $9, initial_start => $10, job_name => $11) j $$;
CREATE FUNCTION _timescaledb_functions.compress_old_chunks(job_id int, config jsonb) RETURNS bigint LANGUAGE sql AS $$
  SELECT count(@extschema@.compress_chunk(chunk::regclass)) FROM _timescaledb_functions.chunk_ranges((_timescaledb_functions.job($1)).relation)
  WHERE NOT is_compressed AND chunk::regclass IN (SELECT unnest(_timescaledb_functions.policy_chunks($1, $2))) $$;
CREATE FUNCTION _timescaledb_functions.refresh_in_one_batch(job_id int, config jsonb) RETURNS void LANGUAGE plpgsql SET timescaledb_job.may_commit = off AS $$
BEGIN
  CALL _timescaledb_functions.policy_refresh_continuous_aggregate(job_id, config);
END $$;
CREATE FUNCTION _timescaledb_functions.add_retention_policy(relation regclass, drop_after anycompatible = NULL::text, if_not_exists bool = false,
  schedule_interval interval = NULL, initial_start timestamptz = NULL, timezone text = NULL, drop_created_before interval = NULL) RETURNS int
LANGUAGE sql AS $$ SELECT @extschema@.add_retention_policy($1, $2, $3, $4, $5, $6, $7) $$;
CREATE FUNCTION _timescaledb_functions.add_compression_policy(hypertable regclass, compress_after anycompatible = NULL::text, if_not_exists bool = false,
  schedule_interval interval = NULL, initial_start timestamptz = NULL, timezone text = NULL, compress_created_before interval = NULL) RETURNS int
LANGUAGE sql AS $$ SELECT @extschema@.add_compression_policy($1, $2, $3, $4, $5, $6, $7) $$;
CREATE FUNCTION _timescaledb_functions.create_hypertable(regclass, name, text, bool, bool, bool, name, int) RETURNS bool AS 'MODULE_PATHNAME', 'ts_create_hypertable' LANGUAGE C;
CREATE FUNCTION _timescaledb_functions.run_refresh_policy(oid, text, text) RETURNS void AS 'MODULE_PATHNAME', 'ts_run_refresh_policy' LANGUAGE C;
CREATE FUNCTION _timescaledb_functions.has_new_defaults() RETURNS bool AS 'MODULE_PATHNAME', 'ts_has_new_defaults' LANGUAGE C STABLE;

-- END DEFINITIONS

CREATE AGGREGATE @extschema@.first(anyelement, "any") (SFUNC = _timescaledb_functions.first_sfunc, STYPE = internal,
  FINALFUNC = _timescaledb_functions.bookend_final, FINALFUNC_EXTRA, PARALLEL = SAFE);
CREATE AGGREGATE @extschema@.last(anyelement, "any") (SFUNC = _timescaledb_functions.last_sfunc, STYPE = internal,
  FINALFUNC = _timescaledb_functions.bookend_final, FINALFUNC_EXTRA, PARALLEL = SAFE);
CREATE AGGREGATE @extschema@.histogram(float8, float8, float8, int) (SFUNC = _timescaledb_functions.histogram_sfunc, STYPE = internal,
  FINALFUNC = _timescaledb_functions.histogram_final, PARALLEL = SAFE);

CREATE TRIGGER reload AFTER INSERT OR UPDATE OR DELETE ON _timescaledb_config.bgw_job FOR EACH ROW EXECUTE FUNCTION _timescaledb_functions.reload_jobs();
CREATE TRIGGER restore BEFORE INSERT ON _timescaledb_config.dumped_buckets FOR EACH ROW EXECUTE FUNCTION _timescaledb_functions.divert_buckets();
ALTER TABLE _timescaledb_config.dumped_buckets ENABLE ALWAYS TRIGGER restore;

GRANT SELECT ON ALL TABLES IN SCHEMA timescaledb_information, _timescaledb_functions TO PUBLIC;
GRANT SELECT ON timescaledb_experimental.policies TO PUBLIC;
REVOKE ALL ON FUNCTION _timescaledb_functions.buckets_edited, _timescaledb_functions.follow FROM PUBLIC;
