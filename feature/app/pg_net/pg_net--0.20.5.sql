CREATE SCHEMA net;

CREATE TABLE net.http_request_queue (
  id bigserial PRIMARY KEY,
  method text NOT NULL,
  url text NOT NULL,
  headers jsonb,
  body bytea,
  timeout_milliseconds int NOT NULL,
  owner regrole NOT NULL,
  database oid NOT NULL -- a copy of the database discards the requests of the original
);

CREATE TABLE net._http_response (
  id bigint PRIMARY KEY,
  status_code int,
  content_type text,
  headers jsonb,
  content text,
  timed_out boolean,
  error_msg text,
  created timestamptz NOT NULL DEFAULT now(),
  owner regrole NOT NULL
);
CREATE INDEX ON net._http_response (created);

ALTER TABLE net.http_request_queue ENABLE ROW LEVEL SECURITY;
ALTER TABLE net._http_response ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON net.http_request_queue USING (pg_has_role(owner::oid, 'USAGE'::text)) WITH CHECK (false);
CREATE POLICY own ON net._http_response USING (pg_has_role(owner::oid, 'USAGE'::text)) WITH CHECK (false);
GRANT USAGE ON SCHEMA net TO PUBLIC;
GRANT SELECT, DELETE ON net.http_request_queue, net._http_response TO PUBLIC;

CREATE FUNCTION net.http_get(url text, params jsonb DEFAULT '{}', headers jsonb DEFAULT '{}', timeout_milliseconds int DEFAULT 5000)
  RETURNS bigint LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION net.http_post(url text, body jsonb DEFAULT '{}', params jsonb DEFAULT '{}', headers jsonb DEFAULT '{"Content-Type": "application/json"}',
  timeout_milliseconds int DEFAULT 5000) RETURNS bigint LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION net.http_delete(url text, params jsonb DEFAULT '{}', headers jsonb DEFAULT '{}', timeout_milliseconds int DEFAULT 5000,
  body jsonb DEFAULT NULL) RETURNS bigint LANGUAGE c AS 'MODULE_PATHNAME';

CREATE TYPE net.request_status AS ENUM ('PENDING', 'SUCCESS', 'ERROR');
CREATE TYPE net.http_response AS (status_code int, headers jsonb, body text);
CREATE TYPE net.http_response_result AS (status net.request_status, message text, response net.http_response);

CREATE FUNCTION net._await_response(request_id bigint) RETURNS boolean LANGUAGE c STRICT AS 'MODULE_PATHNAME';

CREATE FUNCTION net._http_collect_response(request_id bigint, async boolean DEFAULT true) RETURNS net.http_response_result LANGUAGE sql AS $$
  SELECT net._await_response(request_id) WHERE NOT async;
  SELECT coalesce(
    (SELECT CASE WHEN error_msg IS NULL THEN ('SUCCESS', 'ok', (status_code, headers, content))::net.http_response_result
                 ELSE ('ERROR', error_msg, NULL)::net.http_response_result END FROM net._http_response WHERE id = request_id),
    (SELECT ('PENDING', 'the request has no response yet', NULL)::net.http_response_result FROM net.http_request_queue WHERE id = request_id),
    ('ERROR', 'request matching request_id not found', NULL)::net.http_response_result)
$$;
CREATE FUNCTION net.http_collect_response(request_id bigint, async boolean DEFAULT true) RETURNS net.http_response_result
  LANGUAGE sql RETURN net._http_collect_response(request_id, async);

CREATE FUNCTION net.wake() RETURNS void LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION net.check_worker_is_up() RETURNS void LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION net.wait_until_running() RETURNS void LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION net.worker_restart() RETURNS boolean LANGUAGE c AS 'MODULE_PATHNAME';
REVOKE EXECUTE ON FUNCTION net.worker_restart FROM PUBLIC;
