package ext

import (
	"datapunk/catalog"
	"datapunk/planner/hint"
	"datapunk/planner/plan"
	"datapunk/sql/logical"
)

// PlannerHook wraps the planning of queries, as PostgreSQL's planner_hook does. Both functions are required.
type PlannerHook struct {
	// Wants is as in StatementHook. While it returns false, the hook costs nothing.
	Wants func(setting func(name string) string) bool
	// Plan may reject the query, call next any number of times, and append to the Observers of the plan that it returns. It must not run SQL.
	// A session caches that plan until a setting or the catalog changes, or an observer calls it stale.
	Plan func(s Session, p Planning, next Planner) (*plan.Plan, error)
}

// Planner plans a query.
type Planner func(Planning) (*plan.Plan, error)

// Planning is a bound query whose relations are locked and whose privileges have been checked.
type Planning struct {
	// Text is that of the statement, which may be a PREPARE or an EXPLAIN. It is empty for the query of COPY and the like.
	Text    string
	Query   *logical.Query
	Catalog catalog.Snapshot
	// Explained is set under EXPLAIN, and ExplainOnly if the plan will not run. Nested is set within routines and triggers.
	Explained, ExplainOnly, Nested bool
	// Client is false in the sessions of background workers, and for the server's own queries, such as checks of foreign keys.
	Client bool
	// ByRole is set for all that a role runs, including its jobs and the triggers that foreign key actions fire.
	ByRole bool

	// A hook may change the following.

	// Hints are the user's, or nil.
	Hints *hint.List
	// RowFactor, if set, corrects the cardinality estimate of a table or a join, given as by plan.References.
	RowFactor func(references []string) float64
	// LeafName, if set, names the leaves of the plan for Hints, and returns "" for other nodes. A subquery then stands for its leaves.
	LeafName func(plan.Node) string
}
