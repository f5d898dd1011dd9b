package caches

import (
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/kv"
	"datapunk/types"
)

// Keys are users' data, so these views show only counts.

var warmingView = ext.View{OID: 15390, Name: "warming", Grantee: ext.ReadAllStats, Rows: warmingRows,
	Comment: "The last 32 runs that warmed this node's row cache.",
	Columns: []ext.Column{
		{Name: "reason", Type: types.Text, Comment: "restart, failover or forecast."},
		{Name: "state", Type: types.Text, Comment: "running, done, capped (it has filled its share of the cache) or cancelled."},
		{Name: "started_at", Type: types.Timestamptz, Comment: "When it began."},
		{Name: "finished_at", Type: types.Timestamptz, Comment: "When it ended, to the second."},
		{Name: "keys", Type: types.Int8, Comment: "The keys in its list."},
		{Name: "pending_keys", Type: types.Int8, Comment: "Those that it has yet to read."},
		{Name: "rows", Type: types.Int8, Comment: "Rows that it loaded or found in the cache."},
		{Name: "bytes", Type: types.Int8, Comment: "Their size."},
		{Name: "error", Type: types.Text, Comment: "The last error in reading; only superusers see its text."},
	}}

var forecastView = ext.View{OID: 15394, Name: "warming_forecast", Grantee: ext.ReadAllStats, Rows: forecastRows,
	Comment: "The reads by key that this node expects in the current database, in this time slot and the next. Needs datapunk.warming = predictive.",
	Columns: []ext.Column{
		{Name: "relid", Type: types.Oid, Comment: "The table or index."},
		{Name: "relname", Type: types.Text, Comment: "Its name."},
		{Name: "starts_at", Type: types.Timestamptz, Comment: "The start of the slot."},
		{Name: "period", Type: types.IntervalType, Comment: "The learned period of the relation's load."},
		{Name: "keys", Type: types.Int8, Comment: "How many keys are expected."},
		{Name: "probability", Type: types.Float8, Comment: "The mean probability that such a key is read."},
		{Name: "read_keys", Type: types.Int8, Comment: "How many of them have been read in the slot, as of the last datapunk.warming_interval."},
	}}

var warmingMetrics = ext.MetricSet{Name: "datapunk_warming", Labels: []string{"reason"},
	Query: `SELECT DISTINCT ON (reason) reason, pending_keys, rows, bytes FROM pg_datapunk.warming ORDER BY reason, started_at DESC`,
	Metrics: []ext.Metric{
		ext.Gauge.Named("pending_keys", "Keys that the latest run has yet to read."),
		ext.Gauge.Named("rows", "Rows that it loaded or found in the cache."),
		ext.Gauge.Named("bytes", "Size of those rows."),
	}}

func warmingRows(s ext.Session, _ func(string) bool) (list []ext.Row, _ error) {
	for _, r := range engine.MonitorOf(s.Host()).Warmer().Runs() {
		var failure any
		if r.Err != nil {
			if failure = "<insufficient privilege>"; s.Superuser() {
				failure = ext.ErrorText(r.Err)
			}
		}
		list = append(list, ext.Row{r.Reason, r.State, r.Started, r.Finished, r.Keys, r.Pending, r.Rows, r.Bytes, failure})
	}
	return list, nil
}

func forecastRows(s ext.Session, _ func(string) bool) (list []ext.Row, _ error) {
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	relations := map[kv.StorageID]*desc.Relation{}
	for o := range snapshot.LocalObjects() {
		// A primary key is stored in its table.
		if r, ok := o.(*desc.Relation); ok && (r.Index == nil || relations[kv.StorageID(r.Storage)] == nil) {
			relations[kv.StorageID(r.Storage)] = r
		}
	}
	for _, f := range engine.MonitorOf(s.Host()).Warmer().Forecasts() {
		if r := relations[f.Storage]; r != nil {
			list = append(list, ext.Row{int64(r.OID), r.Name, f.Start, f.Period, f.Keys, f.Probability, f.Read})
		}
	}
	return list, nil
}
