package ext

import (
	"time"

	"datapunk/internal/workload"
)

// MetricSet is a group of Prometheus metrics with the same labels. GET /metrics reads it in a read-only session of the bootstrap
// superuser on the scraped node, which may be a follower. Labels must reveal no data, query text or secret.
type MetricSet struct {
	// Name is the prefix of the metrics' names, and must be unique.
	Name    string
	Labels  []string
	Metrics []Metric
	// Query returns the labels and then the values: numbers, booleans, or times and intervals, which become seconds. A null value
	// has no sample. Rows may take its place. It must read no object that a user can define, so it has to call the built-in
	// schema pg_datapunk.
	Query string
	Rows  func(Session) ([]Row, error)
	// PerDatabase sets are read in every database but templates, and get the label datname before their own.
	PerDatabase bool
	// Ranked sets have a further number at the end of each row. The datapunk.metrics_top rows where it is highest are exported, and
	// the rest as one. It is for objects that users can create in any number. Other sets with the label datname are limited by database.
	Ranked bool
}

// Metric is one value of a MetricSet.
type Metric struct {
	Name, Help string
	Kind       MetricKind
}

// MetricKind says how a metric changes, and how the values of several rows combine.
type MetricKind uint8

// The kinds of metrics.
const (
	Gauge    MetricKind = iota // summed
	Counter                    // only grows until it is reset; summed
	MaxGauge                   // a time or an age, of which the highest counts
)

// Named returns a metric of this kind.
func (k MetricKind) Named(name, help string) Metric { return Metric{name, help, k} }

// Monitor reads a node's own counters, without SQL and without waiting for other nodes. The server implements it.
type Monitor interface {
	Activity() Activity
	Storage() Storage
	Raft() Raft
	// Databases lists those that accept connections, templates excepted unless there are no others.
	Databases() []string
	// TakeStatements returns the clients' statements since the last call. It is reserved for datapunk.top_statements.
	TakeStatements() map[workload.Key]workload.Usage
}

// Activity is the load of a node. Its counters are not affected by pg_stat_reset.
type Activity struct {
	Commits, Rollbacks, RowsRead, RowsWritten int64
	Sessions, Active, Waiting                 int64 // of clients; those waiting for a lock are also active
	Latency                                   workload.Histogram
	CPU                                       time.Duration
	ResidentBytes                             int64
	Logins                                    []Logins // ordered by method
}

// Logins counts the authentications by one method of pg_hba.conf.
type Logins struct {
	Method            string
	Succeeded, Failed int64
}

// Storage is the state of a node's LSM tree and file system.
type Storage struct {
	UsedBytes, FreeBytes, CapacityBytes int64
	MemtableBytes, ReadAmplification    int64
	Compactions, CompactionDebtBytes    int64
	CacheBytes, CacheHits, CacheMisses  int64
	MergedIndexEntries                  int64 // pending entries of ranked indexes
}

// Raft is a node's view of its cluster. It is zero outside one.
type Raft struct {
	Member, Leads, HasLeader bool
	Term, Committed, Applied int64
	LogBytes                 int64
	// Lag is the number of committed entries that this node, or for a leader its slowest follower, has not applied.
	Lag int64
}
