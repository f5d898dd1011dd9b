DO $$ BEGIN
  IF NOT EXISTS (SELECT FROM pg_publication WHERE pubname = 'supabase_realtime') THEN
    CREATE PUBLICATION supabase_realtime;
  END IF;
END $$;

CREATE SCHEMA IF NOT EXISTS realtime AUTHORIZATION supabase_realtime_admin;
GRANT USAGE ON SCHEMA realtime TO anon, authenticated, service_role, supabase_realtime_admin;

DO $$ BEGIN
  IF to_regclass('realtime.messages') IS NULL THEN
    CREATE TABLE realtime.messages (
      topic text NOT NULL,
      extension text NOT NULL,
      payload jsonb,
      event text,
      private boolean DEFAULT false,
      updated_at timestamp NOT NULL DEFAULT (now() AT TIME ZONE 'UTC'),
      inserted_at timestamp NOT NULL DEFAULT (clock_timestamp() AT TIME ZONE 'UTC'),
      id uuid NOT NULL DEFAULT gen_random_uuid(),
      PRIMARY KEY (inserted_at, id)
    );
    CREATE INDEX messages_topic_idx ON realtime.messages (topic, inserted_at);
    ALTER TABLE realtime.messages ENABLE ROW LEVEL SECURITY;
    GRANT SELECT, INSERT, UPDATE ON realtime.messages TO anon, authenticated, service_role;
  ELSIF EXISTS (SELECT FROM pg_partitioned_table WHERE partrelid = to_regclass('realtime.messages') AND partdefid = 0) THEN
    -- A dump from Supabase has partitions only for the days around it.
    CREATE TABLE realtime.messages_default PARTITION OF realtime.messages DEFAULT;
  END IF;
END $$;
ALTER TABLE realtime.messages ADD IF NOT EXISTS binary_payload bytea, OWNER TO supabase_realtime_admin;

CREATE OR REPLACE FUNCTION realtime.topic() RETURNS text LANGUAGE sql STABLE
  AS $$ SELECT nullif(current_setting('realtime.topic', true), '') $$;

-- Triggers call these, and expect that a refused message does not fail the user's statement.
CREATE OR REPLACE FUNCTION realtime.send(payload jsonb, event text, topic text, private boolean DEFAULT true) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  message_id uuid := gen_random_uuid();
BEGIN
  PERFORM set_config('realtime.topic', topic, true);
  INSERT INTO realtime.messages (id, inserted_at, extension, topic, event, private, payload)
    VALUES (message_id, clock_timestamp() AT TIME ZONE 'UTC', 'broadcast', topic, event, private,
      CASE jsonb_typeof(payload) WHEN 'object' THEN jsonb_build_object('id', message_id) || payload ELSE payload END);
EXCEPTION WHEN OTHERS THEN
  RAISE WARNING 'the broadcast was not sent: %', SQLERRM;
END $$;

CREATE OR REPLACE FUNCTION realtime.send_binary(payload bytea, event text, topic text, private boolean DEFAULT true) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  PERFORM set_config('realtime.topic', topic, true);
  INSERT INTO realtime.messages (inserted_at, extension, topic, event, private, binary_payload)
    VALUES (clock_timestamp() AT TIME ZONE 'UTC', 'broadcast', topic, event, private, payload);
EXCEPTION WHEN OTHERS THEN
  RAISE WARNING 'the broadcast was not sent: %', SQLERRM;
END $$;

CREATE OR REPLACE FUNCTION realtime.broadcast_changes(topic_name text, event_name text, operation text, table_name text, table_schema text,
  new record, old record, level text DEFAULT 'ROW') RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  IF level = 'STATEMENT' OR operation IS NULL OR operation NOT IN ('INSERT', 'UPDATE', 'DELETE') THEN
    RAISE 'realtime.broadcast_changes needs a row-level trigger on INSERT, UPDATE or DELETE';
  END IF;
  PERFORM realtime.send(jsonb_build_object('schema', table_schema, 'table', table_name, 'operation', operation, 'record', new, 'old_record', old),
    event_name, topic_name);
END $$;
