package age

import (
	"sync/atomic"

	"datapunk/ext"
	"datapunk/feature/analytics/age/raise"
)

// counters are the extension's state in a node. Queries that only read become part of an SQL plan, and are not counted.
type counters struct{ writes, failures, retries atomic.Int64 }

func countersOf(s ext.Session) *counters { return raise.Must(s.Host().State("age")).(*counters) }

var metrics = ext.MetricSet{Name: "datapunk_cypher",
	Metrics: []ext.Metric{
		ext.Counter.Named("writes_total", "Cypher queries with an updating clause that this node has started."),
		ext.Counter.Named("write_failures_total", "Cypher queries with an updating clause that have failed while running."),
		ext.Counter.Named("retries_total", "Restarts of Cypher queries whose targets had changed."),
	},
	Rows: func(s ext.Session) (_ []ext.Row, err error) {
		defer raise.Catch(&err)
		c := countersOf(s)
		return []ext.Row{{c.writes.Load(), c.failures.Load(), c.retries.Load()}}, nil
	},
}
