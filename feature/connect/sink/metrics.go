package sink

import "datapunk/ext"

var metrics = []ext.MetricSet{{Name: "datapunk_sink", Labels: []string{"sink"}, PerDatabase: true, Ranked: true,
	Metrics: []ext.Metric{
		ext.Gauge.Named("failing", "Whether the sink fails."),
		ext.Gauge.Named("paused", "Whether the sink is paused."),
		ext.Counter.Named("rows_sent_total", "Delivered rows."),
		ext.Counter.Named("rows_rejected_total", "Rows that the destination could not take."),
		ext.MaxGauge.Named("lag_bytes", "Commits that are retained for the sink."),
		ext.MaxGauge.Named("last_delivery_timestamp_seconds", "When it last sent anything.")},
	Query: `SELECT name, state = 'failing', state = 'paused', rows_sent, rows_rejected, lag_bytes, last_delivery,
		CASE state WHEN 'failing' THEN 'Infinity'::float8 ELSE rows_sent END FROM pg_datapunk.sinks WHERE name IS NOT NULL`}}
