// Package stats implements the cumulative statistics system (pg_stat_*) and the views of current activity: pg_stat_activity,
// pg_locks and progress reporting.
package stats

import (
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/executor/tally"
	"datapunk/internal/workload"
	"datapunk/kv"
	"datapunk/server/backup"
	"datapunk/server/monitor/tablestats"
	"datapunk/sql/stmtenv"
	"datapunk/types"
	"datapunk/types/datetime"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	Tally *tally.Session

	// Backends returns the status of all sessions, ordered by PID.
	Backends func() []*Backend
	// Peers returns the replication peers in the cluster.
	Peers func() []Peer
	// CatalogsInUse returns the system catalogs that the session's running queries read.
	CatalogsInUse func() []types.OID
	// ClusterBackends and ClusterLocks return the visible sessions and the locks of all nodes.
	ClusterBackends func() []*Backend
	ClusterLocks    func() []kv.LockInfo
}

// Node holds the counters of one node.
type Node struct {
	DB       kv.DB
	Catalog  *store.Store
	Tables   *tablestats.Node
	Now      func() datetime.Timestamp
	Start    datetime.Timestamp // of counting
	Tally    tally.Node
	Workload workload.Totals
	Archive  *backup.Keeper // nil in offline tools

	owners   owners
	baseline baseline
	earlier  kv.Metrics // before the last restart
}

// Reader reads and resets the statistics for one session.
type Reader struct {
	env       *Env
	node      *Node
	cache     *cache // nil until the transaction reads statistics
	deadlocks int64  // already counted
}

// NewReader returns the Reader of a session.
func NewReader(env *Env, node *Node) Reader { return Reader{env: env, node: node} }

// Counter returns one counter for the pg_stat_get_* functions, and false for NULL. Times are in µs.
func (x *Reader) Counter(name string, object types.OID) (int64, bool) {
	if name, ok := strings.CutPrefix(name, "xact_function_"); ok {
		calls, ok := x.env.Tally.Called(object)
		return callCounter(name, calls), ok
	}
	if name, ok := strings.CutPrefix(name, "xact_"); ok {
		return counter(name, x.env.Tally.Sofar(object))
	}
	snapshot, err := x.env.Catalog()
	if err != nil {
		return 0, false
	}
	if name, ok := strings.CutPrefix(name, "db_"); ok {
		return x.databaseCounter(snapshot, name, object)
	}
	if name, ok := strings.CutPrefix(name, "function_"); ok {
		f := x.functionStats(snapshot, object)
		return callCounter(name, f.Calls), f.called
	}
	if name == "snapshot_timestamp" {
		if f := x.cache; f != nil && f.takenAt != 0 {
			return int64(f.takenAt), true
		}
		return 0, false
	}
	if object == 0 {
		return x.node.serverCounter(name)
	}
	return relationCounter(name, x.relationStats(snapshot, object))
}

// relationCounter returns one of the counters of a table or an index.
func relationCounter(name string, f relationStats) (int64, bool) {
	last := func(u tally.Upkeep) (int64, bool) { return int64(u.Last), u.Times > 0 }
	switch name {
	case "lastscan":
		return int64(f.LastScan), f.LastScan != 0
	case "dead_tuples":
		return f.dead, true
	case "live_tuples":
		return f.live, true
	case "mod_since_analyze":
		return f.changed, true
	case "ins_since_vacuum":
		return f.Inserted - f.Old, true
	case "blocks_fetched", "blocks_hit":
		return blocks(name, f.Blocks, f.lookedUp), true
	case "autovacuum_count":
		return f.AutoVacuum.Times, true
	case "last_autovacuum_time":
		return last(f.AutoVacuum)
	case "vacuum_count":
		return f.Vacuum.Times, true
	case "analyze_count":
		return f.Analyze.Times, true
	case "autoanalyze_count":
		return f.AutoAnalyze.Times, true
	case "total_vacuum_time":
		return f.Vacuum.Spent, true
	case "total_autovacuum_time":
		return f.AutoVacuum.Spent, true
	case "total_analyze_time":
		return f.Analyze.Spent, true
	case "total_autoanalyze_time":
		return f.AutoAnalyze.Spent, true
	case "last_vacuum_time":
		return last(f.Vacuum)
	case "last_analyze_time":
		return last(f.Analyze)
	case "last_autoanalyze_time":
		return last(f.AutoAnalyze)
	}
	return counter(name, f.Counts)
}

// callCounter returns one of the counts of a function's calls.
func callCounter(name string, c tally.Calls) int64 {
	switch name {
	case "total_time":
		return c.Total
	case "self_time":
		return c.Self
	}
	return c.Times
}

// blockSize is the size of PostgreSQL's blocks, in which others count.
const blockSize = 8 << 10

