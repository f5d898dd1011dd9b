-- A TimescaleDB database for TestTimescaleDB. @owner and @reader are roles. A semicolon at the end of a line ends a request.
CREATE EXTENSION IF NOT EXISTS timescaledb;
CREATE SCHEMA "Plant" AUTHORIZATION @owner;
CREATE TABLE devices (id int PRIMARY KEY, site text);
INSERT INTO devices VALUES (0, 'north'), (1, 'south'), (2, 'south');
CREATE TABLE readings (gone int, at timestamptz NOT NULL, device int REFERENCES devices, v int CHECK (v >= 0), note text DEFAULT 'it''s',
  twice int GENERATED ALWAYS AS (v * 2) STORED, serial bigserial, PRIMARY KEY (device, at));
ALTER TABLE readings DROP gone;
SELECT create_hypertable('readings', by_range('at', interval '1 day'));
CREATE INDEX readings_large ON readings (v) WHERE v > 100;
COMMENT ON TABLE readings IS 'raw';
INSERT INTO readings (at, device, v) SELECT t, d, extract(hour FROM t) + d FROM generate_series(timestamptz '2024-03-25Z', '2024-04-05 23:00Z', '1 hour') t, generate_series(0, 2) d;
CREATE FUNCTION shout() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN new.note := upper(new.note); RETURN new; END';
CREATE TRIGGER shout BEFORE INSERT ON readings FOR EACH ROW EXECUTE FUNCTION shout();
ALTER TABLE readings SET (timescaledb.compress, timescaledb.segmentby = 'device', timescaledb.orderby = 'at DESC, v NULLS FIRST');
GRANT SELECT ON readings TO @reader;

CREATE MATERIALIZED VIEW hourly WITH (timescaledb.continuous, timescaledb.materialized_only = false) AS
  SELECT time_bucket('1 hour', at) AS hour, device, sum(v) AS total, count(*) FROM readings GROUP BY 1, 2 WITH NO DATA;
CREATE MATERIALIZED VIEW daily WITH (timescaledb.continuous, timescaledb.create_group_indexes = false) AS
  SELECT time_bucket('1 day', hour) AS day, device, sum(total) AS total FROM hourly GROUP BY 1, 2 WITH NO DATA;
CREATE MATERIALIZED VIEW by_site ("Day") WITH (timescaledb.continuous) AS
  SELECT time_bucket('1 day', at, 'Europe/Berlin'), site, max(v), last(note, at) FROM readings JOIN devices ON id = device GROUP BY 1, 2 HAVING count(*) > 2 WITH NO DATA;
CREATE MATERIALIZED VIEW wrapped WITH (timescaledb.continuous) AS
  SELECT time_bucket('2 days', at) + interval '1 day' AS middle, sum(v) FROM readings GROUP BY time_bucket('2 days', at), device WITH NO DATA;
CREATE MATERIALIZED VIEW by_key WITH (timescaledb.continuous) AS
  SELECT time_bucket('7 days', at) AS week, site, count(*) FROM readings JOIN devices ON id = device GROUP BY 1, id;
CALL refresh_continuous_aggregate('hourly', NULL, '2024-04-04Z');
CALL refresh_continuous_aggregate('daily', NULL, '2024-04-03Z');
CALL refresh_continuous_aggregate('by_site', NULL, NULL);
CALL refresh_continuous_aggregate('wrapped', NULL, NULL);
ALTER MATERIALIZED VIEW hourly RENAME count TO n;
CREATE INDEX daily_total ON daily (total DESC);
ALTER MATERIALIZED VIEW daily SET (timescaledb.compress, timescaledb.segmentby = 'device');
SELECT count(compress_chunk(c)) FROM show_chunks('daily') c;
GRANT SELECT ON hourly TO @reader;
COMMENT ON VIEW hourly IS 'sums';
COMMENT ON COLUMN hourly.total IS 'of v';
CREATE VIEW busiest AS SELECT max(total) FROM daily;
CREATE MATERIALIZED VIEW summary AS SELECT count(*) FROM hourly;

