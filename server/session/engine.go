package session

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/store"
	"datapunk/catalog/system"
	"datapunk/executor/ddl"
	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/ext"
	"datapunk/index/inverted"
	"datapunk/index/ranked"
	"datapunk/internal/budget"
	"datapunk/kv"
	"datapunk/server/auth/login"
	"datapunk/server/cluster/distsql"
	"datapunk/server/cluster/member"
	"datapunk/server/command/admin"
	"datapunk/server/command/notify"
	"datapunk/server/command/simulate"
	"datapunk/server/maintenance"
	"datapunk/server/monitor/backends"
	"datapunk/server/monitor/serverlog"
	"datapunk/server/monitor/stats"
	"datapunk/server/monitor/tablestats"
	"datapunk/server/node/identity"
	"datapunk/server/replication"
	"datapunk/server/resource/governor"
	"datapunk/server/resource/loadcontrol"
	"datapunk/server/resource/parallel"
	"datapunk/server/runtime/sequence"
	"datapunk/server/runtime/tempschema"
	"datapunk/server/session/plancache"
	"datapunk/server/session/resultcache"
	"datapunk/server/session/snapshots"
	"datapunk/server/settings/guc"
	"datapunk/sql/function"
	"datapunk/types/datetime"
)

// Engine has the state that all sessions of a node share.
type Engine struct {
	Context   context.Context // ends with the node
	DB        kv.DB
	Catalog   *store.Store
	Functions *function.Registry
	System    *system.Catalog
	Now       func() datetime.Timestamp
	Entropy   io.Reader         // of random(), of UUIDs
	Aside     func(work func()) // runs what may outlive its statement (function.Env)
	// Verifier computes the verifier that the catalog stores for a role's password. It returns "" for an empty password.
	Verifier func(role, password string, iterations int) (string, error)
	Zone     *datetime.Zone
	// Configuration has the initial settings of sessions. nil means the defaults.
	Configuration *guc.Configuration
	// Reload rereads the configuration, and everything else that can change while the node runs.
	Reload func() error
	// RotateLog rotates the server log, and reports whether that is written to files.
	RotateLog func() bool
	// WriteLog writes a line to the server log.
	WriteLog func(*serverlog.Line)
	// Memory is the node's memory account, and Temporary its directory of temporary files.
	Memory    *budget.Account
	Temporary *spill.Directory
	Overtaken op.Overtaken
	// SpillRows, if not 0, forces operators to spill after that many rows. It is for tests.
	SpillRows int
	Start     datetime.Timestamp
	// PIDs counts the sessions of the process.
	PIDs *atomic.Int32
	// Cores is how many goroutines can run at once.
	Cores atomic.Int64
	// Parts, if not 0, forces parallel work to be split into that many parts. It is for tests.
	Parts int

	// These are nil on a node that is only inspected.
	Cluster   admin.Cluster
	Host      ext.Host
	Backups   *admin.Backups
	Integrity admin.Integrity
	// Tablespaces is nil without a node.
	Tablespaces ddl.Tablespaces
	Results     *resultcache.Cache
	Governor    *governor.Governor

	// Init sets these up.
	Maintenance maintenance.Node
	DistSQL     distsql.Node
	Replication replication.Node
	Sessions    backends.Node
	Workers     parallel.Pool
	tables      tablestats.Node
	stats       stats.Node
	load        loadcontrol.Controller
	plans       plancache.Cache[sharedStatement]

	dryRun  *simulate.Run // set only in the private engine of a dry run
	role    role
	writers parallel.WriteLoad
	rows    sequence.RowNumbers

	sessionCount  atomic.Int64
	idle          idleExecutions
	notifications notify.Hub
	exports       snapshots.Exports
	orphans       tempschema.Orphans
	mu            struct {
		sync.Mutex
		sessions    map[int32]*Session
		counts      map[string]int64 // of sessions, by kind
		closedPlans planCounts       // of the sessions that have ended
	}
}

