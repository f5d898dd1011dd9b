package session

import (
	"context"
	"time"

	"datapunk/ingest/format"
	"datapunk/types"
)

// HealthCheck is a row of datapunk.health.
type HealthCheck struct {
	Name   string
	State  string // ok, warning or failing
	Detail string
}

// monitoringView makes a view for those who may read statistics.
func monitoringView(columns []format.Column, rows func(context.Context, Cluster, func(row ...any))) *ownView {
	return &ownView{columns: columns, rows: func(s *Session, ctx context.Context, _ func(string) bool, add func(row ...any)) error {
		err := s.mayWatch()
		if err == nil && s.engine.Cluster != nil {
			rows(ctx, s.engine.Cluster, add)
		}
		return err
	}}
}

// healthView is datapunk.health.
func healthView() *ownView {
	columns := []format.Column{{Name: "name", Type: types.Text}, {Name: "state", Type: types.Text}, {Name: "detail", Type: types.Text}}
	return monitoringView(columns, func(ctx context.Context, c Cluster, add func(row ...any)) {
		for _, check := range c.HealthChecks(ctx) {
			add(check.Name, check.State, check.Detail)
		}
	})
}

// archiveView is datapunk.archive_status.
func archiveView() *ownView {
	columns := []format.Column{{Name: "target", Type: types.Text}, {Name: "state", Type: types.Text},
		{Name: "archived_through", Type: types.Timestamptz}, {Name: "last_backup", Type: types.Timestamptz}, {Name: "error", Type: types.Text}}
	timestamp := func(t time.Time) any {
		if t.IsZero() {
			return nil
		}
		return t.UnixMicro() + unixEpoch
	}
	return monitoringView(columns, func(ctx context.Context, c Cluster, add func(row ...any)) {
		a := c.ArchiveStatus(ctx)
		add(unlessEmpty(a.Target), a.State, timestamp(a.Through), timestamp(a.LastBackup), unlessEmpty(a.Error))
	})
}
