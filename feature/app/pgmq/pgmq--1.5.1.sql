-- Queues and archives are typed tables. They depend on the extension without being its members, so pg_dump includes them.
CREATE TYPE pgmq.message_record AS (msg_id bigint, read_ct int, enqueued_at timestamptz, vt timestamptz, message jsonb, headers jsonb);
CREATE TYPE pgmq.archive_record AS (msg_id bigint, read_ct int, enqueued_at timestamptz, archived_at timestamptz, vt timestamptz, message jsonb, headers jsonb);
CREATE TYPE pgmq.queue_record AS (queue_name varchar, is_partitioned boolean, is_unlogged boolean, created_at timestamptz);
CREATE TYPE pgmq.metrics_result AS (queue_name text, queue_length bigint, newest_msg_age_sec int, oldest_msg_age_sec int, total_messages bigint,
  scrape_time timestamptz, queue_visible_length bigint);

CREATE TABLE pgmq.meta (
  queue_name varchar PRIMARY KEY,
  is_partitioned boolean NOT NULL,
  is_unlogged boolean NOT NULL,
  created_at timestamptz NOT NULL DEFAULT pg_catalog.now(),
  retention text, -- of partitions: a number of messages or an interval
  dead_letter_queue text,
  max_reads int
);
SELECT pg_catalog.pg_extension_config_dump('pgmq.meta'::regclass, ''::text);
GRANT SELECT ON pgmq.meta TO PUBLIC;
GRANT INSERT, UPDATE, DELETE ON pgmq.meta TO @extowner@ WITH GRANT OPTION;
-- A dump keeps the schema's owner, but not the extension's.
DO $$ BEGIN
  EXECUTE (SELECT pg_catalog.concat('GRANT INSERT, UPDATE, DELETE ON pgmq.meta TO ', nspowner::pg_catalog.regrole, ' WITH GRANT OPTION')
    FROM pg_catalog.pg_namespace WHERE nspname OPERATOR(pg_catalog.=) 'pgmq');
END $$;
GRANT USAGE ON SCHEMA pgmq TO pg_monitor;

-- BEGIN DEFINITIONS

CREATE FUNCTION pgmq.send(queue_name text, msg jsonb) RETURNS SETOF bigint LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION pgmq.send(queue_name text, msg jsonb, delay int) RETURNS SETOF bigint LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION pgmq.send(queue_name text, msg jsonb, delay timestamptz) RETURNS SETOF bigint LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION pgmq.send(queue_name text, msg jsonb, headers jsonb) RETURNS SETOF bigint LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION pgmq.send(queue_name text, msg jsonb, headers jsonb, delay int) RETURNS SETOF bigint LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION pgmq.send(queue_name text, msg jsonb, headers jsonb, delay timestamptz) RETURNS SETOF bigint LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION pgmq.send_batch(queue_name text, msgs jsonb[]) RETURNS SETOF bigint LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION pgmq.send_batch(queue_name text, msgs jsonb[], delay int) RETURNS SETOF bigint LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION pgmq.send_batch(queue_name text, msgs jsonb[], delay timestamptz) RETURNS SETOF bigint LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION pgmq.send_batch(queue_name text, msgs jsonb[], headers jsonb[]) RETURNS SETOF bigint LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION pgmq.send_batch(queue_name text, msgs jsonb[], headers jsonb[], delay int) RETURNS SETOF bigint LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION pgmq.send_batch(queue_name text, msgs jsonb[], headers jsonb[], delay timestamptz) RETURNS SETOF bigint LANGUAGE c AS 'MODULE_PATHNAME';

CREATE FUNCTION pgmq.read(queue_name text, vt int, qty int, conditional jsonb DEFAULT '{}')
  RETURNS SETOF pgmq.message_record LANGUAGE c AS 'MODULE_PATHNAME', 'read';
CREATE FUNCTION pgmq.read_with_poll(queue_name text, vt int, qty int, max_poll_seconds int DEFAULT 5, poll_interval_ms int DEFAULT 100, conditional jsonb DEFAULT '{}')
  RETURNS SETOF pgmq.message_record LANGUAGE c AS 'MODULE_PATHNAME', 'read_with_poll';
CREATE FUNCTION pgmq.pop(queue_name text, qty int DEFAULT 1)
  RETURNS SETOF pgmq.message_record LANGUAGE c AS 'MODULE_PATHNAME', 'pop';
CREATE FUNCTION pgmq.set_vt(queue_name text, msg_id bigint, vt int)
  RETURNS SETOF pgmq.message_record LANGUAGE c AS 'MODULE_PATHNAME', 'set_vt';
CREATE FUNCTION pgmq.delete(queue_name text, msg_id bigint)
  RETURNS boolean LANGUAGE c AS 'MODULE_PATHNAME', 'delete';
CREATE FUNCTION pgmq.delete(queue_name text, msg_ids bigint[])
  RETURNS SETOF bigint LANGUAGE c AS 'MODULE_PATHNAME', 'delete_batch';
CREATE FUNCTION pgmq.archive(queue_name text, msg_id bigint)
  RETURNS boolean LANGUAGE c AS 'MODULE_PATHNAME', 'archive';
CREATE FUNCTION pgmq.archive(queue_name text, msg_ids bigint[])
  RETURNS SETOF bigint LANGUAGE c AS 'MODULE_PATHNAME', 'archive_batch';
CREATE FUNCTION pgmq.purge_queue(queue_name text)
  RETURNS bigint LANGUAGE c AS 'MODULE_PATHNAME', 'purge';
