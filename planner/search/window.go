package search

import (
	"slices"

	"datapunk/planner/clause"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// minPrecomputedKeyCost is the cost (see Estimator.ExprCost) from which a window's PARTITION BY or ORDER BY expression
// is computed once, as a column. A cheaper one is evaluated twice, by the sort and by the window.
const minPrecomputedKeyCost = 50

// precomputeWindowKeys computes expensive and volatile window keys below the first window, and replaces them by
// columns. As in PostgreSQL, an equal expression in the select list shares the value, even if it is volatile.
func (s *Search) precomputeWindowKeys(node plan.Node, specs []logical.WindowSpec,
	targets []logical.Target) (plan.Node, error) {
	var keys []expr.Expr
	var columns []*expr.Column
	once := func(e expr.Expr) (expr.Expr, error) {
		for i, known := range keys {
			if expr.Equal(known, e) {
				return columns[i], nil
			}
		}
		if _, column := e.(*expr.Column); column {
			return e, nil
		}
		if err := s.planSubplans(e); err != nil {
			return nil, err
		}
		if !clause.IsVolatile(e) && s.estimator.ExprCost(e) < minPrecomputedKeyCost {
			return e, nil
		}
		c := &expr.Column{Typing: clause.TypingOf(e), ID: s.NewColumn(), Name: "?column?"}
		keys, columns = append(keys, e), append(columns, c)
		return c, nil
	}
	for _, w := range specs {
		var err error
		for i := range w.Partition {
			if w.Partition[i], err = once(w.Partition[i]); err != nil {
				return nil, err
			}
		}
		for i := range w.Order {
			if w.Order[i].Expr, err = once(w.Order[i].Expr); err != nil {
				return nil, err
			}
		}
	}
	if len(keys) == 0 {
		return node, nil
	}
	for i := range targets {
		targets[i].Expr = expr.RewriteDown(targets[i].Expr, func(e expr.Expr) expr.Expr {
			for k, known := range keys {
				if expr.Equal(known, e) {
					return columns[k]
				}
			}
			return nil
		})
	}
	p := passThrough(node)
	for i, c := range columns {
		p.Out = append(p.Out, plan.Column{ID: c.ID, Typing: c.Typing, Name: c.Name})
		p.Exprs = append(p.Exprs, keys[i])
	}
	p.Est = *node.Estimate()
	return p, nil
}

// windows plans a sort and a Window node for each window, and replaces the calls in targets by columns.
func (s *Search) windows(node plan.Node, specs []logical.WindowSpec, targets []logical.Target) (plan.Node, error) {
	node, err := s.precomputeWindowKeys(s.windowSets(node, specs, targets), specs, targets)
	if err != nil {
		return nil, err
	}
	calls := make([][]*expr.Window, len(specs))
	for _, t := range targets {
		expr.Walk(t.Expr, func(e expr.Expr) bool {
			w, ok := e.(*expr.Window)
			if !ok {
				return true
			}
			if slices.ContainsFunc(calls[w.Spec], func(c *expr.Window) bool { return sameValue(c, w) }) {
				return false
			}
			calls[w.Spec] = append(calls[w.Spec], w)
			return false
		})
	}
	type known struct {
		e   *expr.Window
		col *expr.Column
	}
	var swaps []known
	for i, spec := range specs {
		if len(calls[i]) == 0 {
			continue
		}
		var keys []plan.SortKey
		for _, p := range spec.Partition {
			if err := s.planSubplans(p); err != nil {
				return nil, err
			}
			keys = append(keys, plan.SortKey{Expr: p})
		}
		for _, o := range spec.Order {
			if err := s.planSubplans(o.Expr); err != nil {
				return nil, err
			}
			keys = append(keys, plan.SortKey{Expr: o.Expr, Desc: o.Desc, NullsFirst: o.NullsFirst})
		}
		if len(keys) > 0 {
			node = s.estimator.Sort(node, keys)
		}
		w := &plan.Window{Unary: plan.Unary{Input: node}, Partition: spec.Partition, Order: spec.Order,
			Frame: spec.Frame, Calls: calls[i]}
		w.Out = append([]plan.Column(nil), node.Output()...)
		for _, c := range calls[i] {
			if err := s.planSubplans(c); err != nil { // in its arguments and its FILTER
				return nil, err
			}
			col := &expr.Column{Typing: clause.TypingOf(c), ID: s.NewColumn(), Name: c.Func.Name}
			w.Out = append(w.Out, plan.Column{ID: col.ID, Typing: col.Typing, Name: col.Name})
			swaps = append(swaps, known{c, col})
		}
		est := *node.Estimate()
		est.Total += est.Rows * s.Cost.WindowRow * float64(len(calls[i]))
		w.Est = est
		node = w
	}
	if len(swaps) == 0 {
		return node, nil
	}
	for i := range targets {
		targets[i].Expr = expr.RewriteDown(targets[i].Expr, func(e expr.Expr) expr.Expr {
			w, ok := e.(*expr.Window)
			if !ok {
				return nil
			}
			for _, k := range swaps {
				if sameValue(k.e, w) {
					return k.col
				}
			}
			return nil
		})
	}
	return node, nil
}
