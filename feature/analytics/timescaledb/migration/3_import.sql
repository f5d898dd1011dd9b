-- What datapunk import needs to move a database from TimescaleDB. Times are integers, or microseconds since 1970.
SELECT pg_catalog.set_config('search_path', 'pg_catalog, pg_temp', true);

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
