CREATE SCHEMA datapunk_sink;

-- A row without a name and URL only retains the changes of its source, for as long as schedule says.
CREATE TABLE datapunk_sink.sinks (
  id bigserial PRIMARY KEY,
  name text UNIQUE,
  owner regrole NOT NULL,
  source regclass NOT NULL,
  url text,
  server text,
  format text,
  schedule interval NOT NULL,
  version bigint NOT NULL DEFAULT 1,
  paused boolean NOT NULL DEFAULT false,
  installation text NOT NULL,
  slot text NOT NULL,
  position bigint, -- null until the slot exists
  round_end bigint, -- if beyond position: where the last file of an unfinished round ends
  expired bigint, -- of a tracked table: the end of its last change that is not retained
  needs_snapshot boolean NOT NULL,
  sent bigint NOT NULL DEFAULT 0,
  last_delivery timestamptz,
  failures integer NOT NULL DEFAULT 0,
  last_error text,
  last_error_at timestamptz,
  max_errors integer NOT NULL DEFAULT 0 CHECK (max_errors BETWEEN 0 AND 100000),
  rejected bigint NOT NULL DEFAULT 0,
  resync smallint NOT NULL DEFAULT 0
);
CREATE UNIQUE INDEX tracked_once ON datapunk_sink.sinks (source) WHERE name IS NULL;

-- Whoever writes a definition reads tables as its owner. Row security without policies keeps pg_write_all_data out.
ALTER TABLE datapunk_sink.sinks ENABLE ROW LEVEL SECURITY;

CREATE TABLE datapunk_sink.errors (
  sink bigint NOT NULL REFERENCES datapunk_sink.sinks ON DELETE CASCADE,
  event_id text NOT NULL,
  logged_at timestamptz NOT NULL DEFAULT pg_catalog.now(),
  lsn bigint NOT NULL,
  operation text NOT NULL,
  key jsonb,
  col text,
  sqlstate text NOT NULL,
  msg text NOT NULL,
  PRIMARY KEY (sink, event_id)
);
ALTER TABLE datapunk_sink.errors ENABLE ROW LEVEL SECURITY;

CREATE TABLE datapunk_sink.divergences (sink bigint PRIMARY KEY REFERENCES datapunk_sink.sinks ON DELETE CASCADE, cause text NOT NULL);
ALTER TABLE datapunk_sink.divergences ENABLE ROW LEVEL SECURITY;

SELECT pg_extension_config_dump('datapunk_sink.sinks',
  -- The OID of a dropped table or role could be that of another after a restore.
  'WHERE name IS NOT NULL AND source IN (SELECT oid FROM pg_catalog.pg_class) AND owner IN (SELECT oid FROM pg_catalog.pg_roles)');
SELECT pg_extension_config_dump('datapunk_sink.sinks_id_seq', '');
