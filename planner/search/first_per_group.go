package search

import (
	"slices"

	"datapunk/planner/clause"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// reduceForDistinctOn lets the input of a query with DISTINCT ON skip the rows that follow the first of their group.
func (s *Search) reduceForDistinctOn(q *logical.Query, node plan.Node, targets []logical.Target) plan.Node {
	if q.Grouped || len(q.Windows) > 0 || q.SetReturning || slices.ContainsFunc(targets, func(t logical.Target) bool { return logical.Observable(t.Expr) }) {
		return node
	}
	isOn := func(t logical.Target) bool {
		return slices.ContainsFunc(q.On, func(e expr.Expr) bool { return e.(*expr.Column).ID == t.ID })
	}
	by := new(plan.GroupOrder)
	for _, t := range targets {
		if isOn(t) {
			by.Groups = append(by.Groups, plan.SortKey{Expr: t.Expr})
		}
	}
	for _, o := range q.OrderBy {
		if t := targets[o.Target]; !isOn(t) {
			by.Order = append(by.Order, plan.SortKey{Expr: t.Expr, Desc: o.Desc, NullsFirst: o.NullsFirst})
		}
	}
	return s.paths.FirstPerGroup(node, by)
}

// reduceForAggregate does so for an aggregation if one row of each group decides all its calls, as for last(value, at)
// and max(at).
func (s *Search) reduceForAggregate(a *plan.Aggregate) plan.Node {
	by := new(plan.GroupOrder)
	for _, call := range a.Calls {
		key, ok := decidingKey(call)
		if !ok || by.Order != nil && (key.Desc != by.Order[0].Desc || !expr.Equal(key.Expr, by.Order[0].Expr)) {
			return a.Input
		}
		by.Order = []plan.SortKey{key}
	}
	if by.Order == nil {
		return a.Input
	}
	for _, key := range a.Keys {
		by.Groups = append(by.Groups, plan.SortKey{Expr: key})
	}
	return s.paths.FirstPerGroup(a.Input, by)
}

// decidingKey returns the order whose first row alone gives an aggregate its result, if there is one.
func decidingKey(a *expr.Aggregate) (key plan.SortKey, ok bool) {
	if key.Expr, key.Desc = clause.BookendKey(a); key.Expr != nil {
		return key, true
	}
	if name := a.Func.Name; a.Func.OID >= types.FirstUser || name != "min" && name != "max" || a.Filter != nil || len(a.Args) != 1 {
		return key, false
	}
	switch a.Args[0].Type() { // in which equal values are identical
	case types.Int2, types.Int4, types.Int8, types.Date, types.Timestamp, types.Timestamptz:
		return plan.SortKey{Expr: a.Args[0], Desc: a.Func.Name == "max"}, true
	}
	return key, false
}
