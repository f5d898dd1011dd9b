-- Twenty-five dashboard queries. A blank line ends each.

SELECT count(*), sum(latency), avg(latency) FROM events;

SELECT kind, sum(amount), avg(latency) FROM events GROUP BY 1 ORDER BY 1;

SELECT country, avg(latency), stddev(latency), min(latency), max(latency) FROM events GROUP BY 1 ORDER BY 1;

SELECT device, var_pop(latency) FROM events GROUP BY 1 ORDER BY 2 DESC LIMIT 10;

SELECT country, corr(amount, amount + latency), regr_slope(amount, amount + latency) FROM events GROUP BY 1 ORDER BY 1;

SELECT user_id, sum(latency) FROM events GROUP BY 1 ORDER BY 2 DESC LIMIT 20;

SELECT floor(extract(epoch FROM ts) / 3600) * 3600 AS bucket, count(*) FROM events GROUP BY 1 ORDER BY 1;

SELECT to_timestamp(floor(extract(epoch FROM ts) / 900) * 900) AS bucket, avg(latency) FROM events GROUP BY 1 ORDER BY 2 DESC LIMIT 10;

SELECT date_trunc('day', ts) AS bucket, count(*), sum(amount) FROM events GROUP BY 1 ORDER BY 1;

SELECT date_trunc('week', ts) AS bucket, kind, count(*) FROM events GROUP BY 1, 2 ORDER BY 1, 2;

SELECT date_bin(interval '6 hours', ts, timestamptz '2026-01-01 00:00:00+00') AS bucket, max(latency) FROM events GROUP BY 1 ORDER BY 1;

SELECT extract(dow FROM ts) AS d, extract(hour FROM ts) AS h, count(*) FROM events GROUP BY 1, 2 ORDER BY 1, 2;

SELECT count(*), avg(latency) FROM events WHERE ts >= '2026-06-23 00:00:00+00';

SELECT country, kind, count(*), sum(amount) FROM events WHERE ts >= timestamptz '2026-06-30 00:00:00+00' - interval '7 days' GROUP BY 1, 2 ORDER BY 1, 2;

SELECT date_trunc('hour', ts) AS bucket, count(*) FILTER (WHERE kind = 'error') AS errors, count(*) FROM events WHERE ts >= '2026-06-01 00:00:00+00' AND ts < '2026-06-02 00:00:00+00' GROUP BY 1 ORDER BY 1;

SELECT id, ts, latency FROM events WHERE kind = 'error' ORDER BY ts DESC LIMIT 50;

SELECT ts::date AS bucket, count(DISTINCT user_id) FROM events WHERE ts >= '2026-06-01 00:00:00+00' GROUP BY 1 ORDER BY 1;

SELECT props->>'plan' AS plan, count(*), sum(amount) FROM events GROUP BY 1 ORDER BY 1;

SELECT country, count(*) FROM events WHERE (props->'client'->>'os') = 'linux' GROUP BY 1 ORDER BY 1;

SELECT kind, avg((props->>'bytes')::float8) FROM events GROUP BY 1 ORDER BY 1;

SELECT kind, percentile_cont(0.95) WITHIN GROUP (ORDER BY latency) FROM events GROUP BY 1 ORDER BY 1;

SELECT floor(latency / 50) AS bucket, count(*) FROM events WHERE latency < 1000 GROUP BY 1 ORDER BY 1;

SELECT bucket, avg(total) OVER (ORDER BY bucket ROWS 6 PRECEDING) FROM (SELECT ts::date AS bucket, sum(amount) AS total FROM events GROUP BY 1) d ORDER BY 1;

SELECT max(smooth) FROM (SELECT avg(latency) OVER (PARTITION BY device ORDER BY ts ROWS 19 PRECEDING) AS smooth FROM events) w;

SELECT max(smooth) FROM (SELECT avg(latency) OVER (PARTITION BY country ORDER BY ts RANGE interval '1 day' PRECEDING) AS smooth FROM events WHERE kind = 'purchase') w;