// statistics returns the table statistics by which the transaction's statements are planned.
func (s *Session) statistics(snapshot catalog.Snapshot) tablestats.Provider {
	return s.engine.tables.Provider(snapshot, s.counts)
}

// FindOrphans finds the temporary schemas that a crash or a former leader has left, and skips the PIDs in their names.
func (e *Engine) FindOrphans() error { return e.orphans.Find(e.DB, e.Catalog) }

// DropOrphans drops the orphaned schemas that are not locked.
func (e *Engine) DropOrphans(ctx context.Context) error { return e.orphans.Drop(ctx) }

// Init connects the node-wide state of the feature packages and returns e. Context, DB, Catalog, Entropy, Now and Start must be set.
func (e *Engine) Init() *Engine {
	e.load.After = e.after
	e.plans.Now = func() time.Time { return time.UnixMicro(int64(e.Now())) } // only differences matter
	if e.Catalog != nil {
		e.Catalog.OnEviction = e.plans.DropDatabase
	}
	e.tables = tablestats.Node{DB: e.DB, Catalog: e.Catalog, Segments: &e.Maintenance.Segments}
	e.stats = stats.Node{DB: e.DB, Catalog: e.Catalog, Tables: &e.tables, Now: e.Now, Start: e.Start}
	e.Maintenance = maintenance.Node{DB: e.DB, Catalog: e.Catalog, Tables: &e.tables, Stats: &e.stats, Configuration: e, Now: e.Now,
		Follows: e.Follows, Loads: make(chan struct{}, 1), Leftovers: make(chan struct{}, 1),
		Backlog: ranked.NewBacklog(), ListBacklog: inverted.NewBacklog()}
	e.Sessions = backends.Node{Context: e.Context, DB: e.DB, Now: e.Now, Sleep: e.sleep, Follows: e.Follows, Find: e.findProcesses, Cancel: e.Cancel}
	e.DistSQL = distsql.Node{Context: e.Context, DB: e.DB, Catalog: e.Catalog, Entropy: e.Entropy, RunWorker: e.runWorker}
	e.Replication = replication.Node{DB: e.DB, Catalog: e.Catalog, Start: e.Start, Now: e.Now, Follows: e.Follows, SystemID: e.SystemID,
		Backends: e.Backends, Peers: e.peers}
	return e
}

// Setting returns the node's value of a setting.
func (e *Engine) Setting(name string) string { return e.Configuration.Setting(name) }

// sessionBytes is the approximate memory of a session that keeps the operators of a few cached plans.
const sessionBytes = 128 << 10

// crowded reports whether sessions are so many that they have to build their operators for each execution, to save memory.
func (e *Engine) crowded() bool {
	const few = 500
	n := e.sessionCount.Load()
	return n > few && n*sessionBytes > e.Memory.Limit()
}

// SystemID identifies the node's data.
func (e *Engine) SystemID(ctx context.Context) (uint64, error) {
	return identity.SystemID(ctx, e.DB, e.Entropy)
}

// Forecast describes the sessions that the node would open now.
func (e *Engine) Forecast() login.Forecast {
	return login.Forecast{Catalog: e.Catalog, Configuration: e.Configuration, Placement: e.Placement()}
}

// backendOf returns the status of a session on this node, or nil.
func (e *Engine) backendOf(pid int32) *stats.Backend {
	if s := e.session(pid); s != nil {
		return &s.backend
	}
	return nil
}

// member returns nil unless the node is in a cluster.
func (e *Engine) member() *member.Member {
	if e.Cluster == nil {
		return nil
	}
	return e.Cluster.Member()
}

// archiveStandby returns nil unless the node replays an archive.
func (e *Engine) archiveStandby() replication.Standby {
	if e.Replication.OnStandby() {
		return e.Replication.Standby
	}
	return nil
}
