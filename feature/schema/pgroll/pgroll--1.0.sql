CREATE SCHEMA pgroll;
GRANT USAGE ON SCHEMA pgroll TO PUBLIC;

CREATE TABLE pgroll.migrations (
  id bigserial PRIMARY KEY,
  schema text NOT NULL,
  name text NOT NULL,
  version_schema text NOT NULL,
  owner regrole NOT NULL,
  state text NOT NULL, -- backfilling, in progress, complete, rolled back or failed
  migration json NOT NULL,
  plan jsonb, -- while it is active
  step integer NOT NULL DEFAULT 0, -- the next of the plan's steps
  last_key jsonb, -- where that step continues
  rows_backfilled bigint NOT NULL DEFAULT 0,
  started_at timestamptz NOT NULL DEFAULT now(),
  ended_at timestamptz,
  error text
);
CREATE UNIQUE INDEX one_active ON pgroll.migrations (schema) WHERE plan IS NOT NULL;

-- Whoever writes a plan runs it as its owner. Row security without policies keeps pg_write_all_data out.
ALTER TABLE pgroll.migrations ENABLE ROW LEVEL SECURITY;
SELECT pg_extension_config_dump('pgroll.migrations', 'WHERE owner IN (SELECT oid FROM pg_catalog.pg_roles)');
SELECT pg_extension_config_dump('pgroll.migrations_id_seq', '');

-- Definitions and errors may quote data, so only their owners see them.
CREATE VIEW pgroll.history WITH (security_barrier) AS
  SELECT id, schema, name, version_schema, owner,
    CASE WHEN state = 'backfilling' AND plan->>'installation' <> (SELECT concat_ws('/', system_identifier, d.oid, e.oid)
      FROM pg_control_system(), pg_database d, pg_extension e WHERE datname = current_database() AND extname = 'pgroll') THEN 'paused' ELSE state END AS state,
    CASE WHEN own THEN migration END AS migration,
    CASE WHEN own THEN rows_backfilled END AS rows_backfilled, started_at, ended_at, CASE WHEN own THEN error END AS error
  FROM pgroll.migrations, pg_has_role(owner::oid, 'USAGE') own
  WHERE own OR schema IN (SELECT nspname FROM pg_namespace WHERE has_schema_privilege(oid, 'USAGE'));
GRANT SELECT ON pgroll.history TO PUBLIC;

CREATE FUNCTION pgroll.start(migration json, schema text DEFAULT 'public') RETURNS text
  STRICT LANGUAGE C AS 'MODULE_PATHNAME', 'pgroll_start';
CREATE FUNCTION pgroll.complete(schema text DEFAULT 'public') RETURNS text
  STRICT LANGUAGE C AS 'MODULE_PATHNAME', 'pgroll_complete';
CREATE FUNCTION pgroll.rollback(schema text DEFAULT 'public') RETURNS text
  STRICT LANGUAGE C AS 'MODULE_PATHNAME', 'pgroll_rollback';
CREATE FUNCTION pgroll.resume(schema text DEFAULT 'public') RETURNS text
  STRICT LANGUAGE C AS 'MODULE_PATHNAME', 'pgroll_resume';

CREATE FUNCTION pgroll.status(schema text DEFAULT 'public')
  RETURNS TABLE (name text, version_schema text, state text, rows_backfilled bigint, error text)
  STABLE LANGUAGE sql SET search_path = pg_catalog, pg_temp
  AS 'SELECT name, version_schema, state, rows_backfilled, error FROM pgroll.history h WHERE h.schema = $1 ORDER BY id DESC LIMIT 1';

CREATE FUNCTION pgroll.latest_schema(schema text DEFAULT 'public') RETURNS text
  STABLE LANGUAGE sql SET search_path = pg_catalog, pg_temp
  AS $$SELECT version_schema FROM pgroll.history h WHERE h.schema = $1 AND state IN ('in progress', 'complete') ORDER BY id DESC LIMIT 1$$;

-- It commits between its looks, because an index build waits for older snapshots.
CREATE PROCEDURE pgroll.wait(schema text DEFAULT 'public') LANGUAGE plpgsql AS $$
DECLARE
  latest record;
BEGIN
  LOOP
    SELECT * INTO latest FROM pgroll.status(schema);
    EXIT WHEN latest.state IS DISTINCT FROM 'backfilling';
    COMMIT;
    PERFORM pg_catalog.pg_sleep(0.05);
    COMMIT;
  END LOOP;
  IF latest.state = 'failed' THEN
    RAISE 'migration "%" failed and was rolled back', latest.name USING ERRCODE = '55000', DETAIL = coalesce(latest.error, '');
  ELSIF latest.state = 'paused' THEN
    RAISE 'migration "%" is paused', latest.name USING ERRCODE = '55000', HINT = 'The database is a copy. Call pgroll.resume() or pgroll.rollback().';
  END IF;
END $$;
