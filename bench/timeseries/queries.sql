SELECT time_bucket(interval '1 hour', ts), avg(cpu), max(memory) FROM readings GROUP BY 1 ORDER BY 1;

SELECT time_bucket(interval '1 day', ts), device, avg(cpu), sum(requests) FROM readings GROUP BY 1, 2 ORDER BY 1, 2;

SELECT time_bucket(interval '5 minutes', ts), max(cpu) FROM readings WHERE device < 8 AND ts >= '2024-01-03' AND ts < '2024-01-05' GROUP BY 1 ORDER BY 1;

SELECT device, last(cpu, ts) FROM readings GROUP BY 1 ORDER BY 1;

SELECT time_bucket(interval '6 hours', ts), first(cpu, ts), max(cpu), min(cpu), last(cpu, ts) FROM readings GROUP BY 1 ORDER BY 1;

SELECT time_bucket(interval '1 month', ts), count(*) FROM readings WHERE cpu > 50 GROUP BY 1 ORDER BY 1;
