CREATE SCHEMA datapunk_functions;

CREATE TABLE datapunk_functions.functions (
  name text PRIMARY KEY,
  entrypoint text NOT NULL,
  import_map text,
  verify_jwt boolean NOT NULL,
  files jsonb NOT NULL, -- by path: a text, or {"base64": text}
  deployed timestamptz NOT NULL DEFAULT now()
);

CREATE TABLE datapunk_functions.secrets (name text PRIMARY KEY, value text NOT NULL, branch oid);

-- Row security without policies keeps pg_read_all_data and pg_write_all_data out.
ALTER TABLE datapunk_functions.functions ENABLE ROW LEVEL SECURITY;
ALTER TABLE datapunk_functions.secrets ENABLE ROW LEVEL SECURITY;

SELECT pg_extension_config_dump('datapunk_functions.functions', '');
SELECT pg_extension_config_dump('datapunk_functions.secrets', '');
