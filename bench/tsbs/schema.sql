CREATE EXTENSION IF NOT EXISTS timescaledb;
CREATE TABLE tags (id int PRIMARY KEY, hostname text NOT NULL UNIQUE, region text, rack int, os text, team text);
CREATE TABLE cpu (time timestamptz NOT NULL, tags_id int NOT NULL,
  usage_user float8, usage_system float8, usage_idle float8, usage_nice float8, usage_iowait float8,
  usage_irq float8, usage_softirq float8, usage_steal float8, usage_guest float8, usage_guest_nice float8);
SELECT create_hypertable('cpu', by_range('time', interval '12 hours'));
CREATE UNIQUE INDEX ON cpu (tags_id, time DESC);
ALTER TABLE cpu SET (timescaledb.compress, timescaledb.compress_segmentby = 'tags_id', timescaledb.compress_orderby = 'time DESC');
CREATE MATERIALIZED VIEW cpu_hourly WITH (timescaledb.continuous) AS
  SELECT time_bucket('1 hour', time) AS hour, tags_id, count(*), avg(usage_user), max(usage_system) FROM cpu GROUP BY 1, 2 WITH NO DATA;
-- The ages lie before all data, until the load advances them.
SELECT add_compression_policy('cpu', interval '100 years', schedule_interval => interval '5 seconds');
SELECT add_retention_policy('cpu', interval '101 years', schedule_interval => interval '5 seconds');
SELECT add_continuous_aggregate_policy('cpu_hourly', interval '101 years', interval '100 years', interval '5 seconds');
