package pipeline

import "datapunk/ext"

var metrics = []ext.MetricSet{{Name: "datapunk_pipeline", Labels: []string{"pipeline"}, PerDatabase: true, Ranked: true,
	Metrics: []ext.Metric{
		ext.Gauge.Named("failing", "Whether the pipeline fails."),
		ext.Gauge.Named("paused", "Whether the pipeline is paused."),
		ext.Counter.Named("rows_loaded_total", "Rows written to the target."),
		ext.Counter.Named("rows_rejected_total", "Rows written to the error table."),
		ext.MaxGauge.Named("lag", "What is not loaded yet, in the lag_unit of datapunk.pipelines."),
		ext.MaxGauge.Named("last_commit_timestamp_seconds", "When it last loaded anything."),
		ext.Counter.Named("records_read_total", "Records read: those loaded, rejected and filtered."),
		ext.Counter.Named("records_loaded_total", "Records that took effect."),
		ext.Counter.Named("records_filtered_total", "Records dropped by the transform or a trigger.")},
	Query: `SELECT name, state = 'failing', state = 'paused', rows_loaded, rows_rejected, lag, last_commit, records_read, records_loaded, records_filtered,
		CASE state WHEN 'failing' THEN 'Infinity'::float8 ELSE rows_loaded END FROM pg_datapunk.pipelines`}}
