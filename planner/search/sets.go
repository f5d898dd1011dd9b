package search

import (
	"slices"

	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
)

// Set-returning calls of one select list run side by side, but those whose arguments hold
// others run over the rows that these give: each depth is a projection of its own.

// sets computes the set-returning calls of some expressions as columns of a node around
// the given one, and puts these columns in their place; with nested, only calls that are
// arguments of others. The function returned does the same to further expressions.
func (s *Search) sets(node plan.Node, exprs []expr.Expr, nested bool) (plan.Node, func(expr.Expr) expr.Expr) {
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
					if hasSet(a) {
						deep = true
						return true
					}
				}
				if swap(c) == e {
					calls = append(calls, c)
					columns = append(columns, &expr.Column{Typing: c.Typing, ID: s.newID(), Name: c.Func.Name})
				}
				return false
			})
		}
		if len(calls) == before || nested && !deep {
			calls, columns = calls[:before], columns[:before]
			return node, swap
		}
		p := passing(node)
		p.Sets = true
		for i, c := range calls[before:] {
			p.Out = append(p.Out, plan.Column{ID: columns[before+i].ID, Typing: c.Typing, Name: c.Func.Name})
			p.Exprs = append(p.Exprs, c)
		}
		p.Est = *node.Estimate()
		p.Est.Rows *= setSize
		p.Est.Total += p.Est.Rows * 0.01
		node = p
		for i := range exprs {
			exprs[i] = swap(exprs[i])
		}
	}
}

// passing is a projection that gives all columns of a node, and waits for more.
func passing(node plan.Node) *plan.Project {
	p := &plan.Project{Unary: plan.Unary{Input: node}}
	p.Out = append(p.Out, node.Output()...)
	for _, c := range p.Out {
		p.Exprs = append(p.Exprs, &expr.Column{Typing: c.Typing, ID: c.ID, Name: c.Name})
	}
	return p
}

// setSize is how many rows a set-returning call is taken to give.
const setSize = 10

// orderedFirst tells a query whose rows are ordered as FROM gives them, before its sets run.
func orderedFirst(q *logical.Query) bool {
	return !q.Grouped && !q.Distinct && len(q.On)+len(q.Windows) == 0 &&
		!slices.ContainsFunc(q.OrderBy, func(o logical.Sort) bool { return hasSet(q.Targets[o.Target].Expr) })
}

// orderKeys are the keys of ORDER BY over the targets' columns.
func orderKeys(q *logical.Query) []plan.SortKey {
	var keys []plan.SortKey
	for _, o := range q.OrderBy {
		t := q.Targets[o.Target]
		key := expr.Expr(&expr.Column{Typing: typing(t.Expr), ID: t.ID, Name: t.Name})
		if t.Junk && q.SetOp != nil { // no node gives it
			key = t.Expr
		}
		keys = append(keys, plan.SortKey{Expr: key, Desc: o.Desc, NullsFirst: o.NullsFirst})
	}
	return keys
}

// windowSets runs the sets by which windows are partitioned or ordered in front of them.
func (s *Search) windowSets(node plan.Node, specs []logical.WindowSpec, targets []logical.Target) plan.Node {
	var keys []expr.Expr
	for _, w := range specs {
		keys = append(keys, w.Partition...)
		for _, o := range w.Order {
			keys = append(keys, o.Expr)
		}
	}
	below, swap := s.sets(node, keys, false)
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
