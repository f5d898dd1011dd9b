// Package planctx holds the state that all phases share while one statement is planned, like PostgreSQL's
// PlannerGlobal: options, cached catalog lookups, column IDs, and the plan under construction.
//
// State that belongs to one phase lives in that phase's package. A Context is used by one goroutine.
package planctx

import (
	"cmp"
	"math"

	"datapunk/catalog"
	"datapunk/catalog/stat"
	"datapunk/planner/cost"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// Context is the state that all planner phases share while one statement is planned.
type Context struct {
	Opts    Options
	Cost    *cost.Model
	Catalog catalog.Snapshot
	Stats   stat.Source

	// Result is the plan under construction.
	Result *plan.Plan
	// Needed has the columns that the statement references, and References counts the references.
	Needed     map[expr.ColumnID]bool
	References RefCounts
	// NarrowTarget is the table of a DELETE that reads only some of its columns, or nil.
	NarrowTarget *logical.TableRef
	// Foreign caches the wrappers and estimates of the statement's foreign tables, by OID. It is nil if there are none.
	Foreign map[types.OID]*ForeignTable

	// Properties of the statement, which are set as planning discovers them.
	Modifies       bool // rows that are read will be updated or deleted
	Partitioned    bool // a partitioned table is read
	ReadsTIDs      bool // the ctid of a table with a primary key is read
	ReadsCatalogs  bool // a system catalog is read
	FromHasEffects bool // a FROM item has side effects
	Barriers       bool // there is a security barrier, or a row policy on a foreign table

	// Properties of the query block whose FROM clause is being planned.
	Locks         []logical.Locking // its locking clauses
	GroupingSets  bool              // it has grouping sets, whose columns must stay distinct
	KeepQualOrder bool              // its predicates must run in order (logical.Query.Barred)

	// State that limits how often nested queries are planned again, which could otherwise take exponential time.
	ReplanDepth      int  // depth of nested-loop inner sides that are being replanned with parameters
	ReplannedTables  int  // total number of tables planned during such replanning
	CostingSemiJoins bool // semi-joins are being planned on trial, to choose their order

	nextID       expr.ColumnID
	outputs      map[plan.Node]map[expr.ColumnID]bool         // cache of OutputColumns
	outerRefs    map[plan.Node]OuterRefs                      // cache of OuterRefsOf
	tableColumns map[*logical.TableRef]map[expr.ColumnID]bool // cache of TableColumnSet
	bindings     map[storedKey]expr.Expr                      // cache of BindStored
}

// New returns the context for one statement, with defaults for the options that are not set.
func New(snapshot catalog.Snapshot, stats stat.Source, opts Options) Context {
	opts.CollapseLimit = cmp.Or(opts.CollapseLimit, 9)
	opts.Snapshot = cmp.Or(opts.Snapshot, math.MaxUint64)
	if opts.Rounds == 0 {
		opts.Rounds = 10
	}
	if opts.Costs == nil {
		opts.Costs = defaultCosts()
	}
	return Context{Opts: opts, Cost: opts.Costs, Catalog: snapshot, Stats: stats, nextID: firstGeneratedID,
		Needed: map[expr.ColumnID]bool{}, outputs: map[plan.Node]map[expr.ColumnID]bool{},
		tableColumns: map[*logical.TableRef]map[expr.ColumnID]bool{}}
}
