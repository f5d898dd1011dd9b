// Package maintenance implements VACUUM, ANALYZE, REINDEX, CLUSTER, concurrent index builds, online table rewrites, autovacuum,
// the building of column segments, and the comparisons and repairs of `datapunk check` and the scrubber.
package maintenance

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/executor/ddl"
	"datapunk/executor/spill"
	"datapunk/ext"
	"datapunk/index/column"
	"datapunk/index/inverted"
	"datapunk/index/ranked"
	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/internal/platform"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/kv/txn"
	"datapunk/server/incremental"
	"datapunk/server/monitor/stats"
	"datapunk/server/monitor/tablestats"
	"datapunk/sql/parser"
	"datapunk/sql/stmtenv"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	// Backend is the session's published status.
	Backend     *stats.Backend
	Incremental incremental.Maintainer

	DDL func(ctx context.Context, w catalog.Writer) *ddl.Executor
	// ForMaintenance starts a security-restricted operation as the given role.
	ForMaintenance func(owner types.OID) (restore func())
	// RunStatement runs a function with the cancellation and timeout of a statement.
	RunStatement func(ctx context.Context, run func(context.Context) error) error
	// RunUpkeep is RunStatement for background work, which pg_stat_activity shows as the given query. That of an autovacuum worker is
	// canceled if it keeps a user waiting.
	RunUpkeep func(ctx context.Context, query string, run func(context.Context) error) error
	// Space returns a new memory and temporary file budget, which the caller closes.
	Space func() *spill.Space
	// MemoryLimit returns the node's memory budget for statements.
	MemoryLimit func() int64
	Random      func() *rand.Rand
	// Backends returns the status of all sessions, ordered by PID.
	Backends   func() []*stats.Backend
	Statistics func(snapshot catalog.Snapshot) tablestats.Provider
	// LeaveStandbySnapshot lets a transaction on a follower read the latest rows and write node-local data.
	LeaveStandbySnapshot func()
	// CorruptionError translates kv.ErrCorrupt.
	CorruptionError func(err error) *pgerr.Error
	// ExecAsOwner runs a statement as the owner of a materialized view. The relation expands, if not 0, is replaced by its query.
	ExecAsOwner func(ctx context.Context, view *desc.Relation, sql string, expands types.OID, out func(*vector.Batch) error) error
	// Do runs a function as one statement, in a transaction of its own.
	Do func(ctx context.Context, fn func(ext.Session) error) error
}

// Node holds the maintenance state of one node.
type Node struct {
	DB            kv.DB
	Catalog       *store.Store
	Tables        *tablestats.Node
	Stats         *stats.Node
	Configuration setting.Source
	Now           func() datetime.Timestamp
	Clock         clock.Clock
	// Follows reports whether the node is a follower.
	Follows func() bool
	// EachReplica calls a function for the node's store of each Raft group. It is nil in offline tools.
	EachReplica func(context.Context, func(context.Context, kv.GroupID, *txn.DB))
	// Misplaced is planctx.Options.Misplaced. It is set before the first session opens.
	Misplaced func(catalog.Snapshot, *desc.Relation) bool
	// Loads is signalled, without blocking, after a commit has added many rows to a table.
	Loads chan struct{}
	// Leftovers is signalled likewise when a failed build has left its record, so that its index is dropped.
	Leftovers chan struct{}
	// Backlog counts the pending entries of ranked indexes. Merged counts those merged since the start.
	Backlog *ranked.Backlog
	Merged  atomic.Int64
	// ListBacklog counts those of GIN indexes.
	ListBacklog *inverted.Backlog
	// Segmented builds segments for every table as soon as it has rows, for tests.
	Segmented bool
	Segments  column.Tables
	// WithholdsIndex, if not nil, reports the indexes that no plan may use yet. It is set before the first session opens.
	WithholdsIndex func(catalog.Snapshot, *desc.Relation) bool
	// IndexReleases rises when one of those may be used, so that cached plans are made again.
	IndexReleases atomic.Int64
	// Closing is set before a shutdown or the loss of the leadership ends the sessions.
	Closing atomic.Bool

	started      datetime.Timestamp // when the stored segments were read, whose age is unknown
	segmentScans atomic.Int64
	failures     failures
	building     sync.Map // the OIDs of the indexes that clients are building concurrently, and the IDs of their rewrites
	rewriting    sync.Map // the *OnlineRewrite of each *stats.Backend that runs one
}

// Runner runs maintenance commands in a session. It implements function.Storage.
type Runner struct {
	env  *Env
	node *Node
}

// Runner returns the Runner of a session.
func (e *Node) Runner(env *Env) Runner { return Runner{env, e} }

// InNewTxn commits what a statement has done and goes on in a new transaction.
func (m Runner) InNewTxn(ctx context.Context, run func(*ddl.Executor) error) error {
	if err := m.env.Commit(ctx); err != nil {
		return err
	}
	m.env.Begin()
	w, err := m.env.CatalogWriter()
	if err != nil {
		return err
	}
	return run(m.env.DDL(ctx, w))
}

// boolOptions parses a list of Boolean options.
func (m Runner) boolOptions(sql, statement string, list []*pg.Node, known map[string]*bool) error {
	for _, o := range list {
		d := o.GetDefElem()
		flag := known[d.Defname]
		if flag == nil {
			e := pgerr.Newf(pgerr.SyntaxError, "unrecognized %s option \"%s\"", statement, d.Defname)
			return e.At(parser.Position(sql, int(d.Location)))
		}
		var err error
		if *flag, err = parser.OptionOn(d); err != nil {
			return err
		}
	}
	return nil
}

// Measured runs do, and returns its duration and its resource usage in PostgreSQL's format.
func (e *Node) Measured(do func() error) (took time.Duration, usage string, err error) {
	runtime.LockOSThread() // to measure the thread's CPU time
	defer runtime.UnlockOSThread()
	begin := e.Now()
	user, system := platform.ThreadCPU()
	err = do()
	took = time.Duration(e.Now()-begin) * time.Microsecond
	userNow, systemNow := platform.ThreadCPU()
	return took, fmt.Sprintf("CPU: user: %.2f s, system: %.2f s, elapsed: %.2f s", (userNow - user).Seconds(), (systemNow - system).Seconds(), took.Seconds()), err
}