// blocks returns how many blocks were needed, or how many of them were in memory. A row that is looked up by its key needs one: most
// of them are in memory without their block.
func blocks(name string, b tally.Blocks, rows int64) int64 {
	read := (b.Disk + blockSize - 1) / blockSize
	fetched := max((b.Touched+blockSize-1)/blockSize+rows, read)
	if strings.HasSuffix(name, "hit") {
		return fetched - read
	}
	return fetched
}

// CountWorkers adds the workers of a parallel scan to pg_stat_database.
func (x *Reader) CountWorkers(n int) {
	if n > 0 {
		x.node.Tally.Note(x.env.Database.OID, func(d *tally.Database) { d.Workers += int64(n) })
	}
}

// CountDeadlocks updates pg_stat_database from n, the session's total of deadlocks.
func (x *Reader) CountDeadlocks(n int64) {
	if n > x.deadlocks {
		x.node.Tally.Note(x.env.Database.OID, func(d *tally.Database) { d.Deadlocks += n - x.deadlocks })
		x.deadlocks = n
	}
}

// Times returns the session's times so far, regardless of resets.
func (b *Backend) Times(now datetime.Timestamp) tally.Times {
	v := b.Status()
	return tally.Times{Session: int64(now - b.Started), Active: int64(v.active), Waiting: int64(v.waiting)}
}

// openSessionTimes returns the times of the sessions that a database has.
func (x *Reader) openSessionTimes(database types.OID) (all tally.Times) {
	for _, b := range x.env.Backends() {
		if b.Database == database {
			all = all.Plus(b.Times(x.node.Now()))
		}
	}
	return all
}

// ResetCounters implements pg_stat_reset, and for one relation pg_stat_reset_single_table_counters.
func (x *Reader) ResetCounters(relation types.OID) {
	e, now := x.node, x.node.Now()
	snapshot, err := x.env.Catalog()
	if err != nil {
		return
	}
	e.Collect()
	reset := func(r *desc.Relation) {
		live, changed := int64(0), int64(0)
		if r.HasRows() {
			live, changed = int64(e.Tables.Provider(snapshot, nil).Rows(r.OID)), e.Tables.Rows.Changed(r.Storage)
		}
		e.Tally.Reset(tally.ID{Database: x.env.Database.OID, Relation: r.OID}, now, live, changed)
	}
	if relation != 0 {
		if r := snapshot.Relation(relation); r != nil && relation >= desc.FirstUser {
			reset(r)
		}
		return
	}
	e.Tally.ResetDatabase(x.env.Database.OID, now)
	spent := x.openSessionTimes(x.env.Database.OID)
	e.Tally.Note(x.env.Database.OID, func(d *tally.Database) {
		d.Times = tally.Times{Session: -spent.Session, Active: -spent.Active, Waiting: -spent.Waiting}
	})
	for o := range snapshot.All(desc.ClassRelation) {
		if r := o.(*desc.Relation); r.OID >= desc.FirstUser && r.HasRows() {
			reset(r)
		}
	}
}

// ResetCalls implements pg_stat_reset_single_function_counters.
func (x *Reader) ResetCalls(function types.OID) {
	x.node.Tally.ResetCalls(tally.ID{Database: x.env.Database.OID, Relation: function})
}

// counter returns one of a relation's or database's counts.
func counter(name string, c tally.Counts) (int64, bool) {
	switch name {
	case "numscans":
		return c.Scans, true
	case "tuples_returned":
		return c.Read, true
	case "tuples_fetched":
		return c.Fetched, true
	case "tuples_inserted":
		return c.Inserted, true
	case "tuples_updated":
		return c.Updated, true
	case "tuples_deleted":
		return c.Deleted, true
	case "tuples_hot_updated":
		return c.Spared, true
	}
	return 0, false
}

func (x *Reader) databaseCounter(snapshot catalog.Snapshot, name string, database types.OID) (int64, bool) {
	total := x.databaseStats(snapshot, database)
	switch name {
	case "numbackends":
		n := int64(0)
		for _, b := range x.env.Backends() {
			if b.Database == database {
				n++
			}
		}
		return n, true
	case "xact_commit":
		return total.Commits, true
	case "xact_rollback":
		return total.Rollbacks, true
	case "sessions":
		return total.Sessions, true
	case "session_time":
		return total.Times.Session, true
	case "active_time":
		return total.Times.Active, true
	case "idle_in_transaction_time":
		return total.Times.Waiting, true
	case "sessions_killed":
		return total.Killed, true
	case "blk_read_time":
		return total.Time, true
	case "deadlocks":
		return total.Deadlocks, true
	case "parallel_workers_to_launch", "parallel_workers_launched": // no plan has a number of workers
		return total.Workers, true
	case "blocks_fetched", "blocks_hit":
		return blocks(name, total.Blocks, total.Fetched), true
	case "temp_files":
		return total.TempFiles, true
	case "temp_bytes":
		return total.TempBytes, true
	case "stat_reset_time":
		return int64(total.Reset), total.Reset != 0
	}
	return counter(name, total.Counts)
}
