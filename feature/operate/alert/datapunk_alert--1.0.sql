CREATE SCHEMA datapunk_alert;

CREATE TABLE datapunk_alert.alerts (
  id bigserial PRIMARY KEY,
  name text NOT NULL,
  owner regrole NOT NULL,
  query text NOT NULL,
  search_path text NOT NULL,
  for_time interval NOT NULL,
  schedule interval NOT NULL,
  timeout interval NOT NULL,
  notify text NOT NULL,
  labels jsonb NOT NULL,
  summary text NOT NULL,
  paused boolean NOT NULL DEFAULT false,
  dropped boolean NOT NULL DEFAULT false, -- its job deletes the row after the last notification
  installation text NOT NULL,
  status json NOT NULL DEFAULT '{}' -- the state and the recent events
);
CREATE UNIQUE INDEX ON datapunk_alert.alerts (name) WHERE NOT dropped;
CREATE INDEX ON datapunk_alert.alerts (name, id);

-- Whoever writes a definition runs queries as its owner. Row security without policies keeps pg_write_all_data out.
ALTER TABLE datapunk_alert.alerts ENABLE ROW LEVEL SECURITY;

SELECT pg_extension_config_dump('datapunk_alert.alerts', 'WHERE NOT dropped AND owner IN (SELECT oid FROM pg_catalog.pg_roles)');
SELECT pg_extension_config_dump('datapunk_alert.alerts_id_seq', '');
