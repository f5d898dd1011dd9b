CREATE SCHEMA datapunk_compliance;
GRANT USAGE ON SCHEMA datapunk_compliance TO PUBLIC;

CREATE TABLE datapunk_compliance.receipts (
  id bigserial PRIMARY KEY,
  erased_at timestamptz NOT NULL,
  erased_by text NOT NULL,
  subject_table text NOT NULL,
  subject_key text NOT NULL,
  deleted jsonb NOT NULL,
  unlinked jsonb NOT NULL,
  remains jsonb NOT NULL,
  shared text,
  layout text
);

CREATE TABLE datapunk_compliance.recompressions (relation oid NOT NULL, id uuid PRIMARY KEY DEFAULT gen_random_uuid());

CREATE TABLE datapunk_compliance.holds (
  id bigserial PRIMARY KEY,
  name text NOT NULL,
  subject_table text NOT NULL,
  subject_key text,
  reason text,
  placed_at timestamptz NOT NULL,
  placed_by text NOT NULL,
  released_at timestamptz,
  released_by text
);

-- A row is held if the digest of its values in some held columns is among the held keys. No columns means the whole table.
CREATE TABLE datapunk_compliance.held_columns (relation regclass, columns text, PRIMARY KEY (relation, columns));
CREATE TABLE datapunk_compliance.held_keys (relation regclass, digest bytea, hold bigint, PRIMARY KEY (digest, hold, relation));

-- Every change of holds updates this row, by which transactions with an older snapshot notice it.
CREATE TABLE datapunk_compliance.hold_version (version bigint NOT NULL);
INSERT INTO datapunk_compliance.hold_version VALUES (0);

CREATE TABLE datapunk_compliance.policies (
  id bigserial PRIMARY KEY,
  relation regclass NOT NULL UNIQUE,
  owner regrole NOT NULL,
  time_column text NOT NULL,
  drop_after interval NOT NULL,
  schedule interval NOT NULL,
  search_path text NOT NULL,
  last_run timestamptz,
  deleted_rows bigint NOT NULL DEFAULT 0
);

CREATE FUNCTION datapunk_compliance.enforce_hold() RETURNS trigger AS 'MODULE_PATHNAME' LANGUAGE C;
CREATE FUNCTION datapunk_compliance.is_held(oid, VARIADIC "any") RETURNS boolean AS 'MODULE_PATHNAME' LANGUAGE C STABLE COST 1000;

-- Row security without policies keeps pg_write_all_data out.
ALTER TABLE datapunk_compliance.receipts ENABLE ROW LEVEL SECURITY;
ALTER TABLE datapunk_compliance.recompressions ENABLE ROW LEVEL SECURITY;
ALTER TABLE datapunk_compliance.holds ENABLE ROW LEVEL SECURITY;
ALTER TABLE datapunk_compliance.held_columns ENABLE ROW LEVEL SECURITY;
ALTER TABLE datapunk_compliance.held_keys ENABLE ROW LEVEL SECURITY;
ALTER TABLE datapunk_compliance.hold_version ENABLE ROW LEVEL SECURITY;
ALTER TABLE datapunk_compliance.policies ENABLE ROW LEVEL SECURITY;

SELECT pg_extension_config_dump(('datapunk_compliance.' || name)::regclass, '')
FROM unnest('{receipts,receipts_id_seq,holds,holds_id_seq,held_columns,held_keys,policies_id_seq}'::text[]) name;
-- The OID of a dropped role could be that of another after a restore.
SELECT pg_extension_config_dump('datapunk_compliance.policies', 'WHERE owner IN (SELECT oid FROM pg_catalog.pg_roles)');
