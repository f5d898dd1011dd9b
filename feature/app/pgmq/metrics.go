package pgmq

import "datapunk/ext"

// queueMetrics returns the text of a pgmq.metrics_result. Its total is null without a privilege on the queue's sequence.
func queueMetrics(q queue, _ ext.Row) (any, error) {
	rows, err := query(q.s, `SELECT ($1, count(*), extract(epoch FROM now() - max(enqueued_at))::int, extract(epoch FROM now() - min(enqueued_at))::int,
		(SELECT coalesce(pg_sequence_last_value(s::regclass), 0) FROM pg_get_serial_sequence($2, 'msg_id') s WHERE has_sequence_privilege(s, 'SELECT, USAGE')),
		to_json(now()) #>> '{}', count(*) FILTER (WHERE vt <= (SELECT clock_timestamp())))::text FROM `+q.table(), q.name, q.table())
	if err != nil {
		return nil, err
	}
	return rows[0][0], nil
}

var metrics = []ext.MetricSet{{Name: "datapunk_queue", Labels: []string{"queue"}, PerDatabase: true, Ranked: true,
	Metrics: []ext.Metric{
		ext.Gauge.Named("messages", "Messages in a queue of pgmq."),
		ext.MaxGauge.Named("oldest_message_age_seconds", "The age of its oldest message.")},
	Rows: func(s ext.Session) (all []ext.Row, err error) {
		tables, err := storedTables(s, "q_")
		for _, t := range tables {
			measure := func() error {
				rows, err := query(s, "SELECT $1, count(*), now() - min(enqueued_at), count(*) FROM "+t.qualified(), t.queue)
				all = append(all, rows...)
				return err
			}
			_ = s.Try(func() error { return s.As(t.Owner, measure) }) // a queue that cannot be read has no sample
		}
		return all, err
	}}}
