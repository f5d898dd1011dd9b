// Package pass holds the passes over a finished plan. They run once, in the order of List, after the search has chosen
// access paths and joins. A pass modifies the plan in place. Unless it is Required, the plan returns the same rows
// without it.
package pass

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/stat"
	"datapunk/internal/optimization"
	"datapunk/planner/cost"
	"datapunk/planner/hint"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
)

// Pass is one named step that refines or annotates a finished plan.
type Pass struct {
	Name string
	// Required passes always run, because they are needed for correctness or carry out hints. Every other pass has an
	// ID, by which it can be disabled.
	Required bool
	ID       optimization.ID
	run      func(*Context)
}

func optional(id optimization.ID, run func(*Context)) Pass {
	return Pass{Name: id.String(), ID: id, run: run}
}

// List has the passes in order. The first six add or replace nodes; the others annotate them.
var List = []Pass{
	optional(optimization.CommonSubplans, (*Context).commonSubplans),
	optional(optimization.SubplanMemoization, (*Context).memoizeSubplans),
	optional(optimization.LoopInvariants, (*Context).loopInvariants),
	optional(optimization.WindowJoin, (*Context).windowJoins),
	optional(optimization.JSONBPaths, (*Context).pushPaths),
	optional(optimization.CommonSubexpressions, (*Context).commonSubexpressions),
	optional(optimization.GroupLimit, (*Context).groupLimits),
	optional(optimization.TopN, (*Context).topN),
	optional(optimization.MinMax, (*Context).minMax),
	{Name: "reproducible-sums", Required: true, run: (*Context).reproducibleSums},
	optional(optimization.Parallel, (*Context).parallelize),
	optional(optimization.ColumnPruning, (*Context).pruneColumns),
	// Predicate transfer must follow column pruning: its filters refer to column positions, which pruning changes.
	optional(optimization.PredicateTransfer, (*Context).predicateTransfer),
	optional(optimization.TIDJoin, (*Context).tidJoins),
	optional(optimization.AdaptiveLookup, (*Context).adaptiveLookups),
	{Name: "parallel-hints", Required: true, run: (*Context).parallelHints},
	{Name: "row-at-a-time", Required: true, run: (*Context).rowAtATime},
	optional(optimization.SkipScan, (*Context).skipScans),
	optional(optimization.IndexSpool, (*Context).indexSpools),
	{Name: "join-searches", Required: true, run: (*Context).joinSearches},
	optional(optimization.AdaptiveLimit, (*Context).adaptiveLimits),
	{Name: "partition-locks", Required: true, run: (*Context).partitionLocks},
}

// Planner is what passes need from the search that made the plan.
type Planner interface {
	// NewColumn returns an unused column ID.
	NewColumn() expr.ColumnID
	// TableRows estimates the cardinality of a table.
	TableRows(*desc.Relation) float64
	// TableStats returns the statistics of a table, or nil.
	TableStats(*desc.Relation) *stat.Table
	// Groups estimates the number of distinct keys among rows.
	Groups(keys []plan.SortKey, rows float64) float64
	// UpperBound matches a condition that bounds an integer column from above.
	UpperBound(expr.Expr) (column *expr.Column, bound int64, ok bool)
	// Covers reports whether an index holds all the given columns of its table.
	Covers(table, index *desc.Relation, columns []int16) bool
	// Correlated reports whether a node references outer columns.
	Correlated(plan.Node) bool
	// Repeatable reports whether a node returns the same rows whenever its outer columns have the same values.
	Repeatable(plan.Node) bool
	// DependsOn records that the best plan depends on the values of the parameters in an expression (Plan.Weighed).
	DependsOn(expr.Expr)
	// Memoize puts a cache above a correlated subplan, if that pays off for the number of runs.
	Memoize(sub *expr.Subquery, p *plan.Subplan, runs float64)
}

// Context is the input of the passes for one plan.
type Context struct {
	Planner
	Plan     *plan.Plan
	Catalog  catalog.Snapshot
	Cost     *cost.Model
	Hints    *hint.List                // may be nil
	Columnar func(*desc.Relation) bool // reports whether scans of a table read column segments; may be nil

	MaxCost     float64 // the highest cost of any SELECT in the statement
	Rounds      float64 // expected iterations of a recursive query
	Columns     int     // the number of columns that the statement references
	AllRows     bool    // the client reads the whole result
	Modifies    bool    // rows that are read will be updated or deleted
	Partitioned bool    // a partitioned table is read
	TIDs        bool    // the ctid of a table with a primary key is read

	LimitFallbacks bool // the search has proposed a plan.LimitFallback

	// Each of these is true if the corresponding setting, such as enable_seqscan for NoSeqScan, is off.
	NoSeqScan, NoIndexOnlyScan, NoHashJoin, NoHashAgg, NoMaterial, NoGatherMerge, NoParallelAppend, NoParallelHash bool

	part     readOnlyPart
	analyzed bool
	disabled optimization.Set
}

// Run runs the passes, except the disabled ones.
func (x *Context) Run(disabled optimization.Set) {
	x.disabled = disabled
	for _, p := range List {
		if p.Required || !disabled.Has(p.ID) {
			p.run(x)
		}
	}
}
