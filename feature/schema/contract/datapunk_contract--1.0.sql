CREATE SCHEMA datapunk_contract;

-- Relations are named, since a contract forbids renaming them, and names survive a restore.
CREATE TABLE datapunk_contract.contracts (
  name text PRIMARY KEY,
  role regrole NOT NULL,
  definition jsonb NOT NULL,
  promises jsonb NOT NULL,
  search_path text NOT NULL,
  created_at timestamptz NOT NULL DEFAULT now(),
  status text,
  tested_at timestamptz
);

-- Whoever writes a contract runs SQL as its role. Row security without policies keeps pg_write_all_data out.
ALTER TABLE datapunk_contract.contracts ENABLE ROW LEVEL SECURITY;

-- The OID of a dropped role could be that of another after a restore.
SELECT pg_extension_config_dump('datapunk_contract.contracts', 'WHERE role IN (SELECT oid FROM pg_catalog.pg_roles)');
