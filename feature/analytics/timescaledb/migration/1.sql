-- Windowed aggregates, compression, integer time and the hash dimension.
SELECT pg_catalog.set_config('search_path', 'pg_catalog, pg_temp', true);

CREATE FUNCTION _timescaledb_functions.parameter(relation oid, parameter text) RETURNS text LANGUAGE sql STABLE STRICT AS $$
  SELECT nullif(option_value, '') FROM pg_catalog.pg_class, pg_catalog.pg_options_to_table(reloptions) WHERE oid = $1 AND option_name = 'datapunk.' || $2 $$;

CREATE FUNCTION _timescaledb_functions.check_hypertable(relation regclass) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  PERFORM FROM _timescaledb_functions.hypertable WHERE oid = relation;
  IF NOT FOUND THEN RAISE 'table "%" is not a hypertable', relation USING ERRCODE = 'TS001'; END IF;
END $$;

-- These get other signatures. Users' views and routines may depend on the old ones, which therefore only leave the search path.
ALTER FUNCTION @extschema@.add_dimension(regclass, _timescaledb_functions.dimension_info, bool) SET SCHEMA _timescaledb_functions;
ALTER FUNCTION @extschema@.add_dimension(regclass, name, int, anyelement, regproc, bool) SET SCHEMA _timescaledb_functions;
ALTER FUNCTION @extschema@.compress_chunk(regclass, bool) SET SCHEMA _timescaledb_functions;
ALTER PROCEDURE @extschema@.convert_to_columnstore(regclass, bool) SET SCHEMA _timescaledb_functions;
ALTER FUNCTION @extschema@.add_retention_policy(regclass, interval, bool, interval, timestamptz, text) SET SCHEMA _timescaledb_functions;
ALTER FUNCTION @extschema@.add_compression_policy(regclass, interval, bool, interval, timestamptz, text) SET SCHEMA _timescaledb_functions;
ALTER PROCEDURE @extschema@.add_columnstore_policy(regclass, interval, bool, interval, timestamptz, text) SET SCHEMA _timescaledb_functions;
ALTER FUNCTION @extschema@.add_continuous_aggregate_policy(regclass, anycompatible, anycompatible, interval, bool, timestamptz, text) SET SCHEMA _timescaledb_functions;
ALTER FUNCTION _timescaledb_functions.policy_compression(int, jsonb) RENAME TO compress_old_chunks;

-- Dimensions

ALTER TYPE _timescaledb_functions.dimension_info ADD ATTRIBUTE partitions int;

CREATE OR REPLACE FUNCTION @extschema@.by_range(column_name name, partition_interval anyelement = NULL::bigint, partition_func regproc = NULL)
RETURNS _timescaledb_functions.dimension_info LANGUAGE sql AS $$
  SELECT _timescaledb_functions.refuse($3 IS NOT NULL, 'partition_func');
  SELECT $1, $2::text, NULL::int $$;

CREATE OR REPLACE FUNCTION @extschema@.by_hash(column_name name, number_partitions int, partition_func regproc = NULL)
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

CREATE FUNCTION @extschema@.set_number_partitions(hypertable regclass, number_partitions int, dimension_name name = NULL) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  present name := _timescaledb_functions.parameter(hypertable, 'hash_column');
BEGIN
  IF present IS NULL OR present <> dimension_name THEN RAISE 'hypertable "%" has no such hash dimension', hypertable USING ERRCODE = 'undefined_object'; END IF;
  EXECUTE format('ALTER TABLE %s SET (datapunk.hash_partitions = %s)', hypertable, coalesce(number_partitions, 0));
END $$;

CREATE FUNCTION _timescaledb_functions.create_hypertable(regclass, name, text, bool, bool, bool, name, int) RETURNS bool
  AS 'MODULE_PATHNAME', 'ts_create_hypertable' LANGUAGE C;

CREATE OR REPLACE FUNCTION @extschema@.create_hypertable(relation regclass, dimension _timescaledb_functions.dimension_info, create_default_indexes bool = true,
  if_not_exists bool = false, migrate_data bool = false) RETURNS TABLE (hypertable_id int, created bool) LANGUAGE sql AS $$
  SELECT _timescaledb_functions.refuse(($2).partitions IS NOT NULL, 'a hash as the first dimension');
  SELECT $1::oid::int, _timescaledb_functions.create_hypertable($1, ($2).column_name, ($2).width, $3, $4, $5) $$;

