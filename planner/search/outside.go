package search

import (
	"slices"

	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// The right side of a nested loop, and a subquery within an expression, may take columns from the row that they run for.

// outside is what a node takes from around it.
type outside struct {
	columns []outerColumn
	steady  bool // where these are the same, it gives the same
}

type outerColumn struct {
	id  expr.ColumnID
	ref *expr.Column // one mention of it, or nil if only subqueries name it
}

// outsideOf is that of a complete node, and is kept: a plan of many levels is asked at each of them.
func (s *Search) outsideOf(node plan.Node) outside {
	if kept, ok := s.outside[node]; ok {
		return kept
	}
	o := outside{steady: true}
	switch n := node.(type) {
	case *plan.Scan:
		o.steady = !n.RowMark && n.Cursor == ""
	case *plan.SystemScan, *plan.Result, *plan.Values, *plan.Filter, *plan.Project, *plan.Limit, *plan.Sort, *plan.Unique, *plan.Distinct,
		*plan.Aggregate, *plan.Window, *plan.Join, *plan.AsOf, *plan.Append, *plan.SetOp, *plan.Memo:
	default:
		o.steady = false
	}
	inputs := node.Inputs()
	add := func(c outerColumn) {
		if s.columnsOf(node)[c.id] || slices.ContainsFunc(inputs, func(in plan.Node) bool { return s.columnsOf(in)[c.id] }) {
			return
		}
		i := slices.IndexFunc(o.columns, func(have outerColumn) bool { return have.id == c.id })
		switch {
		case i < 0:
			o.columns = append(o.columns, c)
		case o.columns[i].ref == nil:
			o.columns[i].ref = c.ref
		}
	}
	for _, in := range inputs {
		below := s.outsideOf(in)
		o.steady = o.steady && below.steady
		for _, c := range below.columns {
			add(c)
		}
	}
	plan.Expressions(node, func(e expr.Expr) {
		o.steady = o.steady && !volatile(e)
		var tested []logical.Target // what ANY and ALL compare with comes from their subqueries, and not from outside
		expr.Walk(e, func(e expr.Expr) bool {
			switch e := e.(type) {
			case *expr.Column:
				if !slices.ContainsFunc(tested, func(t logical.Target) bool { return t.ID == e.ID }) {
					add(outerColumn{e.ID, e})
				}
			case *expr.Subquery:
				if len(e.Tests) > 0 {
					tested = append(tested, e.Query.(*logical.Query).Targets...)
				}
				for _, id := range e.Outer {
					add(outerColumn{id: id})
				}
			}
			return true
		})
	})
	if scan, ok := node.(*plan.CTEScan); ok {
		for _, id := range scan.CTE.Outer {
			add(outerColumn{id: id})
		}
	}
	if s.outside == nil {
		s.outside = map[plan.Node]outside{}
	}
	s.outside[node] = o
	return o
}

// params lists the columns that a node takes from the left side of a loop.
func (s *Search) params(node plan.Node, left map[expr.ColumnID]bool) (ids []expr.ColumnID) {
	for _, c := range s.outsideOf(node).columns {
		if left[c.id] {
			ids = append(ids, c.id)
		}
	}
	slices.Sort(ids)
	return ids
}
