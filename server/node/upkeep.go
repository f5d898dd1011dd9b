package node

import (
	"fmt"
	"strings"
	"time"

	"datapunk/internal/pgerr"
	"datapunk/server/auth/login"
	"datapunk/server/maintenance"
	"datapunk/server/monitor/serverlog"
)

// autovacuumLog implements maintenance.Observer.
type autovacuumLog struct{ *service }

// Failed logs the error of a task with the table's name, as PostgreSQL does.
func (s autovacuumLog) Failed(task maintenance.Task, name string, err error) {
	e := *pgerr.Of(err)
	e.Severity, e.Where = "ERROR", strings.TrimPrefix(fmt.Sprintf("%s\n%s \"%s\"", e.Where, task, name), "\n")
	s.journal.Write(&serverlog.Line{Error: &e, Backend: login.AutovacuumWorker})
}

// addAutovacuum has no message of an error, since that may quote a row.
func (h *healthChecks) addAutovacuum(failures []maintenance.Failure) {
	const maxListed = 5
	var list []string
	for _, f := range failures[:min(len(failures), maxListed)] {
		list = append(list, fmt.Sprintf("%s \"%s\" fails with SQLSTATE %s", f.Task, f.Name, f.Code))
	}
	if len(failures) > maxListed {
		list = append(list, fmt.Sprintf("and %d more", len(failures)-maxListed))
	}
	if list != nil {
		h.add("autovacuum", "warning", "%s", strings.Join(list, "; ")).
			Remedy = "The server log has the error. Remove its cause, such as a row on which an expression of an index or of statistics fails. The work is repeated by itself."
	}
}

// Analyze runs an automatic ANALYZE, and logs it if it took long enough (log_autovacuum_min_duration).
func (s autovacuumLog) Analyze(table *maintenance.Report, do func() error) error {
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
		n.journal.Write(&serverlog.Line{Error: &pgerr.Error{Severity: "LOG", Message: fmt.Sprintf(format, args...)}, Backend: login.AutovacuumWorker})
	}
}

// blocks are bytes as PostgreSQL counts them.
func blocks(bytes int64) int64 { return (bytes + block - 1) / block }
