CREATE SCHEMA datapunk_storage;

CREATE TABLE datapunk_storage.secrets (name text PRIMARY KEY, value bytea NOT NULL);

-- Row security without policies keeps pg_read_all_data and pg_write_all_data out.
ALTER TABLE datapunk_storage.secrets ENABLE ROW LEVEL SECURITY;

SELECT pg_extension_config_dump('datapunk_storage.secrets', '');
