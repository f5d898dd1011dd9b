CREATE SCHEMA datapunk_quality;

CREATE TABLE datapunk_quality.checks (
  id bigserial PRIMARY KEY,
  name text NOT NULL UNIQUE,
  owner regrole NOT NULL,
  query text NOT NULL,
  search_path text NOT NULL,
  schedule interval
);

CREATE TABLE datapunk_quality.results (
  check_id bigint REFERENCES datapunk_quality.checks ON DELETE CASCADE,
  checked_at timestamptz,
  status text NOT NULL,
  failed_rows bigint,
  sample jsonb,
  error text,
  PRIMARY KEY (check_id, checked_at)
);

-- Whoever writes a check runs SQL as its owner. Row security without policies keeps pg_write_all_data out.
ALTER TABLE datapunk_quality.checks ENABLE ROW LEVEL SECURITY;
ALTER TABLE datapunk_quality.results ENABLE ROW LEVEL SECURITY;

-- The OID of a dropped role could be that of another after a restore.
SELECT pg_extension_config_dump('datapunk_quality.checks', 'WHERE owner IN (SELECT oid FROM pg_catalog.pg_roles)');
SELECT pg_extension_config_dump('datapunk_quality.checks_id_seq', '');
SELECT pg_extension_config_dump('datapunk_quality.results',
  'WHERE check_id IN (SELECT id FROM datapunk_quality.checks JOIN pg_catalog.pg_roles r ON r.oid = owner)');
