CREATE SCHEMA IF NOT EXISTS supabase_functions;

-- The trigger function of database webhooks. Its arguments are the URL, the method, headers, parameters and a timeout in milliseconds.
-- It calls out as its owner, so only those who were granted EXECUTE can use it in a trigger.
CREATE OR REPLACE FUNCTION supabase_functions.http_request() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  headers jsonb := coalesce(nullif(TG_ARGV[2], 'null'), '{"Content-Type": "application/json"}');
  params jsonb := coalesce(nullif(TG_ARGV[3], 'null'), '{}');
  timeout int := coalesce(nullif(TG_ARGV[4], 'null'), '1000');
BEGIN
  IF to_regnamespace('net') IS NULL THEN
    RAISE 'webhooks need the extension pg_net' USING ERRCODE = '55000', HINT = 'Run CREATE EXTENSION pg_net.';
  ELSIF TG_ARGV[1] = 'GET' THEN
    PERFORM net.http_get(TG_ARGV[0], params, headers, timeout);
  ELSIF TG_ARGV[1] = 'POST' THEN
    PERFORM net.http_post(TG_ARGV[0], jsonb_build_object('type', TG_OP, 'schema', TG_TABLE_SCHEMA, 'table', TG_TABLE_NAME, 'record', NEW, 'old_record', OLD),
      params, headers, timeout);
  ELSE
    RAISE 'the method of a webhook must be GET or POST' USING ERRCODE = '22023';
  END IF;
  RETURN CASE TG_OP WHEN 'DELETE' THEN OLD ELSE NEW END;
END $$;
REVOKE ALL ON FUNCTION supabase_functions.http_request() FROM PUBLIC;
