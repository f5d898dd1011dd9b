-- pg_dump of release 0.5, without its comments.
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
CREATE FUNCTION public.squeeze(c regclass) RETURNS regclass
    LANGUAGE sql
    RETURN _timescaledb_functions.compress_chunk(c);
SET default_tablespace = '';
CREATE TABLE public.sale (
    ts timestamp without time zone NOT NULL,
    amount integer
)
PARTITION BY RANGE (ts)
WITH ("datapunk.global_unique"='on', "datapunk.auto_partition"='1 day', "datapunk.partition_schema"=_timescaledb_internal);
SET default_table_access_method = heap;
CREATE TABLE _timescaledb_internal.sale_p20240101 (
    ts timestamp without time zone NOT NULL,
    amount integer
)
WITH ("datapunk.created"='1799427771143633');
CREATE TABLE _timescaledb_internal.sale_p20240102 (
    ts timestamp without time zone NOT NULL,
    amount integer
)
WITH ("datapunk.created"='1799427771184755');
CREATE TABLE public.a (
    ts timestamp without time zone NOT NULL,
    n integer
)
PARTITION BY RANGE (ts)
WITH ("datapunk.global_unique"='on', "datapunk.auto_partition"='7 days', "datapunk.partition_schema"=_timescaledb_internal);
CREATE VIEW public.altered AS
 SELECT a.max_retries,
    a.scheduled
   FROM ( SELECT jobs.job_id
           FROM timescaledb_information.jobs
          WHERE (jobs.proc_name = 'policy_retention'::name)
         OFFSET 0) j,
    LATERAL _timescaledb_functions.alter_job(j.job_id, NULL::interval, NULL::interval, 7, NULL::interval, false, NULL::jsonb, NULL::timestamp with time zone, false, initial_start => NULL::timestamp with time zone, job_name => 'renamed'::text) a(job_id, schedule_interval, max_runtime, max_retries, scheduled, config);
CREATE TABLE public.b (
    ts timestamp without time zone NOT NULL,
    n integer
)
PARTITION BY RANGE (ts)
WITH ("datapunk.global_unique"='on', "datapunk.auto_partition"='7 days', "datapunk.partition_schema"=_timescaledb_internal);
CREATE VIEW public.compress AS
 SELECT _timescaledb_functions.add_compression_policy('public.sale'::regclass, '1 day'::interval, initial_start => '2100-01-01 00:00:00+00'::timestamp with time zone) AS add_compression_policy;
CREATE VIEW public.compressed AS
 SELECT _timescaledb_functions.compress_old_chunks(jobs.job_id, jobs.config) AS compress_old_chunks
   FROM timescaledb_information.jobs
  WHERE (jobs.proc_name = 'policy_compression'::name);
CREATE MATERIALIZED VIEW public.daily
WITH ("datapunk.keep_dropped"='on', "datapunk.bucket_column"='1', "datapunk.follow"=off, "datapunk.time_zone"='Etc/UTC') AS
 SELECT public.time_bucket('1 day'::interval, sale.ts) AS day,
    sum(sale.amount) AS sum
   FROM public.sale
  GROUP BY (public.time_bucket('1 day'::interval, sale.ts))
  WITH NO DATA;
CREATE VIEW public.hashed AS
 SELECT 1 AS done
   FROM _timescaledb_functions.add_dimension('public.a'::regclass, public.by_hash('n'::name, 2)) add_dimension(add_dimension);
CREATE VIEW public.hashed_by_name AS
 SELECT 1 AS done
   FROM _timescaledb_functions.add_dimension('public.b'::regclass, 'n'::name, 2) add_dimension(add_dimension);
CREATE TABLE public.c (
    ts timestamp without time zone NOT NULL
);
CREATE VIEW public.helpers AS
 SELECT _timescaledb_functions.has_new_defaults() AS has_new_defaults,
    _timescaledb_functions.create_hypertable('public.c'::regclass, 'ts'::name, '1 day'::text, true, false, false, NULL::name, NULL::integer) AS create_hypertable,
    (_timescaledb_functions.run_refresh_policy(('public.daily'::regclass)::oid, NULL::text, NULL::text))::text AS run_refresh_policy;
