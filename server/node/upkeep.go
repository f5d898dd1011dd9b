package node

import (
	"fmt"
	"time"

	"datapunk/internal/pgerr"
	"datapunk/server/journal"
	"datapunk/server/maintenance"
)

// analyzed runs an automatic ANALYZE, and logs it if it took long enough (log_autovacuum_min_duration).
func (s *service) analyzed(table *maintenance.Report, do func() error) error {
	took, usage, err := s.engine.Maintenance.Measured(do)
	if err != nil {
		return err
	}
	rate := func(bytes int64) float64 { return float64(bytes) / (1 << 20) / max(took.Seconds(), 1e-6) }
	s.upkept(table, took, "automatic analyze of table \"%s\"\n"+
		"avg read rate: %.3f MB/s, avg write rate: %.3f MB/s\n"+
		"buffer usage: %d hits, %d misses, %d dirtied\n"+
		"system usage: %s",
		table.Table, rate(table.Read), 0.0, blocks(table.Hit), blocks(table.Read), 0,
		usage)
	return nil
}

// cleaned logs where the store has removed what nobody can see any more: PostgreSQL's automatic vacuum.
func (s *service) cleaned() {
	for _, table := range s.engine.Maintenance.Cleaned() {
		c := &table.Cleaned
		s.upkept(table, c.Took, "automatic vacuum of table \"%s\": index scans: 0\n"+
			"pages: 0 removed, %d remain\n"+
			"tuples: %d removed, %d remain, %d are dead but not yet removable\n"+
			"system usage: CPU: user: %.2f s, system: 0.00 s, elapsed: %.2f s",
			table.Table, blocks(table.Size), c.Removed, c.Rows, max(c.Dead-c.Removed, 0), c.Work.Seconds(), c.Took.Seconds())
	}
}

func (n *Node) upkept(table *maintenance.Report, took time.Duration, format string, args ...any) {
	if table.LogFrom >= 0 && took.Milliseconds() >= table.LogFrom {
		n.journal.Write(&journal.Line{Error: &pgerr.Error{Severity: "LOG", Message: fmt.Sprintf(format, args...)}, Backend: "autovacuum worker"})
	}
}

// blocks are bytes as PostgreSQL counts them.
func blocks(bytes int64) int64 { return (bytes + block - 1) / block }
