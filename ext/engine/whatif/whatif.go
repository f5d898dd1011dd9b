// Package whatif plans queries with indexes that do not exist (Chaudhuri and Narasayya, SIGMOD 1998). It is shared by feature/operate/hypopg and
// feature/operate/autoindex.
package whatif

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/stat"
	"datapunk/ext"
	"datapunk/planner/plan"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// Session is what engine.Session.WhatIf returns. None of these methods locks a relation.
type Session interface {
	ext.Session
	// BindIndexes returns an element for each statement of a text, nil unless it is a CREATE INDEX.
	BindIndexes(c catalog.Snapshot, sql string) ([]*logical.CreateIndex, error)
	// IndexClauses prints an index from USING on, with a leading space.
	IndexClauses(c catalog.Snapshot, index *desc.Relation) (string, error)
	TableStatistics(catalog.Snapshot) stat.Source
	// BindAs binds a query as a role, and infers the types of its parameters. PlanAs checks the role's privileges and plans the query,
	// for any values if params is nil. Neither calls a user's function.
	BindAs(role types.OID, searchPath string, c catalog.Snapshot, sql string) (*logical.Query, error)
	PlanAs(role types.OID, c catalog.Snapshot, q *logical.Query, params []*vector.Vector) (*plan.Plan, error)
	// ExplainAs returns the plan of PlanAs for any values, as EXPLAIN (FORMAT JSON) prints it.
	ExplainAs(role types.OID, c catalog.Snapshot, q *logical.Query) (string, error)
}

// StateName is the name of a session's Assumptions (ext.Session.State).
const StateName = "what-if"

// Assumptions apply to a session's EXPLAIN without ANALYZE.
type Assumptions interface {
	ext.SessionState
	// Apply returns the catalog to plan with, or nil for the real one.
	Apply(catalog.Snapshot) *Catalog
}

// UseInvisible is the setting that lets a session's plans use invisible indexes.
const UseInvisible = "datapunk.use_invisible_indexes"

func init() {
	ext.Register(ext.Extension{Name: "whatif", Settings: []ext.Setting{
		{Name: UseInvisible, Kind: "bool", Default: "off", About: "Lets plans use indexes with datapunk.visible = false."}}})
}
