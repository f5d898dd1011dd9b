CREATE FUNCTION pgmq.read_grouped(queue_name text, vt int, qty int)
  RETURNS SETOF pgmq.message_record LANGUAGE c AS '$libdir/pgmq', 'read_grouped';
CREATE FUNCTION pgmq.read_grouped_rr(queue_name text, vt int, qty int)
  RETURNS SETOF pgmq.message_record LANGUAGE c AS '$libdir/pgmq', 'read_grouped_rr';
CREATE FUNCTION pgmq.read_grouped_head(queue_name text, vt int, qty int)
  RETURNS SETOF pgmq.message_record LANGUAGE c AS '$libdir/pgmq', 'read_grouped_head';
CREATE FUNCTION pgmq.read_grouped_with_poll(queue_name text, vt int, qty int, max_poll_seconds int DEFAULT 5, poll_interval_ms int DEFAULT 100)
  RETURNS SETOF pgmq.message_record LANGUAGE c AS '$libdir/pgmq', 'read_grouped_with_poll';
CREATE FUNCTION pgmq.read_grouped_rr_with_poll(queue_name text, vt int, qty int, max_poll_seconds int DEFAULT 5, poll_interval_ms int DEFAULT 100)
  RETURNS SETOF pgmq.message_record LANGUAGE c AS '$libdir/pgmq', 'read_grouped_rr_with_poll';
CREATE FUNCTION pgmq.read_grouped_head_with_poll(queue_name text, vt int, qty int, max_poll_seconds int DEFAULT 5, poll_interval_ms int DEFAULT 100)
  RETURNS SETOF pgmq.message_record LANGUAGE c AS '$libdir/pgmq', 'read_grouped_head_with_poll';
CREATE FUNCTION pgmq.create_fifo_index(queue_name text)
  RETURNS void LANGUAGE c AS '$libdir/pgmq', 'create_fifo_index';
CREATE FUNCTION pgmq.create_fifo_indexes_all() RETURNS void LANGUAGE sql
  AS 'SELECT pg_catalog.count(pgmq.create_fifo_index(queue_name::pg_catalog.text)) FROM pgmq.meta';
