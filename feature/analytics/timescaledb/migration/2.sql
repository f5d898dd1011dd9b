-- Exact types for the ages of policies, and a size limit for restores.
SELECT pg_catalog.set_config('search_path', 'pg_catalog, pg_temp', true);

ALTER TABLE _timescaledb_config.restored_buckets ADD total_bytes bigint NOT NULL DEFAULT 0;

-- These get other signatures, which take over their privileges in migration 3. Migration 4 drops the procedure.
DO $$
DECLARE
  routine regprocedure;
BEGIN
  FOR routine IN SELECT p.oid
    FROM pg_extension e JOIN pg_depend ON refclassid = 'pg_extension'::regclass AND refobjid = e.oid AND classid = 'pg_proc'::regclass AND deptype = 'e'
      JOIN pg_proc p ON p.oid = objid AND pronamespace = extnamespace
    WHERE extname = 'timescaledb' AND proname IN ('add_retention_policy', 'add_compression_policy', 'add_columnstore_policy')
  LOOP
    EXECUTE format('ALTER ROUTINE %s SET SCHEMA _timescaledb_functions', routine);
  END LOOP;
END $$;

-- APPLY DEFINITIONS
