package search

import (
	"datapunk/planner/clause"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
)

// The set-returning calls of a select list run in lockstep. Calls that are nested in the arguments of others run first,
// so each nesting level has its own ProjectSet node.

// projectSets adds ProjectSet nodes above node that evaluate the set-returning calls in exprs, and replaces these calls
// in exprs by the resulting columns. If nested is true, it handles only the inner levels of nested calls, and leaves
// the outermost level to the caller. The returned function makes the same replacement in other expressions.
func (s *Search) projectSets(node plan.Node, exprs []expr.Expr, nested bool) (plan.Node, func(expr.Expr) expr.Expr) {
	var calls []*expr.Call
	var columns []*expr.Column
	swap := func(e expr.Expr) expr.Expr {
		return expr.Rewrite(e, func(e expr.Expr) expr.Expr {
			if c, ok := e.(*expr.Call); ok && c.Func.ReturnsSet {
				for i, known := range calls {
					if known == c || c.Func.Volatility != function.Volatile && expr.Equal(known, c) {
						return columns[i]
					}
				}
			}
			return e
		})
	}
	for {
		before := len(calls)
		deep := false
		for _, e := range exprs {
			expr.Walk(e, func(e expr.Expr) bool {
				c, ok := e.(*expr.Call)
				if !ok || !c.Func.ReturnsSet {
					return true
				}
				for _, a := range c.Args {
					if clause.ReturnsSet(a) {
						deep = true
						return true
					}
				}
				if swap(c) == e {
					calls = append(calls, c)
					columns = append(columns, &expr.Column{Typing: c.Typing, ID: s.NewColumn(), Name: c.Func.Name})
				}
				return false
			})
		}
		if len(calls) == before || nested && !deep {
			calls, columns = calls[:before], columns[:before]
			return node, swap
		}
		p := passThrough(node)
		p.Sets = true
		for i, c := range calls[before:] {
			p.Out = append(p.Out, plan.Column{ID: columns[before+i].ID, Typing: c.Typing, Name: c.Func.Name})
			p.Exprs = append(p.Exprs, c)
		}
		p.Est = *node.Estimate()
		p.Est.Rows *= setRows(p.Exprs)
		p.Est.Total += p.Est.Rows * 0.01
		node = p
		for i := range exprs {
			exprs[i] = swap(exprs[i])
		}
	}
}

// setRows returns the assumed number of rows of a select list with set-returning calls, for each input row.
func setRows(list []expr.Expr) float64 {
	if call, ok := list[0].(*expr.Call); ok && len(list) == 1 && call.Func.Name == "pg_partition_ancestors" {
		return partitionLevels
	}
	return 10
}

// windowSets evaluates the set-returning calls in window keys below the Window nodes.
func (s *Search) windowSets(node plan.Node, specs []logical.WindowSpec, targets []logical.Target) plan.Node {
	var keys []expr.Expr
	for _, w := range specs {
		keys = append(keys, w.Partition...)
		for _, o := range w.Order {
			keys = append(keys, o.Expr)
		}
	}
	below, swap := s.projectSets(node, keys, false)
	if below == node {
		return node
	}
	for _, w := range specs {
		for i := range w.Partition {
			w.Partition[i] = swap(w.Partition[i])
		}
		for i := range w.Order {
			w.Order[i].Expr = swap(w.Order[i].Expr)
		}
	}
	for i := range targets {
		targets[i].Expr = swap(targets[i].Expr)
	}
	return below
}
