package recovery

import (
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
)

var drillColumns = []ext.Column{
	{Name: "started", Type: types.Timestamptz, Comment: "When the drill began."},
	{Name: "passed", Type: types.BoolType, Comment: "Whether the latest backup and the whole archive gave a sound copy."},
	{Name: "problem", Type: types.Text, Comment: "Why it failed."},
	{Name: "backup", Type: types.Text, Comment: "The backup that was used."},
	{Name: "replayed_commits", Type: types.Int8, Comment: "Commits that were replayed from the archive."},
	{Name: "restored_to", Type: types.Timestamptz, Comment: "The time of the last of them, or of the backup."},
	{Name: "recovery_time", Type: types.IntervalType, Comment: "The time to restore and open the copy. This and the rest are null after a failure."},
	{Name: "verify_time", Type: types.IntervalType, Comment: "The time to check it."},
	{Name: "data_loss", Type: types.IntervalType, Comment: "The age of the oldest commit that the archive lacked when the drill began."},
	{Name: "lost_commits", Type: types.Int8, Comment: "The number of such commits."},
	{Name: "lost_bytes", Type: types.Int8, Comment: "Their size."},
}

func drillRow(d engine.Drill) ext.Row {
	row := ext.Row{d.Started, d.Problem == "", ext.NullIf(d.Problem, ""), ext.NullIf(d.Backup, ""), d.Replayed, d.RestoredTo}
	measured := ext.Row{d.Recovery, d.Verify, d.Loss, d.LostCommits, d.LostBytes}
	if d.Problem != "" {
		clear(measured)
	}
	return append(row, measured...)
}

var drill = ext.BuiltinFunction{
	OID: 15988, Name: "dr_drill", Columns: drillColumns,
	Comment: "Restores the archive into a scratch directory, verifies the copy, and reports recovery time and data loss.",
	Impl: ext.SetFunction(func(s ext.Session, _ ext.Row) ([]ext.Row, error) {
		d, err := node(s).Drill(function.Pinned(s.Context()))
		if err != nil {
			return nil, err
		}
		if d.Problem != "" {
			s.Notice(&ext.Error{Severity: "WARNING", Code: pgerr.Warning, Message: "the recovery drill failed: " + d.Problem})
		}
		return []ext.Row{drillRow(d)}, nil
	}),
}

var drillsView = ext.View{
	OID: 15984, Name: "dr_drills", Grantee: ext.ReadAllStats, Comment: "The last 50 results of dr_drill.", Columns: drillColumns,
	Rows: func(s ext.Session, _ func(string) bool) (rows []ext.Row, _ error) {
		drills, err := node(s).Drills()
		for _, d := range drills {
			rows = append(rows, drillRow(d))
		}
		return rows, err
	},
}

var drillMetrics = ext.MetricSet{Name: "datapunk_dr_drill",
	Metrics: []ext.Metric{
		ext.MaxGauge.Named("timestamp_seconds", "When the last recovery drill began."),
		ext.Gauge.Named("passed", "Whether it passed."),
		ext.MaxGauge.Named("recovery_seconds", "Its recovery time."),
		ext.MaxGauge.Named("data_loss_seconds", "The age of the oldest commit that would have been lost."),
	},
	Query: `SELECT started, passed, recovery_time, data_loss FROM pg_datapunk.dr_drills ORDER BY started DESC LIMIT 1`,
}
