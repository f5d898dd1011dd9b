CREATE SCHEMA datapunk_console;

CREATE TABLE datapunk_console.queries (
  owner regrole,
  name text,
  query text NOT NULL,
  chart jsonb,
  dashboard text,
  saved_at timestamptz NOT NULL DEFAULT now(),
  PRIMARY KEY (owner, name)
);

-- A dashboard runs its queries as their owner. Row security without policies keeps pg_write_all_data out.
ALTER TABLE datapunk_console.queries ENABLE ROW LEVEL SECURITY;

-- The OID of a dropped role may be another role's where the dump is restored.
SELECT pg_extension_config_dump('datapunk_console.queries', 'WHERE owner IN (SELECT oid FROM pg_catalog.pg_roles)');
