package session

import (
	"context"
	"io"
	"sync"
	"sync/atomic"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/stat"
	"datapunk/catalog/store"
	"datapunk/catalog/system"
	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/executor/tally"
	"datapunk/ext"
	"datapunk/index/column"
	"datapunk/internal/budget"
	"datapunk/kv"
	"datapunk/server/notify"
	"datapunk/server/replication/slot"
	"datapunk/server/replication/subscriber"
	"datapunk/server/sequence"
	"datapunk/server/tempschema"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/datetime"
)

// Engine is what all sessions of a node share.
type Engine struct {
	Context   context.Context // ends with the node
	DB        kv.DB
	Catalog   *store.Store
	Functions *function.Registry
	System    *system.Catalog
	Now       func() datetime.Timestamp
	Entropy   io.Reader         // of random(), of UUIDs
	Aside     func(work func()) // runs what may outlive its statement (function.Env)
	// Verifier turns a role's password into what the catalog keeps of it, "" if that is as good as none.
	Verifier func(role, password string) (string, error)
	Zone     *datetime.Zone
	// Configuration is the settings with which sessions begin, nil: the defaults.
	Configuration *Configuration
	// Reload reads the configuration again, and whatever else may change while the node runs.
	Reload func() error
	// RotateLog has the log begin other files, and tells whether it is in files.
	RotateLog func() bool
	// Memory is the node's account, Temporary where its temporary files lie.
	Memory    *budget.Account
	Temporary *spill.Directory
	Overtaken op.Overtaken
	// SpillRows, if not 0, is how many rows an operator may hold, for tests.
	SpillRows int
	Start     datetime.Timestamp
	// Segmented: all tables have segments, which are made as soon as there are rows, for tests.
	Segmented bool
	// PIDs counts the sessions of the process.
	PIDs *atomic.Int32
	// Cores is how many goroutines can run at once.
	Cores int
	// Loads hears of commits that have added many rows to a table, if it has room.
	Loads chan struct{}
	// Parts, if not 0, is into how many parts everything goes that several goroutines may do, for tests.
	Parts int

	// These are nil on a node that is only looked at.
	Cluster     Cluster
	Host        ext.Host
	Backups     *Backups
	Integrity   Integrity
	Slots       *slot.Slots
	Subscribers *subscriber.Workers

	role     role
	moments  moments
	shared   atomic.Int64 // shares that other nodes have done
	relays   relays
	writers  writers
	workers  atomic.Int64 // goroutines that read for others
	spread   atomic.Int64 // scans that had some
	rows     sequence.RowNumbers
	counts   counts
	segments column.Tables

	segmentScans  atomic.Int64
	tally         tally.Node
	owners        owners
	flushed       flushed
	notifications notify.Hub
	exports       exports
	orphans       tempschema.Orphans
	mu            struct {
		sync.Mutex
		sessions map[int32]*Session
	}
}

// statistics is the planner's view of the counts.
type statistics struct {
	engine  *Engine
	catalog catalog.Snapshot
	own     []count // what the transaction that asks has written
}

// statistics are what the transaction's statements are planned by.
func (s *Session) statistics(snapshot catalog.Snapshot) statistics {
	return statistics{s.engine, snapshot, s.counts}
}

// Table decodes what ANALYZE has stored, once for each state of the catalog.
func (s statistics) Table(oid types.OID) *stat.Table {
	stored, ok := s.catalog.Get(desc.ClassStatistics, oid).(*desc.Statistics)
	if !ok || stored.Columns == nil {
		return nil
	}
	type key struct{ *desc.Statistics }
	return s.catalog.Memo(key{stored}, func() any { return decodeStatistics(s.catalog, stored) }).(*stat.Table)
}

// bytesPerRow is what a row is taken to need on disk, where only bytes are known.
const bytesPerRow = 50

// said is what a superuser wrote into pg_class of a relation, or nil.
func said(catalog catalog.Snapshot, oid types.OID) *desc.Said {
	if stored, ok := catalog.Get(desc.ClassStatistics, oid).(*desc.Statistics); ok {
		return stored.Said
	}
	return nil
}

// Rows is the live rows of a table, or how many it is said to have.
func (s statistics) Rows(oid types.OID) float64 {
	if said := said(s.catalog, oid); said != nil {
		return max(float64(said.Rows), 0)
	}
	return s.count(oid)
}

func (s statistics) count(oid types.OID) float64 {
	rel := s.catalog.Relation(oid)
	if rel == nil || rel.Storage == 0 {
		return 0
	}
	own := int64(0)
	for _, c := range s.own {
		if c.storage == rel.Storage {
			own += (c.n + c.changed) / 2 // also what it has deleted again: a scan has to pass it still
		}
	}
	// The bytes have the transaction's own rows too, which are counted when it commits.
	return float64(own + s.engine.counts.of(rel.Storage, func() int64 { return max(s.guess(rel)-max(own, 0), 0) }))
}

// guess is the number of rows after a start: as ANALYZE counted them, and more if the table has
// grown much since. What was not yet written out then tells nothing by its size.
func (s statistics) guess(rel *desc.Relation) int64 {
	size := s.engine.storageSize(rel.Storage)
	stored, _ := s.catalog.Get(desc.ClassStatistics, rel.OID).(*desc.Statistics)
	const small = 1 << 20
	switch {
	case !stored.Counted():
		return size / bytesPerRow
	case stored.Columns == nil:
		return max(int64(stored.Rows), size/bytesPerRow)
	case stored.Bytes < small || size < 2*stored.Bytes:
		return int64(stored.Rows)
	}
	return int64(stored.Rows * float64(size) / float64(stored.Bytes))
}

// FindOrphans finds the temporary schemas that a crash or a former leader has left, and skips the PIDs in their names.
func (e *Engine) FindOrphans() error {
	err := e.orphans.Find(e.DB, e.Catalog)
	e.PIDs.Add(max(e.orphans.MaxPID()-firstPID-e.PIDs.Load(), 0))
	return err
}

// Orphaned reports whether an orphaned schema may have the name that this PID would use.
func (e *Engine) Orphaned(pid int32) bool { return pid <= e.orphans.MaxPID() }

// DropOrphans drops the orphaned schemas that are not locked.
func (e *Engine) DropOrphans(ctx context.Context) error { return e.orphans.Drop(ctx) }