CREATE OR REPLACE FUNCTION @extschema@.create_hypertable(relation regclass, time_column_name name, partitioning_column name = NULL, number_partitions int = NULL,
  associated_schema_name name = NULL, associated_table_prefix name = NULL, chunk_time_interval anyelement = NULL::bigint,
  create_default_indexes bool = true, if_not_exists bool = false, partitioning_func regproc = NULL, migrate_data bool = false,
  time_partitioning_func regproc = NULL)
RETURNS TABLE (hypertable_id int, schema_name name, table_name name, created bool) LANGUAGE plpgsql AS $$
BEGIN
  PERFORM _timescaledb_functions.refuse(partitioning_func IS NOT NULL, 'partitioning_func'),
    _timescaledb_functions.refuse(associated_schema_name IS NOT NULL, 'associated_schema_name'),
    _timescaledb_functions.refuse(associated_table_prefix IS NOT NULL, 'associated_table_prefix'),
    _timescaledb_functions.refuse(time_partitioning_func IS NOT NULL, 'time_partitioning_func');
  IF num_nonnulls(partitioning_column, number_partitions) = 1 THEN
    RAISE 'partitioning_column and number_partitions must be given together' USING ERRCODE = 'invalid_parameter_value';
  END IF;
  created := _timescaledb_functions.create_hypertable(relation, time_column_name, chunk_time_interval::text, create_default_indexes, if_not_exists, migrate_data,
    partitioning_column, number_partitions);
  RETURN QUERY SELECT oid::int, nspname, relname, created FROM _timescaledb_functions.hypertable WHERE oid = relation;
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

CREATE FUNCTION @extschema@.to_uuidv7_boundary(ts timestamptz) RETURNS uuid LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE
  RETURN (lpad(to_hex(floor(extract(epoch FROM ts AT TIME ZONE 'UTC') * 1000)::bigint), 12, '0') || '70008000000000000000')::uuid;
CREATE FUNCTION @extschema@.to_uuidv7(ts timestamptz) RETURNS uuid LANGUAGE sql STRICT PARALLEL SAFE
  RETURN (left(@extschema@.to_uuidv7_boundary(ts)::text, 15) || right(gen_random_uuid()::text, 21))::uuid;

-- Continuous aggregates

CREATE OR REPLACE VIEW _timescaledb_functions.continuous_aggregate AS
SELECT c.oid, nspname, relname, relowner, NOT reloptions && '{datapunk.incremental=on,datapunk.incremental=true,datapunk.real_time=on,datapunk.real_time=true}' AS materialized_only
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
WHERE relkind = 'm' AND (reloptions && '{datapunk.keep_dropped=on,datapunk.keep_dropped=true}' OR reloptions::text LIKE '%datapunk.bucket\_column=%');

CREATE FUNCTION _timescaledb_functions.watermark(oid, "any", anyelement) RETURNS anyelement AS 'MODULE_PATHNAME', 'ts_watermark' LANGUAGE C STABLE PARALLEL RESTRICTED;
CREATE FUNCTION _timescaledb_functions.refresh_view(oid, bool, bool) RETURNS void AS 'MODULE_PATHNAME', 'ts_refresh_view' LANGUAGE C STRICT;
CREATE FUNCTION _timescaledb_functions.begin_refresh_policy(oid, text, text) RETURNS void AS 'MODULE_PATHNAME', 'ts_begin_refresh_policy' LANGUAGE C;
CREATE FUNCTION _timescaledb_functions.run_refresh_policy(oid, text, text) RETURNS void AS 'MODULE_PATHNAME', 'ts_run_refresh_policy' LANGUAGE C;

-- See aggregate_dump.go.
CREATE TABLE _timescaledb_config.dumped_buckets (view text CONSTRAINT stored_by_trigger CHECK (false), state text, buckets text);
CREATE TABLE _timescaledb_config.restored_buckets (view text COLLATE "C", id bigint GENERATED ALWAYS AS IDENTITY, state text, buckets text, restorer oid NOT NULL,
  added timestamptz NOT NULL DEFAULT now(), PRIMARY KEY (view, id));
