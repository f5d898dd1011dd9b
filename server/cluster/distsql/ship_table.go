package distsql

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/executor/op"
	"datapunk/planner/fragment"
	"datapunk/sql/logical"
)

// EvaluatesAnywhere reports whether any node can compute a table's index keys, checks and generated columns.
func EvaluatesAnywhere(s op.Session, table *desc.Relation) bool {
	change, indexes, err := s.Member(table)
	if err != nil {
		return false
	}
	for _, x := range indexes {
		if !fragment.Shippable(x.Keys...) || !fragment.Shippable(x.Predicate) {
			return false
		}
	}
	return !slices.ContainsFunc(change.Checks, func(c logical.CheckExpr) bool { return !fragment.Shippable(c.Expr) }) &&
		!slices.ContainsFunc(change.Generated, func(g logical.Assign) bool { return !fragment.Shippable(g.Expr) })
}
