CREATE SCHEMA datapunk_auto_index;

-- Neither table is dumped, so the indexes of a restored dump count as the user's.
CREATE TABLE datapunk_auto_index.indexes (
  relid oid,
  definition text, -- the method and keys, by column number
  name text NOT NULL,
  indexrelid oid NOT NULL DEFAULT 0,
  ddl text NOT NULL,
  state text NOT NULL,
  estimated_bytes bigint NOT NULL,
  failures integer NOT NULL DEFAULT 0,
  retry_at timestamptz,
  PRIMARY KEY (relid, definition)
);

CREATE TABLE datapunk_auto_index.log (
  id bigserial PRIMARY KEY,
  logged_at timestamptz NOT NULL DEFAULT now(),
  action text NOT NULL,
  relation text NOT NULL,
  index text NOT NULL,
  ddl text NOT NULL,
  reason text NOT NULL
);

-- A row decides whether an index may be dropped. Row security without policies keeps pg_write_all_data out.
ALTER TABLE datapunk_auto_index.indexes ENABLE ROW LEVEL SECURITY;
ALTER TABLE datapunk_auto_index.log ENABLE ROW LEVEL SECURITY;
