-- The rest of TimescaleDB's interface. testdata/api.txt lists all of it.
SELECT pg_catalog.set_config('search_path', 'pg_catalog, pg_temp', true);

-- These get other signatures. Users' views and routines may depend on the old ones, which therefore only leave the search path.
ALTER FUNCTION @extschema@.alter_job(int, interval, interval, int, interval, bool, jsonb, timestamptz, bool, timestamptz, text) SET SCHEMA _timescaledb_functions;
ALTER FUNCTION @extschema@.remove_continuous_aggregate_policy(regclass, bool) SET SCHEMA _timescaledb_functions;
ALTER PROCEDURE @extschema@.refresh_continuous_aggregate(regclass, "any", "any", bool) SET SCHEMA _timescaledb_functions;

-- Jobs

CREATE FUNCTION _timescaledb_functions.job_runs()
RETURNS TABLE (id int, state text, next_start timestamptz, run bigint, started timestamptz, ended timestamptz, outcome text, message text, attempt int, code text)
  AS 'MODULE_PATHNAME', 'ts_job_runs' LANGUAGE C;
CREATE FUNCTION _timescaledb_functions.has_new_defaults() RETURNS bool AS 'MODULE_PATHNAME', 'ts_has_new_defaults' LANGUAGE C STABLE;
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

CREATE OR REPLACE FUNCTION @extschema@.add_job(proc regproc, schedule_interval interval, config jsonb = NULL, initial_start timestamptz = NULL, scheduled bool = true,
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

CREATE OR REPLACE VIEW timescaledb_information.jobs WITH (security_invoker) AS
SELECT id AS job_id, application_name, schedule_interval, max_runtime, CASE max_retries WHEN 2147483647 THEN -1 ELSE max_retries END AS max_retries,
  proc_schema, proc_name, owner, scheduled, fixed_schedule, config,
  CASE WHEN scheduled AND next_run > now() THEN next_run WHEN scheduled AND initial_start > now() THEN initial_start ELSE next_start END AS next_start, initial_start,
  nspname AS hypertable_schema, relname AS hypertable_name, coalesce(retry_period, '1 s') AS retry_period, check_schema, check_name
FROM _timescaledb_config.bgw_job LEFT JOIN (SELECT DISTINCT id, next_start FROM _timescaledb_functions.job_status()) s USING (id)
  LEFT JOIN pg_class c ON c.oid = relation LEFT JOIN pg_namespace n ON n.oid = relnamespace;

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
        AND isfinite(coalesce($12, j.initial_start)) AND _timescaledb_functions.has_new_defaults()) s (due, stays)),
    anchored = j.anchored OR $12 IS NOT NULL,
    timezone = coalesce($13, j.timezone), application_name = coalesce($14, j.application_name), is_default = is_default AND $7 IS NULL
  WHERE id = $1;
  SELECT _timescaledb_functions.set_check($1, $10);
  SELECT _timescaledb_functions.check_job(id) FROM _timescaledb_config.bgw_job WHERE id = $1 AND ($7 IS NOT NULL OR $10 IS NOT NULL);
  SELECT v.job_id, v.schedule_interval, v.max_runtime, v.max_retries, v.retry_period, v.scheduled, v.config, v.next_start,
    quote_ident(v.check_schema) || '.' || quote_ident(v.check_name), v.fixed_schedule, v.initial_start, j.timezone, v.application_name
  FROM timescaledb_information.jobs v JOIN _timescaledb_config.bgw_job j ON j.id = v.job_id WHERE j.id = $1 $$;

CREATE FUNCTION @extschema@.remove_continuous_aggregate_policy(continuous_aggregate regclass, if_not_exists bool = false, if_exists bool = NULL) RETURNS void
LANGUAGE sql AS $$ SELECT _timescaledb_functions.remove_policy('refresh_continuous_aggregate', $1, coalesce($3, $2)) $$;

CREATE PROCEDURE @extschema@.refresh_continuous_aggregate(continuous_aggregate regclass, window_start "any", window_end "any", force bool = false, options jsonb = NULL)
  AS 'MODULE_PATHNAME', 'ts_refresh' LANGUAGE C;