CREATE FUNCTION _timescaledb_functions.divert_buckets() RETURNS trigger AS 'MODULE_PATHNAME', 'ts_divert_buckets' LANGUAGE C;
CREATE TRIGGER restore BEFORE INSERT ON _timescaledb_config.dumped_buckets FOR EACH ROW EXECUTE FUNCTION _timescaledb_functions.divert_buckets();
ALTER TABLE _timescaledb_config.dumped_buckets ENABLE ALWAYS TRIGGER restore;
GRANT SELECT, INSERT ON _timescaledb_config.dumped_buckets TO PUBLIC;

CREATE FUNCTION _timescaledb_functions.dump_state(oid) RETURNS text AS 'MODULE_PATHNAME', 'ts_dump_state' LANGUAGE C STRICT;
CREATE FUNCTION _timescaledb_functions.dump_buckets() RETURNS TABLE (view text, state text, buckets text) LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  a record;
BEGIN
  FOR a IN SELECT c.oid, relnamespace FROM pg_class c WHERE relkind = 'm' AND relispopulated AND _timescaledb_functions.parameter(oid, 'bucket_column') IS NOT NULL
    AND lower(coalesce(_timescaledb_functions.parameter(oid, 'incremental'), 'off')) IN ('off', 'false', 'no', '0') ORDER BY oid::regclass::text
  LOOP
    IF NOT (has_schema_privilege(a.relnamespace, 'USAGE') AND has_table_privilege(a.oid, 'SELECT')) THEN
      RAISE WARNING 'permission denied for continuous aggregate %: its buckets are not dumped', a.oid::regclass;
      CONTINUE;
    END IF;
    RETURN QUERY SELECT a.oid::regclass::text, _timescaledb_functions.dump_state(a.oid), NULL::text;
    RETURN QUERY EXECUTE format('SELECT %L::text, NULL::text, (''{'' || string_agg(''"'' || replace(replace(r, E''\\'', E''\\\\''), ''"'', E''\\"'') || ''"'', '','') || ''}'')
      FROM (SELECT ROW(v.*)::text AS r, row_number() OVER () / 500 AS batch FROM ONLY %1$s v) rows GROUP BY batch', a.oid::regclass);
  END LOOP;
END $$;
SELECT pg_catalog.pg_extension_config_dump('_timescaledb_config.dumped_buckets'::regclass, 'UNION ALL SELECT * FROM _timescaledb_functions.dump_buckets()'::text);

-- Compression

CREATE FUNCTION _timescaledb_functions.set_compressed(chunk regclass, wanted bool, report text, recompress bool) RETURNS regclass
  AS 'MODULE_PATHNAME', 'ts_set_compressed' LANGUAGE C STRICT;
CREATE FUNCTION _timescaledb_functions.layout_columns(oid)
RETURNS TABLE (attname name, segmentby_column_index smallint, orderby_column_index smallint, orderby_asc bool, orderby_nullsfirst bool)
  AS 'MODULE_PATHNAME', 'ts_layout_columns' LANGUAGE C STABLE STRICT;

CREATE OR REPLACE FUNCTION _timescaledb_functions.set_columnar(chunk regclass, wanted bool, lenient bool) RETURNS regclass
LANGUAGE sql STRICT AS $$ SELECT _timescaledb_functions.set_compressed($1, $2, CASE WHEN $3 THEN 'notice' ELSE 'error' END, false) $$;
CREATE FUNCTION @extschema@.compress_chunk(uncompressed_chunk regclass, if_not_compressed bool = true, recompress bool = false) RETURNS regclass
LANGUAGE sql AS $$ SELECT _timescaledb_functions.set_compressed($1, true, CASE WHEN $2 THEN 'notice' ELSE 'error' END, $3) $$;
CREATE OR REPLACE FUNCTION @extschema@.decompress_chunk(uncompressed_chunk regclass, if_compressed bool = true) RETURNS regclass
LANGUAGE sql AS $$ SELECT _timescaledb_functions.set_compressed($1, false, CASE WHEN $2 THEN 'notice' ELSE 'error' END, false) $$;
CREATE PROCEDURE @extschema@.convert_to_columnstore(chunk regclass, if_not_columnstore bool = true, recompress bool = false)
LANGUAGE sql AS $$ SELECT @extschema@.compress_chunk($1, $2, $3) $$;
CREATE OR REPLACE PROCEDURE @extschema@.convert_to_rowstore(chunk regclass, if_columnstore bool = true) LANGUAGE sql AS $$ SELECT @extschema@.decompress_chunk($1, $2) $$;
CREATE PROCEDURE @extschema@.recompress_chunk(chunk regclass, if_not_compressed bool = true) LANGUAGE sql AS $$ SELECT @extschema@.compress_chunk($1, $2) $$;

CREATE FUNCTION @extschema@.chunk_compression_stats(hypertable regclass)
RETURNS TABLE (chunk_schema name, chunk_name name, compression_status text,
  before_compression_table_bytes bigint, before_compression_index_bytes bigint, before_compression_toast_bytes bigint, before_compression_total_bytes bigint,
  after_compression_table_bytes bigint, after_compression_index_bytes bigint, after_compression_toast_bytes bigint, after_compression_total_bytes bigint, node_name name)
LANGUAGE sql STRICT AS $$
  SELECT nspname, relname, CASE WHEN is_compressed THEN 'Compressed' ELSE 'Uncompressed' END,
    table_bytes_before, index_bytes_before, 0 * table_bytes_before, table_bytes_before + index_bytes_before,
    table_bytes, index_bytes, 0 * table_bytes, table_bytes + index_bytes, NULL::name
  FROM _timescaledb_functions.chunk_ranges($1) JOIN pg_catalog.pg_class c ON c.oid = chunk JOIN pg_catalog.pg_namespace n ON n.oid = relnamespace
    LEFT JOIN LATERAL pg_datapunk.compression(chunk) ON is_compressed $$;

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

CREATE OR REPLACE FUNCTION @extschema@.hypertable_detailed_size(hypertable regclass)
RETURNS TABLE (table_bytes bigint, index_bytes bigint, toast_bytes bigint, total_bytes bigint, node_name name) LANGUAGE sql STRICT AS $$
  SELECT sum(pg_table_size(relid))::bigint, sum(pg_indexes_size(relid))::bigint, 0::bigint, sum(pg_total_relation_size(relid))::bigint, NULL::name
  FROM (SELECT relid FROM pg_partition_tree($1) UNION ALL SELECT oid FROM _timescaledb_functions.continuous_aggregate WHERE oid = $1) r HAVING count(*) > 0 $$;
CREATE OR REPLACE FUNCTION @extschema@.hypertable_size(hypertable regclass) RETURNS bigint LANGUAGE sql STRICT AS $$
  SELECT total_bytes FROM @extschema@.hypertable_detailed_size($1) $$;

-- Policies

CREATE FUNCTION _timescaledb_functions.cutoff(relation regclass, age text) RETURNS text AS 'MODULE_PATHNAME', 'ts_cutoff' LANGUAGE C STRICT;

CREATE OR REPLACE FUNCTION _timescaledb_functions.policy_retention(job_id int, config jsonb) RETURNS bigint LANGUAGE sql SET lock_timeout = '5s' AS $$
  SELECT count(*) FROM _timescaledb_functions.job($1) j, @extschema@.drop_chunks(j.relation, _timescaledb_functions.cutoff(j.relation, $2->>'drop_after')) $$;

-- In the background it commits after each chunk, since readers wait for a compressed chunk until then.
CREATE PROCEDURE _timescaledb_functions.policy_compression(job_id int, config jsonb) LANGUAGE plpgsql AS $$
DECLARE
  target regclass := (_timescaledb_functions.job(job_id)).relation;
  cutoff text := _timescaledb_functions.cutoff(target, config->>'compress_after');
  chunk regclass;
BEGIN
  IF cutoff IS NULL THEN RAISE 'the policy has no compress_after' USING ERRCODE = 'null_value_not_allowed'; END IF;
  FOREACH chunk IN ARRAY ARRAY(SELECT @extschema@.show_chunks(target, cutoff)) LOOP
    IF pg_catalog.current_setting('timescaledb_job.may_commit', true) = 'on' THEN COMMIT; END IF;
    PERFORM _timescaledb_functions.set_compressed(chunk, true, 'nothing', false) FROM pg_catalog.pg_class WHERE oid = chunk;
  END LOOP;
END $$;

CREATE OR REPLACE FUNCTION _timescaledb_functions.policy_refresh_continuous_aggregate(job_id int, config jsonb) RETURNS void LANGUAGE sql AS $$
  SELECT _timescaledb_functions.run_refresh_policy((_timescaledb_functions.job($1)).relation, $2->>'start_offset', $2->>'end_offset') $$;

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
  PERFORM _timescaledb_functions.refuse(upper(zone) <> 'UTC', 'a schedule in a time zone other than UTC');
  IF NOT pg_has_role(role, 'USAGE') THEN RAISE 'must be owner of "%"', target USING ERRCODE = 'insufficient_privilege'; END IF;
  IF NOT (SELECT rolcanlogin FROM pg_roles WHERE oid = role) THEN
    RAISE 'the owner of "%" needs LOGIN to run jobs', target USING ERRCODE = 'insufficient_privilege';
  END IF;
  IF kind = 'refresh_continuous_aggregate' THEN
    PERFORM _timescaledb_functions.begin_refresh_policy(target, settings->>'start_offset', settings->>'end_offset');
  ELSIF _timescaledb_functions.cutoff(target, coalesce(settings->>'drop_after', settings->>'compress_after')) IS NULL THEN
    RAISE 'the age of a % policy cannot be NULL', kind USING ERRCODE = 'null_value_not_allowed';
  ELSIF kind = 'compression' AND _timescaledb_functions.parameter(target, 'compressible') = 'off' THEN
    RAISE 'compression not enabled on "%"', target USING ERRCODE = 'object_not_in_prerequisite_state';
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

-- An age is an integer or an interval. A literal without a type arrives as text.
CREATE FUNCTION _timescaledb_functions.age(age anycompatible) RETURNS jsonb LANGUAGE sql STABLE AS $$
  SELECT CASE WHEN $1::text ~ '^-?\d+$' AND pg_typeof($1) <> 'interval'::regtype THEN to_jsonb($1::text::bigint) ELSE to_jsonb($1::text::interval) END $$;

CREATE FUNCTION @extschema@.add_retention_policy(relation regclass, drop_after anycompatible = NULL::text, if_not_exists bool = false, schedule_interval interval = NULL,
  initial_start timestamptz = NULL, timezone text = NULL, drop_created_before interval = NULL) RETURNS int LANGUAGE sql AS $$
  SELECT _timescaledb_functions.refuse($7 IS NOT NULL, 'drop_created_before');
  SELECT _timescaledb_functions.add_policy('retention', $1, jsonb_build_object('drop_after', _timescaledb_functions.age($2)), $3, coalesce($4, '1 day'), $5, $6) $$;
CREATE FUNCTION @extschema@.add_compression_policy(hypertable regclass, compress_after anycompatible = NULL::text, if_not_exists bool = false, schedule_interval interval = NULL,
  initial_start timestamptz = NULL, timezone text = NULL, compress_created_before interval = NULL) RETURNS int LANGUAGE sql AS $$
  SELECT _timescaledb_functions.refuse($7 IS NOT NULL, 'compress_created_before');
  SELECT _timescaledb_functions.add_policy('compression', $1, jsonb_build_object('compress_after', _timescaledb_functions.age($2)), $3, coalesce($4, '12 hours'), $5, $6) $$;
CREATE PROCEDURE @extschema@.add_columnstore_policy(hypertable regclass, after anycompatible = NULL::text, if_not_exists bool = false, schedule_interval interval = NULL,
  initial_start timestamptz = NULL, timezone text = NULL, created_before interval = NULL) LANGUAGE sql AS $$
  SELECT _timescaledb_functions.refuse($7 IS NOT NULL, 'created_before');
  SELECT @extschema@.add_compression_policy($1, $2, $3, $4, $5, $6) $$;
CREATE FUNCTION @extschema@.add_continuous_aggregate_policy(continuous_aggregate regclass, start_offset anycompatible, end_offset anycompatible, schedule_interval interval,
  if_not_exists bool = false, initial_start timestamptz = NULL, timezone text = NULL, include_tiered_data bool = NULL, buckets_per_batch int = NULL,
  max_batches_per_execution int = NULL, refresh_newest_first bool = NULL) RETURNS int LANGUAGE sql AS $$
  SELECT _timescaledb_functions.refuse(NOT $8, 'include_tiered_data => false'), _timescaledb_functions.refuse($9 <> 0, 'buckets_per_batch'),
    _timescaledb_functions.refuse($10 <> 0, 'max_batches_per_execution'), _timescaledb_functions.refuse($11 IS NOT NULL, 'refresh_newest_first');
  SELECT _timescaledb_functions.add_policy('refresh_continuous_aggregate', $1,
    jsonb_build_object('start_offset', _timescaledb_functions.age($2), 'end_offset', _timescaledb_functions.age($3)), $5, $4, $6, $7) $$;

-- The new signatures take over the privileges of the old ones. They are not members of the extension until this script ends.
DO $$
DECLARE
  r record;
  g record;
BEGIN
  FOR r IN SELECT successor.oid::regprocedure AS routine, moved.oid::regprocedure AS old, moved.proacl, moved.proowner
    FROM pg_extension e, pg_proc moved, pg_proc successor
    WHERE extname = 'timescaledb' AND moved.pronamespace = '_timescaledb_functions'::regnamespace AND moved.proacl IS NOT NULL
      AND successor.pronamespace = extnamespace AND successor.proname = moved.proname
      AND (moved.proname <> 'add_dimension' OR successor.proargtypes = moved.proargtypes)
      AND successor.oid > '_timescaledb_functions.check_hypertable(regclass)'::regprocedure::oid AND successor.proowner = quote_ident(CURRENT_USER)::regrole::oid
  LOOP
    EXECUTE format('REVOKE ALL ON ROUTINE %s FROM PUBLIC', r.routine);
    FOR g IN SELECT * FROM aclexplode(r.proacl) LOOP
      EXECUTE format('GRANT EXECUTE ON ROUTINE %s TO %s%s', r.routine, CASE g.grantee WHEN 0 THEN 'PUBLIC' ELSE g.grantee::regrole::text END,
        CASE WHEN g.is_grantable THEN ' WITH GRANT OPTION' END);
      -- An internal routine keeps only the grants that dependent objects need.
      IF g.grantee NOT IN (0, r.proowner) AND has_function_privilege('public', r.old::oid, 'EXECUTE') THEN
        EXECUTE format('REVOKE ALL ON ROUTINE %s FROM %s CASCADE', r.old, g.grantee::regrole);
      END IF;
    END LOOP;
  END LOOP;
END $$;

-- These say that they are missing.

CREATE FUNCTION @extschema@.add_reorder_policy(hypertable regclass, index_name name, if_not_exists bool = false, initial_start timestamptz = NULL, timezone text = NULL)
RETURNS void LANGUAGE sql AS $$ SELECT _timescaledb_functions.refuse(true, 'add_reorder_policy') $$;
CREATE FUNCTION @extschema@.reorder_chunk(chunk regclass, index regclass = NULL, "verbose" bool = false)
RETURNS void LANGUAGE sql AS $$ SELECT _timescaledb_functions.refuse(true, 'reorder_chunk') $$;
CREATE FUNCTION @extschema@.move_chunk(chunk regclass, destination_tablespace name, index_destination_tablespace name = NULL, reorder_index regclass = NULL, "verbose" bool = false)
RETURNS void LANGUAGE sql AS $$ SELECT _timescaledb_functions.refuse(true, 'move_chunk') $$;
CREATE FUNCTION @extschema@.attach_tablespace(tablespace name, hypertable regclass, if_not_attached bool = false)
RETURNS void LANGUAGE sql AS $$ SELECT _timescaledb_functions.refuse(true, 'attach_tablespace') $$;
CREATE FUNCTION @extschema@.enable_chunk_skipping(hypertable regclass, column_name name, if_not_exists bool = false)
RETURNS void LANGUAGE sql AS $$ SELECT _timescaledb_functions.refuse(true, 'enable_chunk_skipping') $$;

-- Information views

CREATE FUNCTION _timescaledb_functions.compression_enabled(oid) RETURNS bool LANGUAGE sql STABLE STRICT AS $$
  SELECT coalesce(_timescaledb_functions.parameter($1, 'compressible') IN ('on', 'true'), EXISTS (SELECT FROM _timescaledb_functions.chunk_ranges($1) WHERE is_compressed)) $$;

CREATE OR REPLACE VIEW timescaledb_information.hypertables AS
SELECT nspname AS hypertable_schema, relname AS hypertable_name, pg_get_userbyid(relowner) AS owner,
  (1 + num_nonnulls(_timescaledb_functions.parameter(h.oid, 'hash_column')))::smallint AS num_dimensions,
  (SELECT count(*) FROM _timescaledb_functions.chunk_ranges(h.oid)) AS num_chunks, _timescaledb_functions.compression_enabled(h.oid) AS compression_enabled,
  (SELECT array_agg(spcname) FROM pg_class c JOIN pg_tablespace t ON t.oid = reltablespace WHERE c.oid = h.oid) AS tablespaces,
  attname AS primary_dimension, atttypid::regtype AS primary_dimension_type
FROM _timescaledb_functions.hypertable h;

CREATE OR REPLACE VIEW timescaledb_information.dimensions AS
SELECT nspname AS hypertable_schema, relname AS hypertable_name, 1::bigint AS dimension_number, attname AS column_name, atttypid::regtype AS column_type,
  'Time' AS dimension_type, CASE WHEN NOT by_integer THEN width::interval END AS time_interval, CASE WHEN by_integer THEN width::bigint END AS integer_interval,
  (parse_ident(_timescaledb_functions.parameter(oid, 'integer_now')))[2]::name COLLATE "C" AS integer_now_func, NULL::smallint AS num_partitions
FROM _timescaledb_functions.hypertable
UNION ALL
SELECT nspname, relname, 2, a.attname, a.atttypid::regtype, 'Space', NULL, NULL, NULL, _timescaledb_functions.parameter(h.oid, 'hash_partitions')::smallint
FROM _timescaledb_functions.hypertable h JOIN pg_attribute a ON attrelid = h.oid AND a.attname = _timescaledb_functions.parameter(h.oid, 'hash_column');

CREATE VIEW _timescaledb_functions.time_series AS
SELECT oid, nspname, relname FROM _timescaledb_functions.hypertable UNION ALL SELECT oid, nspname, relname FROM _timescaledb_functions.continuous_aggregate;

CREATE OR REPLACE VIEW timescaledb_information.continuous_aggregates AS
SELECT h.nspname AS hypertable_schema, h.relname AS hypertable_name, v.nspname AS view_schema, v.relname AS view_name,
  pg_get_userbyid(v.relowner) AS view_owner, materialized_only, _timescaledb_functions.compression_enabled(v.oid) AS compression_enabled,
  v.nspname AS materialization_hypertable_schema, v.relname AS materialization_hypertable_name, pg_get_viewdef(v.oid) AS view_definition, true AS finalized
FROM _timescaledb_functions.continuous_aggregate v LEFT JOIN LATERAL (
  SELECT h.* FROM pg_rewrite r JOIN pg_depend ON objid = r.oid JOIN _timescaledb_functions.time_series h ON h.oid = refobjid
  WHERE ev_class = v.oid AND h.oid <> v.oid ORDER BY h.oid LIMIT 1) h ON true;

CREATE VIEW timescaledb_information.compression_settings AS
SELECT nspname AS hypertable_schema, relname AS hypertable_name, l.* FROM _timescaledb_functions.time_series, _timescaledb_functions.layout_columns(oid) l;

CREATE VIEW timescaledb_information.hypertable_compression_settings AS
SELECT oid::regclass AS hypertable, _timescaledb_functions.parameter(oid, 'segmentby') AS segmentby, _timescaledb_functions.parameter(oid, 'orderby') AS orderby,
  NULL::text AS compress_interval_length
FROM _timescaledb_functions.time_series;

CREATE VIEW timescaledb_information.chunk_compression_settings AS
SELECT oid::regclass AS hypertable, chunk::regclass, _timescaledb_functions.parameter(chunk, 'segmentby') AS segmentby, _timescaledb_functions.parameter(chunk, 'orderby') AS orderby
FROM _timescaledb_functions.time_series, _timescaledb_functions.chunk_ranges(oid) WHERE is_compressed;

CREATE VIEW timescaledb_information.hypertable_columnstore_settings AS TABLE timescaledb_information.hypertable_compression_settings;
CREATE VIEW timescaledb_information.chunk_columnstore_settings AS TABLE timescaledb_information.chunk_compression_settings;

GRANT SELECT ON _timescaledb_functions.time_series, timescaledb_information.compression_settings, timescaledb_information.hypertable_compression_settings,
  timescaledb_information.chunk_compression_settings, timescaledb_information.hypertable_columnstore_settings, timescaledb_information.chunk_columnstore_settings TO PUBLIC;
