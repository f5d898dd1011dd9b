SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
CREATE EXTENSION IF NOT EXISTS timescaledb WITH SCHEMA public;
COMMENT ON EXTENSION timescaledb IS 'Hypertables, time buckets and continuous aggregates';
CREATE EXTENSION IF NOT EXISTS citus WITH SCHEMA pg_catalog;
COMMENT ON EXTENSION citus IS 'Distributed tables';
CREATE EXTENSION IF NOT EXISTS datapunk_auth WITH SCHEMA pg_catalog;
COMMENT ON EXTENSION datapunk_auth IS 'configuration and outgoing mail of sign-in';
CREATE EXTENSION IF NOT EXISTS datapunk_compliance WITH SCHEMA pg_catalog;
COMMENT ON EXTENSION datapunk_compliance IS 'erasure receipts, legal holds and retention policies';
CREATE EXTENSION IF NOT EXISTS datapunk_console WITH SCHEMA pg_catalog;
COMMENT ON EXTENSION datapunk_console IS 'saved queries and dashboards of the console';
CREATE EXTENSION IF NOT EXISTS datapunk_functions WITH SCHEMA pg_catalog;
COMMENT ON EXTENSION datapunk_functions IS 'Edge Functions and their secrets';
CREATE EXTENSION IF NOT EXISTS datapunk_pipeline WITH SCHEMA pg_catalog;
COMMENT ON EXTENSION datapunk_pipeline IS 'definitions and positions of pipelines';
CREATE EXTENSION IF NOT EXISTS datapunk_sink WITH SCHEMA pg_catalog;
COMMENT ON EXTENSION datapunk_sink IS 'definitions and positions of sinks and tracked tables';
CREATE SCHEMA pgmq;
ALTER SCHEMA pgmq OWNER TO postgres;
CREATE EXTENSION IF NOT EXISTS pgmq WITH SCHEMA pgmq;
COMMENT ON EXTENSION pgmq IS 'message queues with visibility timeouts';
COPY _timescaledb_config.dumped_buckets (view, state, buckets) FROM stdin;
\.
COPY datapunk_auth.dumped_objects (batch) FROM stdin;
\.
COPY datapunk_compliance.dumped_objects (batch) FROM stdin;
\.
COPY datapunk_console.dumped_objects (batch) FROM stdin;
\.
COPY datapunk_functions.dumped_objects (batch) FROM stdin;
\.
COPY datapunk_pipeline.dumped_objects (batch) FROM stdin;
\.
COPY datapunk_sink.dumped_objects (batch) FROM stdin;
\.
COPY datapunk_timescaledb.dumped_objects (batch) FROM stdin;
\.
COPY pgmq.meta (queue_name, is_partitioned, is_unlogged, created_at, retention, dead_letter_queue, max_reads) FROM stdin;
\.