SELECT count(*) FROM drop_chunks('readings', timestamptz '2024-03-28Z');
SELECT count(compress_chunk(c)) FROM show_chunks('readings', older_than => timestamptz '2024-04-02Z') c;
INSERT INTO readings (at, device, v) VALUES ('2024-03-30 10:30Z', 1, 1000), ('2024-04-03 10:30Z', 2, 500);
DELETE FROM readings WHERE at = '2024-03-31 05:00Z';
UPDATE devices SET site = 'east' WHERE id = 0;
SELECT set_chunk_time_interval('readings', interval '3 days');
INSERT INTO readings (at, device, v) VALUES ('2024-04-06 01:00Z', 1, 1), ('2024-04-20Z', 1, 2);

CREATE TABLE "Plant"."Ticks" (tick bigint NOT NULL, sensor text, v float8);
SELECT create_hypertable('"Plant"."Ticks"', 'tick', 'sensor', 2, chunk_time_interval => 100, create_default_indexes => false);
CREATE FUNCTION "Plant".tick() RETURNS bigint LANGUAGE sql STABLE AS 'SELECT 1000::bigint';
SELECT set_integer_now_func('"Plant"."Ticks"', '"Plant".tick');
INSERT INTO "Plant"."Ticks" SELECT g, 's' || g % 5, g / 8.0 FROM generate_series(-50, 499) g;
ALTER TABLE "Plant"."Ticks" SET (timescaledb.compress);
SELECT count(compress_chunk(c)) FROM show_chunks('"Plant"."Ticks"', older_than => 200) c;
CREATE MATERIALIZED VIEW "Plant"."Tens" WITH (timescaledb.continuous) AS SELECT time_bucket(10, tick) AS ten, avg(v) FROM "Plant"."Ticks" GROUP BY 1;
UPDATE "Plant"."Ticks" SET v = 0 WHERE tick = 255;
ALTER TABLE "Plant"."Ticks" OWNER TO @owner;
ALTER MATERIALIZED VIEW "Plant"."Tens" OWNER TO @owner;
CREATE TABLE days (day date PRIMARY KEY, v int) WITH (tsdb.hypertable, tsdb.partition_column = 'day', tsdb.columnstore = false);
INSERT INTO days VALUES ('1969-12-01', 1), ('2024-01-01', 2);
CREATE TABLE holidays (day date REFERENCES days);
INSERT INTO holidays VALUES ('2024-01-01');
CREATE MATERIALIZED VIEW months WITH (timescaledb.continuous) AS SELECT time_bucket('1 month', day) AS month, sum(v) FROM days GROUP BY 1;
INSERT INTO days VALUES ('1969-12-31', 5);

CREATE TABLE events (id uuid PRIMARY KEY, body jsonb) WITH (tsdb.hypertable, tsdb.partition_column = 'id', tsdb.columnstore = false);
CREATE INDEX ON events USING gin (body);
INSERT INTO events SELECT to_uuidv7(t), '{"a": 1}' FROM generate_series(timestamptz '2024-01-01Z', '2024-01-20Z', '1 day') t;
ALTER TABLE events SET (timescaledb.compress);
SELECT count(compress_chunk(c)) FROM show_chunks('events') c;
CREATE MATERIALIZED VIEW event_days WITH (timescaledb.continuous) AS SELECT time_bucket('1 day', id) AS day, count(*) FROM events GROUP BY 1;

CREATE PROCEDURE tidy(job int, config jsonb) LANGUAGE sql AS 'SELECT 1';
SELECT add_job('tidy', '2 hours', config => '{"limit": 10}', initial_start => '2100-01-01Z', job_name => 'Tidy up');
SELECT alter_job(add_retention_policy('readings', interval '30 days', initial_start => '2100-01-01Z'), scheduled => false, max_runtime => '7 minutes');
SELECT add_compression_policy('readings', interval '7 days', schedule_interval => '3 hours', initial_start => '2100-01-01Z');
SELECT add_continuous_aggregate_policy('hourly', interval '3 days', interval '1 hour', '30 minutes', initial_start => '2100-01-01Z');
SELECT add_retention_policy('daily', interval '200 years');
SELECT add_retention_policy('"Plant"."Ticks"', 5000);
SELECT add_continuous_aggregate_policy('"Plant"."Tens"', 100, NULL, '1 hour', initial_start => '2100-01-01Z');
REFRESH MATERIALIZED VIEW summary;
