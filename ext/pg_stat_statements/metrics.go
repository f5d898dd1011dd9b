package statements

import (
	"datapunk/catalog/desc"
	"datapunk/ext"
)

var metrics = []ext.MetricSet{{Name: name, Labels: []string{"user", "datname", "queryid"}, Ranked: true, Rows: metricRows,
	Metrics: []ext.Metric{
		ext.Counter.Named("calls_total", "Executions of a top-level statement."),
		ext.Counter.Named("seconds_total", "Time spent in it."),
		ext.Counter.Named("rows_total", "Rows that it returned or changed.")}}}

func metricRows(s ext.Session) (rows []ext.Row, err error) {
	if !preloaded(s.Setting) {
		return nil, nil
	}
	t, err := tableOf(s)
	if err != nil {
		return nil, err
	}
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	for _, e := range t.snapshot().Entries {
		database, _ := snapshot.Get(desc.ClassDatabase, e.Database).(*desc.Database)
		if role := snapshot.Role(e.User); e.TopLevel && role != nil && database != nil {
			rows = append(rows, ext.Row{role.Name, database.Name, e.ID, e.Calls, e.Total / 1000, e.Rows, e.Total})
		}
	}
	return rows, nil
}
