package resource

import "datapunk/ext"

var usageMetrics = ext.MetricSet{Name: "datapunk_resource", Labels: []string{"resource_group", "usename", "datname"}, Ranked: true,
	Metrics: []ext.Metric{
		ext.Counter.Named("statements_total", "Statements admitted under resource control."),
		ext.Counter.Named("cpu_seconds_total", "Their estimated CPU time."),
		ext.Counter.Named("written_bytes_total", "Their rows and index entries, before compression."),
		ext.Counter.Named("queued_seconds_total", "Time in the queues of concurrency limits."),
		ext.Counter.Named("throttled_seconds_total", "Delays by CPU shares and rate limits."),
		ext.Counter.Named("runaways_total", "Statements that reached a runaway limit.")},
	Query: `SELECT coalesce(resource_group, ''), usename, datname, sum(statements)::int8, sum(cpu_seconds), sum(written_bytes)::int8,
		sum(queued_seconds), sum(throttled_seconds), sum(runaways)::int8, sum(cpu_seconds) FROM pg_datapunk.resource_usage GROUP BY 1, 2, 3`}

var quotaMetrics = ext.MetricSet{Name: "datapunk_quota", Labels: []string{"scope", "name"}, Ranked: true,
	Metrics: []ext.Metric{
		ext.Gauge.Named("active_statements", "Statements that count towards a concurrency limit."),
		ext.Gauge.Named("queued_statements", "Statements that wait for it."),
		ext.Gauge.Named("memory_bytes", "Work memory under a limit."),
		ext.Gauge.Named("storage_bytes", "Storage under a limit."),
		ext.Gauge.Named("storage_limit_bytes", "That limit."),
		ext.Counter.Named("refused_total", "Statements that a concurrency, rate or storage limit refused.")},
	Query: `SELECT scope, name, active, queued, memory_bytes, storage_bytes, max_storage, refused, refused + coalesce(active + queued, 0)
		FROM pg_datapunk.quota_usage`}