-- The new signatures take over the privileges of the old ones.
DO $$
DECLARE
  r record;
  g record;
BEGIN
  FOR r IN SELECT successor.oid::regprocedure AS routine, moved.oid AS old, moved.proacl, moved.proowner FROM pg_extension, pg_proc moved, pg_proc successor
    WHERE extname = 'timescaledb' AND moved.pronamespace = '_timescaledb_functions'::regnamespace AND moved.proacl IS NOT NULL
      AND successor.pronamespace = extnamespace AND successor.proname = moved.proname
      AND moved.proname IN ('alter_job', 'remove_continuous_aggregate_policy', 'refresh_continuous_aggregate')
      AND successor.oid > '_timescaledb_functions.job_runs()'::regprocedure::oid AND successor.proowner = quote_ident(CURRENT_USER)::regrole::oid
  LOOP
    EXECUTE format('REVOKE ALL ON ROUTINE %s FROM PUBLIC', r.routine);
    FOR g IN SELECT * FROM aclexplode(r.proacl) LOOP
      EXECUTE format('GRANT EXECUTE ON ROUTINE %s TO %s%s', r.routine, CASE g.grantee WHEN 0 THEN 'PUBLIC' ELSE g.grantee::regrole::text END,
        CASE WHEN g.is_grantable THEN ' WITH GRANT OPTION' END);
      IF g.grantee NOT IN (0, r.proowner) AND has_function_privilege('public', r.old, 'EXECUTE') THEN
        EXECUTE format('REVOKE ALL ON ROUTINE %s FROM %s CASCADE', r.old::regprocedure, g.grantee::regrole);
      END IF;
    END LOOP;
  END LOOP;
END $$;

-- A job runs in no process of its own, and its history does not keep the configuration.
CREATE OR REPLACE VIEW timescaledb_information.job_history WITH (security_invoker) AS
SELECT j.id AS job_id, outcome = 'succeeded' AS succeeded, proc_schema, proc_name, started AS start_time, ended AS finish_time,
  CASE WHEN outcome <> 'succeeded' THEN message END AS err_message,
  (extract(epoch FROM started) * 1000)::bigint * 100000 + j.id % 100000 AS id, NULL::int AS pid, NULL::jsonb AS config, code AS sqlerrcode
FROM _timescaledb_config.bgw_job j JOIN _timescaledb_functions.job_runs() r ON r.id = j.id WHERE ended IS NOT NULL;

CREATE OR REPLACE VIEW timescaledb_information.job_errors WITH (security_invoker) AS
SELECT job_id, proc_schema, proc_name, start_time, finish_time, err_message, pid, sqlerrcode FROM timescaledb_information.job_history WHERE NOT succeeded;

-- The update has the jobs listed again.
CREATE FUNCTION _timescaledb_functions.restart_background_workers() RETURNS bool LANGUAGE sql AS $$
  UPDATE _timescaledb_config.bgw_job SET scheduled = scheduled;
  SELECT true $$;

CREATE FUNCTION _timescaledb_functions.set_restoring(wanted bool) RETURNS bool LANGUAGE plpgsql AS $$
BEGIN
  EXECUTE format('ALTER DATABASE %I %s', current_database(), CASE WHEN wanted THEN 'SET timescaledb.restoring = on' ELSE 'RESET timescaledb.restoring' END);
  PERFORM set_config('timescaledb.restoring', wanted::text, false);
  RETURN _timescaledb_functions.restart_background_workers();
END $$;

-- Chunks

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

-- The twelve bits after the version have the fraction of the millisecond.
CREATE OR REPLACE FUNCTION @extschema@.to_uuidv7(ts timestamptz) RETURNS uuid LANGUAGE sql STRICT PARALLEL SAFE
  RETURN (left(@extschema@.to_uuidv7_boundary(ts)::text, 15) || lpad(to_hex(extract(microseconds FROM ts AT TIME ZONE 'UTC')::int % 1000 * 4096 / 1000), 3, '0')
    || right(gen_random_uuid()::text, 18))::uuid;

