CREATE SCHEMA datapunk_pipeline;

CREATE TABLE datapunk_pipeline.pipelines (
  id bigserial PRIMARY KEY,
  name text NOT NULL UNIQUE,
  owner regrole NOT NULL,
  target regclass NOT NULL,
  source regclass,
  error_table regclass,
  definition jsonb NOT NULL,
  version bigint NOT NULL DEFAULT 1,
  paused boolean NOT NULL DEFAULT false,
  installation text NOT NULL,
  position text,
  loaded bigint NOT NULL DEFAULT 0,
  rejected bigint NOT NULL DEFAULT 0,
  lag bigint,
  lag_unit text,
  rate float8,
  last_commit timestamptz,
  failures integer NOT NULL DEFAULT 0,
  last_error text,
  last_error_at timestamptz,
  -- Where records_read and records_loaded are null, each loaded row counts as a record.
  records_read bigint,
  records_loaded bigint,
  records_filtered bigint NOT NULL DEFAULT 0,
  batch_types jsonb
);

CREATE TABLE datapunk_pipeline.files (
  pipeline bigint,
  path text,
  size bigint NOT NULL,
  fingerprint bigint NOT NULL,
  line bigint NOT NULL,
  done boolean NOT NULL,
  loaded_at timestamptz NOT NULL DEFAULT now(),
  generation bigint NOT NULL DEFAULT 0, -- several files may have had one path
  state jsonb,
  PRIMARY KEY (pipeline, path, generation)
);

-- The tables after a pipeline's first, and what a pipeline remembers of each table.
CREATE TABLE datapunk_pipeline.tables (pipeline bigint, source regclass, target regclass NOT NULL, transform text, scope text, search_path text NOT NULL,
  PRIMARY KEY (pipeline, source));
CREATE TABLE datapunk_pipeline.table_states (pipeline bigint, source regclass, state jsonb NOT NULL, PRIMARY KEY (pipeline, source));

-- The rows that a pipeline with a cursor column reads again; see storedWindow.
CREATE TABLE datapunk_pipeline.cursors (pipeline bigint, chunk bigint, state jsonb NOT NULL, PRIMARY KEY (pipeline, chunk));

CREATE TABLE datapunk_pipeline.requests (
  digest bytea PRIMARY KEY,
  body_digest bytea NOT NULL,
  answer jsonb,
  received timestamptz NOT NULL DEFAULT now()
);
CREATE INDEX ON datapunk_pipeline.requests (received);

-- Whoever writes a definition runs SQL as its owner. Row security without policies keeps pg_write_all_data out.
ALTER TABLE datapunk_pipeline.pipelines ENABLE ROW LEVEL SECURITY;
ALTER TABLE datapunk_pipeline.files ENABLE ROW LEVEL SECURITY;
ALTER TABLE datapunk_pipeline.tables ENABLE ROW LEVEL SECURITY;
ALTER TABLE datapunk_pipeline.table_states ENABLE ROW LEVEL SECURITY;
ALTER TABLE datapunk_pipeline.cursors ENABLE ROW LEVEL SECURITY;
ALTER TABLE datapunk_pipeline.requests ENABLE ROW LEVEL SECURITY;

SELECT pg_extension_config_dump(('datapunk_pipeline.' || name)::regclass, '')
FROM unnest('{pipelines_id_seq, files, requests}'::text[]) name;
-- The OID of a dropped table or role could be that of another after a restore.
SELECT pg_extension_config_dump('datapunk_pipeline.pipelines', 'WHERE owner IN (SELECT oid FROM pg_catalog.pg_roles) AND NOT EXISTS ('
  'SELECT r::oid FROM unnest(ARRAY[target, source, error_table]) r WHERE r IS NOT NULL EXCEPT SELECT oid FROM pg_catalog.pg_class)');
