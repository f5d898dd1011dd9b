// Package accesspath chooses how to read one table, like PostgreSQL's allpaths.c and indxpath.c.
//
// Providers (provider.go) propose costed scans: sequential, TID, index, bitmap, system catalog and foreign. An index
// scan matches predicates to its key columns from left to right (index_bounds.go). Table returns the cheapest scan,
// Parameterized the cheapest that looks up the columns of an outer row, and OrderedForGoal the best that has a wanted
// order. An inheritance tree is pruned, and becomes an Append of such scans.
//
// Invariants:
//
//	A1  Every path enforces all predicates that it was planned for, by its range or by a filter.
//	A2  Row-level security predicates come first in a scan's list of predicates.
package accesspath

import (
	"datapunk/planner/costsize"
	"datapunk/planner/goal"
	"datapunk/planner/plan"
	"datapunk/planner/planctx"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// Planner provides the callbacks that access path selection needs from the plan search.
type Planner interface {
	// WithPolicies returns a table's row-level security predicates, followed by conds.
	WithPolicies(f *logical.TableRef, conds []expr.Expr) ([]expr.Expr, error)
	// PlanSubplans plans the subqueries in an expression.
	PlanSubplans(expr.Expr) error
}

// Selector chooses the access paths of one statement.
type Selector struct {
	*planctx.Context
	planner   Planner
	estimator *costsize.Estimator
	goal      *goal.Tracker

	// Partitionings describes the Appends over partitions, if partitionwise plans are enabled.
	Partitionings map[plan.Node]Partitioning

	rel              BaseRel                       // the relation whose paths are being collected
	skipsAnyway      bool                          // the path is for a scan that seeks to each value of its leading columns
	orderedScans     map[orderedScanKey]*plan.Scan // cache of OrderedScan
	orderedPathCache map[*plan.Scan][]*plan.Scan   // the ordered alternatives to each chosen scan
}

// New returns a Selector.
func New(planner Planner, estimator *costsize.Estimator, goal *goal.Tracker) Selector {
	return Selector{Context: estimator.Context, planner: planner, estimator: estimator, goal: goal,
		orderedScans: map[orderedScanKey]*plan.Scan{}, orderedPathCache: map[*plan.Scan][]*plan.Scan{}}
}
