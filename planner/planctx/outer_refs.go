package planctx

import (
	"maps"
	"slices"

	"datapunk/internal/maputil"
	"datapunk/planner/clause"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// This file finds the outer references of a plan: the columns that it takes from the current row of an enclosing node.
// The inner side of a nested loop and a correlated subquery have such references.

// OuterRefs describes a plan's references to columns of enclosing queries and joins.
type OuterRefs struct {
	Columns    []OuterColumn
	Repeatable bool // equal values of the columns produce the same rows
}

// OuterColumn is an outer column that a plan references.
type OuterColumn struct {
	Id  expr.ColumnID
	Ref *expr.Column // one reference to the column, or nil if only subqueries reference it
}

// OuterRefsOf returns the columns that a plan references but does not produce, and so takes from an outer row. The
// plan's output columns must be final, because the result is cached: each enclosing node asks again.
func (ctx *Context) OuterRefsOf(node plan.Node) OuterRefs {
	if kept, ok := ctx.outerRefs[node]; ok {
		return kept
	}
	o := OuterRefs{Repeatable: true}
	switch n := node.(type) {
	case *plan.Scan:
		o.Repeatable = !n.RowMark && n.Cursor == ""
	case *plan.SystemScan, *plan.Result, *plan.Values, *plan.Filter, *plan.Project, *plan.Limit, *plan.Sort,
		*plan.Unique, *plan.Distinct,
		*plan.Aggregate, *plan.Window, *plan.Join, *plan.AsOf, *plan.Append, *plan.SetOp, *plan.Memoize:
	default:
		o.Repeatable = false
	}
	inputs := node.Inputs()
	fromInput := ctx.producedBy(inputs)
	add := func(c OuterColumn) {
		if ctx.OutputColumns(node)[c.Id] || fromInput(c.Id) {
			return
		}
		i := slices.IndexFunc(o.Columns, func(have OuterColumn) bool { return have.Id == c.Id })
		switch {
		case i < 0:
			o.Columns = append(o.Columns, c)
		case o.Columns[i].Ref == nil:
			o.Columns[i].Ref = c.Ref
		}
	}
	for _, in := range inputs {
		below := ctx.OuterRefsOf(in)
		o.Repeatable = o.Repeatable && below.Repeatable
		for _, c := range below.Columns {
			add(c)
		}
	}
	plan.Expressions(node, func(e expr.Expr) {
		o.Repeatable = o.Repeatable && !clause.IsVolatile(e)
		var tested []logical.Target // the operands of ANY and ALL come from their subqueries, not from outside
		expr.Walk(e, func(e expr.Expr) bool {
			switch e := e.(type) {
			case *expr.Column:
				if !slices.ContainsFunc(tested, func(t logical.Target) bool { return t.ID == e.ID }) {
					add(OuterColumn{e.ID, e})
				}
			case *expr.Subquery:
				if len(e.Tests) > 0 {
					tested = append(tested, e.Query.(*logical.Query).Targets...)
				}
				for _, id := range e.Outer {
					add(OuterColumn{Id: id})
				}
			}
			return true
		})
	})
	if scan, ok := node.(*plan.CTEScan); ok {
		for _, id := range scan.CTE.Outer {
			add(OuterColumn{Id: id})
		}
	}
	maputil.Put(&ctx.outerRefs, node, o)
	return o
}

// producedBy returns a test for the output columns of some nodes. Those of many, such as the inputs of an Append, are
// collected in one set.
func (ctx *Context) producedBy(nodes []plan.Node) func(expr.ColumnID) bool {
	if len(nodes) <= 2 {
		return func(id expr.ColumnID) bool {
			return slices.ContainsFunc(nodes, func(n plan.Node) bool { return ctx.OutputColumns(n)[id] })
		}
	}
	all := map[expr.ColumnID]bool{}
	for _, n := range nodes {
		maps.Copy(all, ctx.OutputColumns(n))
	}
	return func(id expr.ColumnID) bool { return all[id] }
}

// LoopParams returns the parameters of a nested loop, sorted: those columns of its left (outer) side that node, its
// inner side, references.
func (ctx *Context) LoopParams(node plan.Node, left map[expr.ColumnID]bool) (ids []expr.ColumnID) {
	for _, c := range ctx.OuterRefsOf(node).Columns {
		if left[c.Id] {
			ids = append(ids, c.Id)
		}
	}
	slices.Sort(ids)
	return ids
}
