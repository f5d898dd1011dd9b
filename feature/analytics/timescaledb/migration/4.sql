-- A dump fails if it cannot read the buckets of an aggregate. Obsolete procedures are dropped: unlike functions, no view can call them.
SELECT pg_catalog.set_config('search_path', 'pg_catalog, pg_temp', true);

-- APPLY DEFINITIONS

-- A routine on which a user's object depends leaves the extension instead, so that dumps include it.
DO $$
DECLARE
  routine regprocedure;
BEGIN
  FOR routine IN SELECT p.oid
    FROM pg_extension e JOIN pg_depend ON refclassid = 'pg_extension'::regclass AND refobjid = e.oid AND classid = 'pg_proc'::regclass AND deptype = 'e'
      JOIN pg_proc p ON p.oid = objid AND pronamespace = '_timescaledb_functions'::regnamespace
    WHERE extname = 'timescaledb' AND (proname, pronargs) IN (('add_columnstore_policy', 6), ('add_columnstore_policy', 7),
      ('convert_to_columnstore', 2), ('refresh_continuous_aggregate', 4))
    ORDER BY p.oid
  LOOP
    BEGIN
      EXECUTE format('DROP ROUTINE %s', routine);
    EXCEPTION WHEN dependent_objects_still_exist THEN
      EXECUTE format('ALTER EXTENSION timescaledb DROP ROUTINE %s', routine);
    END;
  END LOOP;
END $$;