CREATE FUNCTION pgmq.metrics(queue_name text)
  RETURNS pgmq.metrics_result LANGUAGE c AS 'MODULE_PATHNAME', 'metrics';

CREATE FUNCTION pgmq.create(queue_name text)
  RETURNS void LANGUAGE c AS 'MODULE_PATHNAME', 'create';
CREATE FUNCTION pgmq.create_non_partitioned(queue_name text)
  RETURNS void LANGUAGE c AS 'MODULE_PATHNAME', 'create';
CREATE FUNCTION pgmq.create_unlogged(queue_name text)
  RETURNS void LANGUAGE c AS 'MODULE_PATHNAME', 'create_unlogged';
CREATE FUNCTION pgmq.create_partitioned(queue_name text, partition_interval text DEFAULT '10000', retention_interval text DEFAULT '100000')
  RETURNS void LANGUAGE c AS 'MODULE_PATHNAME', 'create_partitioned';
CREATE FUNCTION pgmq.convert_archive_partitioned(table_name text, partition_interval text DEFAULT '10000', retention_interval text DEFAULT '100000', leading_partition int DEFAULT 10)
  RETURNS void LANGUAGE c AS 'MODULE_PATHNAME', 'convert_archive';
CREATE FUNCTION pgmq.detach_archive(queue_name text)
  RETURNS void LANGUAGE c AS 'MODULE_PATHNAME', 'detach_archive';
CREATE FUNCTION pgmq.drop_queue(queue_name text)
  RETURNS boolean LANGUAGE c AS 'MODULE_PATHNAME', 'drop';
CREATE FUNCTION pgmq.drop_queue(queue_name text, partitioned boolean)
  RETURNS boolean LANGUAGE c AS 'MODULE_PATHNAME', 'drop';
CREATE FUNCTION pgmq.set_dead_letter_queue(queue_name text, dead_letter_queue text, max_reads int DEFAULT 5)
  RETURNS void LANGUAGE c AS 'MODULE_PATHNAME', 'set_dead_letter_queue';
CREATE FUNCTION pgmq.redrive(dead_letter_queue text, queue_name text)
  RETURNS bigint LANGUAGE c AS 'MODULE_PATHNAME', 'redrive';
CREATE FUNCTION pgmq.format_table_name(queue_name text, prefix text)
  RETURNS text LANGUAGE c AS 'MODULE_PATHNAME', 'format_table_name';
CREATE FUNCTION pgmq.validate_queue_name(queue_name text)
  RETURNS void LANGUAGE c AS 'MODULE_PATHNAME', 'validate_queue_name';
CREATE FUNCTION pgmq.acquire_queue_lock(queue_name text)
  RETURNS void LANGUAGE c AS 'MODULE_PATHNAME', 'lock';

CREATE FUNCTION pgmq.list_queues() RETURNS SETOF pgmq.queue_record LANGUAGE sql STABLE
  AS 'SELECT queue_name, is_partitioned, is_unlogged, created_at FROM pgmq.meta ORDER BY created_at, queue_name';
CREATE FUNCTION pgmq.metrics_all() RETURNS SETOF pgmq.metrics_result LANGUAGE sql
  AS 'SELECT m.* FROM pgmq.list_queues() q, pgmq.metrics(q.queue_name::text) m';

CREATE FUNCTION pgmq.read_grouped(queue_name text, vt int, qty int)
  RETURNS SETOF pgmq.message_record LANGUAGE c AS 'MODULE_PATHNAME', 'read_grouped';
CREATE FUNCTION pgmq.read_grouped_rr(queue_name text, vt int, qty int)
  RETURNS SETOF pgmq.message_record LANGUAGE c AS 'MODULE_PATHNAME', 'read_grouped_rr';
CREATE FUNCTION pgmq.read_grouped_head(queue_name text, vt int, qty int)
  RETURNS SETOF pgmq.message_record LANGUAGE c AS 'MODULE_PATHNAME', 'read_grouped_head';
CREATE FUNCTION pgmq.read_grouped_with_poll(queue_name text, vt int, qty int, max_poll_seconds int DEFAULT 5, poll_interval_ms int DEFAULT 100)
  RETURNS SETOF pgmq.message_record LANGUAGE c AS 'MODULE_PATHNAME', 'read_grouped_with_poll';
CREATE FUNCTION pgmq.read_grouped_rr_with_poll(queue_name text, vt int, qty int, max_poll_seconds int DEFAULT 5, poll_interval_ms int DEFAULT 100)
  RETURNS SETOF pgmq.message_record LANGUAGE c AS 'MODULE_PATHNAME', 'read_grouped_rr_with_poll';
CREATE FUNCTION pgmq.read_grouped_head_with_poll(queue_name text, vt int, qty int, max_poll_seconds int DEFAULT 5, poll_interval_ms int DEFAULT 100)
  RETURNS SETOF pgmq.message_record LANGUAGE c AS 'MODULE_PATHNAME', 'read_grouped_head_with_poll';
CREATE FUNCTION pgmq.create_fifo_index(queue_name text)
  RETURNS void LANGUAGE c AS 'MODULE_PATHNAME', 'create_fifo_index';
CREATE FUNCTION pgmq.create_fifo_indexes_all() RETURNS void LANGUAGE sql
  AS 'SELECT pg_catalog.count(pgmq.create_fifo_index(queue_name::pg_catalog.text)) FROM pgmq.meta';

-- END DEFINITIONS
