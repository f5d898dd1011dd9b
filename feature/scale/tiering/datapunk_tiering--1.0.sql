CREATE SCHEMA datapunk_tiering;

CREATE TABLE datapunk_tiering.policies (
  id bigserial PRIMARY KEY,
  relation regclass NOT NULL UNIQUE,
  after interval NOT NULL,
  tablespace text NOT NULL,
  schedule interval NOT NULL,
  owner regrole NOT NULL
);

-- A policy moves tables as its owner. Row security without policies keeps pg_write_all_data out.
ALTER TABLE datapunk_tiering.policies ENABLE ROW LEVEL SECURITY;

SELECT pg_extension_config_dump('datapunk_tiering.policies',
  'WHERE relation IN (SELECT oid FROM pg_catalog.pg_class) AND owner IN (SELECT oid FROM pg_catalog.pg_roles)');
SELECT pg_extension_config_dump('datapunk_tiering.policies_id_seq', '');
