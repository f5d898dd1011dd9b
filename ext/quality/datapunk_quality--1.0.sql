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

SELECT pg_extension_config_dump(('datapunk_quality.' || name)::regclass, '') FROM unnest('{checks, checks_id_seq, results}'::text[]) name;