CREATE VIEW public.helpers_of_policies AS
 SELECT _timescaledb_functions.add_retention_policy('public.c'::regclass, '100 years'::text, drop_created_before => NULL::interval) AS add_retention_policy,
    _timescaledb_functions.add_compression_policy('public.c'::regclass, '100 years'::text, compress_created_before => NULL::interval) AS add_compression_policy;
CREATE VIEW public.refresh AS
 SELECT _timescaledb_functions.add_continuous_aggregate_policy('public.daily'::regclass, NULL::text, NULL::text, '1 day'::interval, initial_start => '2100-01-01 00:00:00+00'::timestamp with time zone) AS add_continuous_aggregate_policy;
CREATE VIEW public.refreshed AS
 SELECT 1 AS done
   FROM ( SELECT jobs.job_id,
            jobs.config
           FROM timescaledb_information.jobs
          WHERE (jobs.proc_name = 'policy_refresh_continuous_aggregate'::name)
         OFFSET 0) j,
    LATERAL _timescaledb_functions.refresh_in_one_batch(j.job_id, j.config) refresh_in_one_batch(refresh_in_one_batch);
CREATE VIEW public.retain AS
 SELECT _timescaledb_functions.add_retention_policy('public.sale'::regclass, '100 years'::interval, initial_start => '2100-01-01 00:00:00+00'::timestamp with time zone) AS add_retention_policy;
CREATE VIEW public.unrefresh AS
 SELECT 1 AS done
   FROM _timescaledb_functions.remove_continuous_aggregate_policy('public.daily'::regclass) remove_continuous_aggregate_policy(remove_continuous_aggregate_policy);
ALTER TABLE ONLY public.sale ATTACH PARTITION _timescaledb_internal.sale_p20240101 FOR VALUES FROM ('2024-01-01 00:00:00') TO ('2024-01-02 00:00:00');
ALTER TABLE ONLY public.sale ATTACH PARTITION _timescaledb_internal.sale_p20240102 FOR VALUES FROM ('2024-01-02 00:00:00') TO ('2024-01-03 00:00:00');
COPY _timescaledb_config.dumped_buckets (view, state, buckets) FROM stdin;
public.daily	{"invalid":[{"First":-9223372036854775808,"Last":9223372036854775807}]}	\N
\.
COPY _timescaledb_internal.sale_p20240101 (ts, amount) FROM stdin;
2024-01-01 12:00:00	1
\.
COPY _timescaledb_internal.sale_p20240102 (ts, amount) FROM stdin;
2024-01-02 12:00:00	2
\.
COPY datapunk_timescaledb.dumped_objects (batch) FROM stdin;
\.
CREATE INDEX sale_ts_idx ON ONLY public.sale USING btree (ts DESC);
CREATE INDEX sale_p20240101_ts_idx ON _timescaledb_internal.sale_p20240101 USING btree (ts DESC);
CREATE INDEX sale_p20240102_ts_idx ON _timescaledb_internal.sale_p20240102 USING btree (ts DESC);
CREATE INDEX a_ts_idx ON ONLY public.a USING btree (ts DESC);
CREATE INDEX b_ts_idx ON ONLY public.b USING btree (ts DESC);
CREATE INDEX daily_day_idx ON public.daily USING btree (day DESC);
ALTER INDEX public.sale_ts_idx ATTACH PARTITION _timescaledb_internal.sale_p20240101_ts_idx;
ALTER INDEX public.sale_ts_idx ATTACH PARTITION _timescaledb_internal.sale_p20240102_ts_idx;
REVOKE ALL ON FUNCTION _timescaledb_functions.compress_chunk(uncompressed_chunk regclass, if_not_compressed boolean) FROM PUBLIC;
REVOKE ALL ON FUNCTION _timescaledb_functions.has_new_defaults() FROM PUBLIC;
REVOKE ALL ON PROCEDURE _timescaledb_functions.convert_to_columnstore(IN chunk regclass, IN if_not_columnstore boolean) FROM PUBLIC;
REVOKE ALL ON FUNCTION _timescaledb_functions.run_refresh_policy(oid, text, text) FROM PUBLIC;
REFRESH MATERIALIZED VIEW public.daily;
