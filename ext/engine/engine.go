// Package engine declares what the server offers to bundled features beyond package ext. It may change in any release.
//
// The server asserts at compile time that it implements each interface, so converting one of its values cannot fail.
package engine

import (
	"context"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/executor/ddl"
	"datapunk/executor/op"
	"datapunk/ext"
	"datapunk/ext/engine/whatif"
	"datapunk/internal/budget"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/sql/bind"
	"datapunk/sql/function"
	"datapunk/sql/introspect"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// Session is the server's ext.Session.
type Session interface {
	ext.Session
	Catalogs
	Branching
	Indexes
	// RewriteOnline runs DDL whose table rewrites do not block writers. It calls attempt in a subtransaction, and again
	// after it has copied the tables. A rewritten table is empty until attempt calls adopt, which fails unless the copies
	// are ready, and foreign keys added before that are not validated. If attempt rolls back to a savepoint of its own, it
	// must start over with begin.
	RewriteOnline(attempt func(begin func(), adopt func() error) error) error
	// ReadVersion runs fn, and returns an upper bound on the last commit that changed a table which it has read.
	ReadVersion(fn func() error) (kv.Timestamp, error)
	// InOneSnapshot runs fn, whose queries all read the same snapshot and must not write.
	InOneSnapshot(fn func() error) error
	// SessionRole returns the session user whose rights count, which is never an authenticator.
	SessionRole() ext.Name
	// NodeContext is for work that outlives the statement.
	NodeContext() context.Context
	// OnRestoredCopy reports whether an object came with a restored copy that has not been activated.
	OnRestoredCopy(object types.OID) (bool, error)
	// LockResourceGroups serializes changes of resource groups in all databases, until the transaction ends.
	LockResourceGroups() error
	// Replay prepares the transaction for another database's changes. It defers the constraints, even foreign keys that are not
	// deferrable, and turns the given actions into NO ACTION. UPDATE may then set identity columns.
	Replay(constraints map[types.OID]op.Actions)
	// CheckDeferred runs the deferred checks now. They are pending again if a subtransaction around it is rolled back.
	CheckDeferred() error
	// AuditRead reports that the current statement reads tables without a query.
	AuditRead(c catalog.Snapshot, needs []*logical.Need) error
	// RunningQueries returns the queries that are computing rows, from the innermost to the client's.
	RunningQueries() []RunningQuery
	Maintainer() Maintainer
	WhatIf() whatif.Session
}

// RunningQuery is a query that calls a function, directly or through others.
type RunningQuery struct {
	Plan   *plan.Plan
	Params []*vector.Vector
	// FirstOnly is set if its caller takes one row and discards the others.
	FirstOnly bool
	// Cursor is nil unless its caller fetches the rows in steps.
	Cursor *CursorProgress
}

// CursorProgress says how far a query has been fetched. It outlives the query.
type CursorProgress struct {
	Rows  int64
	Ended bool
}

// SessionOf returns the Session behind one that the server has passed.
func SessionOf(s ext.Session) Session { return s.(Session) }

// Catalogs reads catalogs other than the transaction's.
type Catalogs interface {
	// CatalogOf returns the latest committed catalog of a database.
	CatalogOf(database types.OID) (catalog.Snapshot, error)
	// Inspect calls fn with an Inspector of any snapshot. It qualifies all names outside pg_catalog, and ignores the session's
	// output settings.
	Inspect(of catalog.Snapshot, fn func(introspect.Inspector) error) error
}

// Branching changes catalogs and storages directly.
type Branching interface {
	Node() (kv.DB, catalog.Store)
	// DDL returns an executor in the current transaction.
	DDL() (*ddl.Executor, error)
	// Uncommitted reports whether the transaction has changed rows or objects of its database.
	Uncommitted() bool
	// CopyRowCount gives a new storage the estimated row count of another.
	CopyRowCount(from, to uint32)
	// SequenceState returns the state of a sequence of any database.
	SequenceState(*desc.Relation) (last int64, called bool, err error)
	// AdvanceSequence sets a sequence unless it is further already. It checks no privilege.
	AdvanceSequence(rel *desc.Relation, value int64, called bool) error
	// AsTableOwner is As without row security.
	AsTableOwner(owner types.OID, fn func() error) error
	// CheckAfter runs fn, and then the deferred constraint checks that it has queued.
	CheckAfter(fn func() error) error
	// RunDDL runs statements with the current role's privileges. Expressions that they evaluate on a table's rows run as its owner.
	RunDDL(sql string) error
	// AlterTable runs fn in place of an ALTER TABLE statement, with its event triggers and DDL hooks.
	AlterTable(table types.OID, sql string, fn func() error) error
	// WithSettings runs fn under settings of the form name=value.
	WithSettings(settings []string, fn func() error) error
}

// Indexes serves functions that read their extension's indexes.
type Indexes interface {
	// Execution numbers the runs of the plan that calls a function. It is 0 if there is none.
	Execution(*function.Env) uint64
	// WithView calls read with the snapshot of that run, or else with a new one.
	WithView(env *function.Env, read func(kv.View) error) error
	// MergePending merges the committed pending entries of a ranked index, and returns their number.
	MergePending(index *desc.Relation) (int, error)
	// DropPostingLists rebuilds a GIN index with an entry for each term, beside its writers. It commits the session's transaction, so
	// it is only for ext.Conn.Do.
	DropPostingLists(index types.OID) error
}

// Aggregates serves continuous aggregates.
type Aggregates interface {
	// LockRelation checks no privilege.
	LockRelation(oid types.OID, mode kv.Mode) error
	// ViewQuery binds the query of a view without expanding the views that it reads, and checks no privilege.
	ViewQuery(catalog.Snapshot, *desc.Relation) (*logical.Query, error)
	// Materialize runs a statement that may write to a materialized view, as its owner and with the settings of incremental views,
	// but in its own time zone. If window is not nil, the view's name in FROM stands for its query over those times.
	Materialize(view *desc.Relation, window *bind.TimeWindow, q ext.Query) (rows int64, err error)
}

// Maintainer maintains incremental views.
type Maintainer interface {
	Aggregates
	// Apply applies the transaction's changes to immediate views now, and not at its commit.
	Apply() error
	CatchUp(view types.OID) error
	Invalidate(view types.OID, cause error) error
	// Recover refreshes a stale view, unless its query still fails or only its owner may decide that.
	Recover(view types.OID) error
	// StaleSource returns a view itself if it is stale, or else a stale view that feeds it, or nil.
	StaleSource(c catalog.Snapshot, view types.OID) (*desc.Relation, error)
	Status(state *desc.Relation) (maintained, oldest datetime.Timestamp, stale string, err error)
}

// Planner is implemented by the session that a planner hook gets.
type Planner interface {
	// Parsed returns the statement that is being planned, or nil if only its text is known.
	Parsed() *parser.Statement
	// DefaultCosts reports whether the settings that scale costs have their default values.
	DefaultCosts() bool
	// PlanWithDefaults plans without hints, with the default costs, and with all methods enabled.
	PlanWithDefaults(ext.Planning) (*plan.Plan, error)
}

// SamplingObserver is a plan.Observer that needs only some executions. The others then cost no measurement.
type SamplingObserver interface {
	plan.Observer
	// Skip is called before an execution that has no other observer. If it returns true, Executed is not called.
	Skip() bool
}

// Host is the server's ext.Host.
type Host interface {
	ext.Host
	// Routed returns the data of all Raft groups.
	Routed() kv.DB
	// Catalogs returns the catalogs of all databases. Work on all of them should start from its Databases, and so load few.
	Catalogs() *store.Store
	// Memory returns the budget of all statements.
	Memory() *budget.Account
	// SQLPorts returns the TCP ports on which the node accepts SQL connections.
	SQLPorts() []int
	// TrustsLoopback reports whether a process of the node's system user can log in on them without credentials.
	TrustsLoopback() bool
}

// HostOf returns the Host behind one that the server has passed.
func HostOf(h ext.Host) Host { return h.(Host) }

// ClientConn is the server's ext.ClientConn.
type ClientConn interface {
	ext.ClientConn
	// SetAuthenticator makes a new session look as if another role had logged in and had run SET ROLE.
	SetAuthenticator(name string)
}

// StaleHint says how a stale view of the current database recovers.
func StaleHint(c catalog.Snapshot) string {
	const cause = "datapunk.incremental_views has the cause. Remove it, and "
	if d, ok := c.Get(desc.ClassDatabase, c.Database()).(*desc.Database); ok && d.Root != 0 {
		return cause + "use REFRESH MATERIALIZED VIEW, since no jobs run in a branch."
	}
	return cause + "wait for the recovery or use REFRESH MATERIALIZED VIEW."
}
