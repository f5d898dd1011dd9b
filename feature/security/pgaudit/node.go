package pgaudit

import (
	"path/filepath"
	"strconv"
	"sync/atomic"
	"time"

	"datapunk/ext"
)

// node is the extension's state on one node.
type node struct {
	*chain
	logged, chained, failed atomic.Int64 // records
}

func start(h ext.Host) (any, error) {
	return &node{chain: &chain{directory: filepath.Join(h.Setting("data_directory"), "pg_audit"), logf: h.Logf}}, nil
}

func nodeOf(s ext.Session) *node {
	state, _ := s.Host().State(name) // start cannot fail
	return state.(*node)
}

// limitsOf returns the node's limits, which no session can override.
func limitsOf(h ext.Host) limits {
	minutes, _ := strconv.ParseInt(h.Setting("pgaudit.log_retention"), 10, 64)
	kilobytes, _ := strconv.ParseInt(h.Setting("pgaudit.log_max_size"), 10, 64)
	return limits{retention: time.Duration(minutes) * time.Minute, size: kilobytes << 10, overwrite: h.Setting("pgaudit.log_when_full") == "overwrite"}
}

var metrics = []ext.MetricSet{{Name: "datapunk_audit", Rows: metricRows, Metrics: []ext.Metric{
	ext.Counter.Named("log_records_total", "Audit records sent to the server log."),
	ext.Counter.Named("chain_records_total", "Audit records appended to the chain."),
	ext.Counter.Named("failed_records_total", "Audit records that could not be appended."),
	ext.Gauge.Named("chain_bytes", "Size of the chain, once it has been used since the node's start."),
	ext.Gauge.Named("chain_max_bytes", "The value of pgaudit.log_max_size.")}}}

func metricRows(s ext.Session) ([]ext.Row, error) {
	n := nodeOf(s)
	return []ext.Row{{n.logged.Load(), n.chained.Load(), n.failed.Load(), n.size(), limitsOf(s.Host()).size}}, nil
}
