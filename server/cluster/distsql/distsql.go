// Package distsql runs large queries on all nodes of a cluster (decision 024). The leader replaces parts of a bound query by
// fragments over key ranges, sends one to each node, and gathers their rows. All fragments read one distributed snapshot.
// For a distributed table the coordinator sends a fragment to each Raft group instead (decision 057), and ScopeOf finds the
// statements that need one group only. planner/fragment has the query rewrites.
package distsql

import (
	"context"
	"io"
	"sync/atomic"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/executor/tally"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/planner/search"
	"datapunk/server/cluster/member"
	"datapunk/server/monitor/tablestats"
	"datapunk/server/runtime/partitions"
	"datapunk/server/settings/guc"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/stmtenv"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	Builtins   *function.Registry
	Partitions *partitions.Env
	Settings   *guc.Values

	// Space returns a new memory and temporary file budget, which the caller closes.
	Space          func() *spill.Space
	Member         func() *member.Member
	Statistics     func(snapshot catalog.Snapshot) tablestats.Provider
	PlanOptions    func(snapshot catalog.Snapshot, params []*vector.Vector, fixed bool) search.Options
	LockPartitions func(ctx context.Context, snapshot catalog.Snapshot, p *plan.Plan, params []*vector.Vector) ([]logical.Use, error)
	// Wrote reports whether the transaction may have changed rows of a table, not counting its partitions.
	Wrote func(table *desc.Relation) bool
	// WritesAnywhere reports whether no view captures a table's changes, and any node can evaluate its checks and index expressions.
	WritesAnywhere func(table *desc.Relation) bool
}

// Worker is a session that runs one fragment.
type Worker interface {
	Env() *Env
	// ReadAt makes the transaction read a snapshot, which the caller keeps open meanwhile.
	ReadAt(ctx context.Context, at kv.Timestamp, snapshot catalog.Snapshot) error
	// UseCatalog sets the catalog alone, and the indexes that plans must avoid.
	UseCatalog(snapshot catalog.Snapshot, hidden func(index *desc.Relation) bool)
	// PinnedCatalog returns the catalog that ReadAt or UseCatalog was given.
	PinnedCatalog() catalog.Snapshot
	// HasOldSnapshot reports whether a table or an index was filled after the snapshot, which then needs plans of its own.
	HasOldSnapshot() bool
	// Execute runs the cached plan, or plans q if that is nil. It returns the plan if execution has started, even with an error.
	Execute(ctx context.Context, cached *plan.Plan, q *logical.Query, params []*vector.Vector, wrap Wrapper, out func(*vector.Batch) error) (*plan.Plan, error)
	// Write lets run execute a change, and checks its constraints. It returns the counts of changed rows instead of recording them.
	Write(tables []*desc.Relation, run func() error) (map[types.OID]tally.Counts, error)
}

// Wrapper decorates each operator of a plan.
type Wrapper = func(plan.Node, op.Operator) op.Operator

// Node holds the distributed snapshots of one node and runs fragments on it.
type Node struct {
	Context context.Context // ends with the node
	DB      kv.DB
	Catalog *store.Store
	Entropy io.Reader
	// RunWorker opens a superuser session and calls run in a transaction with the given start time. The end of ctx terminates it.
	RunWorker func(ctx context.Context, database string, settings map[string]string, now datetime.Timestamp, run func(context.Context, Worker) error) error

	snapshots snapshots
	remote    atomic.Int64 // fragments that other nodes have run for this one
}

// Coordinator distributes the queries of one session.
type Coordinator struct {
	env  *Env
	node *Node
}

// Coordinator returns the Coordinator of a session.
func (e *Node) Coordinator(env *Env) Coordinator { return Coordinator{env, e} }

// errRunLocally reports that a worker could not run inside the transaction's participant.
var errRunLocally error = pgerr.New(pgerr.TRSerializationFailure, "could not run the statement in its Raft groups")

// MayPassLocally reports whether a plan without fragments may avoid an error, such as one that depends on which rows are evaluated.
func MayPassLocally(err error) bool {
	code := pgerr.Of(err).Code
	return err == errRunLocally || code.Class() == pgerr.DataException.Class() || code == pgerr.CardinalityViolation
}

// hasSideEffects reports whether a query, at any depth, calls a function with side effects.
func hasSideEffects(q *logical.Query) (found bool) {
	within := func(in *logical.Query) { found = found || hasSideEffects(in) }
	logical.Expressions(q, func(e expr.Expr) {
		expr.Walk(e, func(e expr.Expr) bool {
			if sub, ok := e.(*expr.Subquery); ok {
				within(sub.Query.(*logical.Query))
			}
			found = found || expr.NodeCalls(e, (*function.Func).HasSideEffects)
			return !found
		})
	}, within)
	return found
}
