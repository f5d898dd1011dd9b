CREATE SCHEMA datapunk_iceberg;

CREATE TABLE datapunk_iceberg.tables (
  id bigserial PRIMARY KEY,
  source regclass NOT NULL UNIQUE,
  owner regrole NOT NULL,
  location text NOT NULL,
  schedule interval,
  keep integer NOT NULL,
  installation text NOT NULL, -- that wrote the files
  metadata json, -- as in the last metadata file
  state json -- field ids by column number, and files by snapshot
);

-- Whoever writes a definition reads tables and writes files as its owner. Row security without policies keeps pg_write_all_data out.
ALTER TABLE datapunk_iceberg.tables ENABLE ROW LEVEL SECURITY;

SELECT pg_extension_config_dump('datapunk_iceberg.tables',
  'WHERE source IN (SELECT oid FROM pg_catalog.pg_class) AND owner IN (SELECT oid FROM pg_catalog.pg_roles)');
SELECT pg_extension_config_dump('datapunk_iceberg.tables_id_seq', '');