CREATE FUNCTION @extschema@.set_partitioning_interval(hypertable regclass, partition_interval anyelement, dimension_name name = NULL) RETURNS void
LANGUAGE sql AS $$ SELECT @extschema@.set_chunk_time_interval($1, $2, $3) $$;

CREATE FUNCTION @extschema@.hypertable_approximate_detailed_size(relation regclass)
RETURNS TABLE (table_bytes bigint, index_bytes bigint, toast_bytes bigint, total_bytes bigint) LANGUAGE sql STRICT AS $$
  SELECT s.table_bytes, s.index_bytes, s.toast_bytes, s.total_bytes FROM @extschema@.hypertable_detailed_size($1) s $$;
CREATE FUNCTION @extschema@.hypertable_approximate_size(hypertable regclass) RETURNS bigint LANGUAGE sql STRICT AS $$ SELECT @extschema@.hypertable_size($1) $$;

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

CREATE OR REPLACE FUNCTION @extschema@.move_chunk(chunk regclass, destination_tablespace name, index_destination_tablespace name = NULL, reorder_index regclass = NULL,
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

CREATE FUNCTION @extschema@.show_tablespaces(hypertable regclass) RETURNS SETOF name LANGUAGE sql STRICT AS $$
  SELECT _timescaledb_functions.check_hypertable($1);
  SELECT spcname FROM pg_catalog.pg_class c JOIN pg_catalog.pg_tablespace t ON t.oid = reltablespace WHERE c.oid = $1 $$;

CREATE FUNCTION @extschema@.remove_reorder_policy(hypertable regclass, if_exists bool = false) RETURNS void
LANGUAGE sql AS $$ SELECT _timescaledb_functions.remove_policy('reorder', $1, $2) $$;

-- Columns that the views lacked. Column segments need no declared sparse index.

CREATE OR REPLACE VIEW timescaledb_information.hypertable_compression_settings AS
SELECT oid::regclass AS hypertable, _timescaledb_functions.parameter(oid, 'segmentby') AS segmentby, _timescaledb_functions.parameter(oid, 'orderby') AS orderby,
  NULL::text AS compress_interval_length, NULL::jsonb AS index
FROM _timescaledb_functions.time_series;

CREATE OR REPLACE VIEW timescaledb_information.chunk_compression_settings AS
SELECT oid::regclass AS hypertable, chunk::regclass, _timescaledb_functions.parameter(chunk, 'segmentby') AS segmentby,
  _timescaledb_functions.parameter(chunk, 'orderby') AS orderby, NULL::jsonb AS index
FROM _timescaledb_functions.time_series, _timescaledb_functions.chunk_ranges(oid) WHERE is_compressed;

CREATE OR REPLACE VIEW timescaledb_information.hypertable_columnstore_settings AS TABLE timescaledb_information.hypertable_compression_settings;
CREATE OR REPLACE VIEW timescaledb_information.chunk_columnstore_settings AS TABLE timescaledb_information.chunk_compression_settings;

-- All policies of a continuous aggregate at once

DO $$
BEGIN
  IF to_regnamespace('timescaledb_experimental') IS NULL THEN
    CREATE SCHEMA timescaledb_experimental;
    GRANT USAGE ON SCHEMA timescaledb_experimental TO PUBLIC;
  END IF;
END $$;

CREATE FUNCTION _timescaledb_functions.check_aggregate(relation regclass) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  PERFORM FROM _timescaledb_functions.continuous_aggregate WHERE oid = relation;
  IF NOT FOUND THEN RAISE '"%" is not a continuous aggregate', relation USING ERRCODE = 'invalid_parameter_value'; END IF;
END $$;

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
GRANT SELECT ON timescaledb_experimental.policies TO PUBLIC;

-- These say that they are missing.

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
GRANT SELECT ON timescaledb_information.stat_chunk_activity TO PUBLIC;

CREATE PROCEDURE _timescaledb_functions.rebuild_columnstore(chunk regclass) LANGUAGE sql AS $$
  SELECT @extschema@.compress_chunk($1, true, true) FROM _timescaledb_functions.chunk_ranges(_timescaledb_functions.hypertable_of($1)) r WHERE r.chunk = $1 AND is_compressed $$;
