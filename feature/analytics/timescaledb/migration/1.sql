-- Windowed aggregates, compression, integer time and the hash dimension.
SELECT pg_catalog.set_config('search_path', 'pg_catalog, pg_temp', true);

-- These get other signatures, which take over their privileges in migration 3. The script keeps the functions as wrappers.
ALTER FUNCTION @extschema@.add_dimension(regclass, _timescaledb_functions.dimension_info, bool) SET SCHEMA _timescaledb_functions;
ALTER FUNCTION @extschema@.add_dimension(regclass, name, int, anyelement, regproc, bool) SET SCHEMA _timescaledb_functions;
ALTER FUNCTION @extschema@.compress_chunk(regclass, bool) SET SCHEMA _timescaledb_functions;
ALTER PROCEDURE @extschema@.convert_to_columnstore(regclass, bool) SET SCHEMA _timescaledb_functions;
ALTER FUNCTION @extschema@.add_retention_policy(regclass, interval, bool, interval, timestamptz, text) SET SCHEMA _timescaledb_functions;
ALTER FUNCTION @extschema@.add_compression_policy(regclass, interval, bool, interval, timestamptz, text) SET SCHEMA _timescaledb_functions;
ALTER PROCEDURE @extschema@.add_columnstore_policy(regclass, interval, bool, interval, timestamptz, text) SET SCHEMA _timescaledb_functions;
ALTER FUNCTION @extschema@.add_continuous_aggregate_policy(regclass, anycompatible, anycompatible, interval, bool, timestamptz, text) SET SCHEMA _timescaledb_functions;
ALTER FUNCTION _timescaledb_functions.policy_compression(int, jsonb) RENAME TO compress_old_chunks;

ALTER TYPE _timescaledb_functions.dimension_info ADD ATTRIBUTE partitions int;

-- See aggregate_dump.go.
CREATE TABLE _timescaledb_config.dumped_buckets (view text CONSTRAINT stored_by_trigger CHECK (false), state text, buckets text);
CREATE TABLE _timescaledb_config.restored_buckets (view text COLLATE "C", id bigint GENERATED ALWAYS AS IDENTITY, state text, buckets text, restorer oid NOT NULL,
  added timestamptz NOT NULL DEFAULT now(), PRIMARY KEY (view, id));
GRANT SELECT, INSERT ON _timescaledb_config.dumped_buckets TO PUBLIC;
SELECT pg_catalog.pg_extension_config_dump('_timescaledb_config.dumped_buckets'::regclass, 'UNION ALL SELECT * FROM _timescaledb_functions.dump_buckets()'::text);

-- APPLY DEFINITIONS

CREATE TRIGGER restore BEFORE INSERT ON _timescaledb_config.dumped_buckets FOR EACH ROW EXECUTE FUNCTION _timescaledb_functions.divert_buckets();
ALTER TABLE _timescaledb_config.dumped_buckets ENABLE ALWAYS TRIGGER restore;
GRANT SELECT ON _timescaledb_functions.time_series, timescaledb_information.compression_settings, timescaledb_information.hypertable_compression_settings,
  timescaledb_information.chunk_compression_settings, timescaledb_information.hypertable_columnstore_settings, timescaledb_information.chunk_columnstore_settings TO PUBLIC;
