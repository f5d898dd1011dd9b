package search

import (
	"slices"

	"datapunk/planner/clause"
	"datapunk/planner/costsize"
	"datapunk/planner/plan"
	"datapunk/planner/rewrite"
	"datapunk/planner/transform"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
)

// selectQuery plans a SELECT, and returns the cheapest of its own plan and those of its cost-based transformations.
func (s *Search) selectQuery(q *logical.Query) (plan.Node, error) {
	q = s.rewrite(rewrite.OnSelect, q)
	return s.inScope(q, func() (plan.Node, error) {
		node, err := s.selectAsWritten(q)
		if err != nil {
			return nil, err
		}
		s.maxCost = max(s.maxCost, node.Estimate().Total)
		if s.Foreign != nil && onOneServer(node) { // the remote server decides when to aggregate
			return node, nil
		}
		return s.transformer.Run(transform.AfterPlanning, q, node)
	})
}

// selectAsWritten plans a SELECT without trying eager aggregation, so that it aggregates only after all its joins.
func (s *Search) selectAsWritten(q *logical.Query) (plan.Node, error) {
	q = s.rewrite(rewrite.OnGrouping, q)
	around, apart, locks := s.goal.Current, s.GroupingSets, s.Locks
	s.goal.Current, s.GroupingSets, s.Locks = s.goal.Derive(q), len(q.Sets) > 0, q.Locks
	chosen, best, err := s.fromUngated(q.From, expr.Conjuncts(q.Where))
	if s.forcesWalk(q, best.Ordered) {
		chosen = best.Ordered
	}
	node, once, wanted := chosen, best.OneTime, s.goal.Current
	if err == nil {
		node, err = s.rerank(q, s.goal.Current, node)
	}
	if wanted != nil && q.Limit != nil {
		s.goal.Resolve()
	}
	s.goal.Current, s.GroupingSets, s.Locks = around, apart, locks
	if err != nil {
		return nil, err
	}
	if q.Grouped { // an aggregation may return a row for an empty input
		node, once = costsize.Gate(node, once), nil
	}
	if q, node, err = s.joins.ScalarAsOfJoins(q, node); err != nil {
		return nil, err
	}
	if node, err = s.planUpper(q, node); err != nil {
		return nil, err
	}
	s.addLimitFallback(q, wanted, node, chosen, best.Cheapest)
	return costsize.Gate(node, once), nil
}

// planUpper plans the steps of a SELECT above FROM and WHERE: grouping, windows, projection, DISTINCT, ORDER BY and
// LIMIT.
func (s *Search) planUpper(q *logical.Query, node plan.Node) (plan.Node, error) {
	var err error
	below, above := s.subqueries.Substitutions, s.subqueries.AboveGrouping(q)
	s.subqueries.Substitutions = above
	targets := append([]logical.Target(nil), q.Targets...)
	for i := range targets {
		targets[i].Expr = s.subqueries.SubstituteGrouped(targets[i].Expr, below)
	}
	windows := append([]logical.WindowSpec(nil), q.Windows...)
	for i := range windows {
		w := &windows[i]
		w.Partition = append([]expr.Expr(nil), w.Partition...)
		for k, e := range w.Partition {
			w.Partition[k] = s.subqueries.SubstituteGrouped(e, below)
		}
		order := append([]expr.Order(nil), w.Order...)
		for k := range order {
			order[k].Expr = s.subqueries.SubstituteGrouped(order[k].Expr, below)
		}
		w.Order = order
		for _, offset := range []*expr.Expr{&w.Frame.StartValue, &w.Frame.EndValue} {
			if *offset == nil {
				continue
			}
			if *offset, err = s.prepareExpr(*offset); err != nil {
				return nil, err
			}
		}
	}
	if len(q.Locks) > 0 {
		return s.lockingSelect(q, node, targets)
	}
	if q.Grouped {
		var swap func(expr.Expr) expr.Expr
		// Substitute pulled-up columns in HAVING only once, here. Doing so again would make new copies of its
		// subqueries.
		having := s.subqueries.SubstituteGrouped(q.Having, below)
		s.subqueries.Substitutions = below
		if node, swap, err = s.aggregate(q, node, targets, windows, having); err != nil {
			return nil, err
		}
		s.subqueries.Substitutions = above
		for i := range targets {
			targets[i].Expr = swap(targets[i].Expr)
		}
		for i := range windows {
			w := &windows[i]
			for k := range w.Partition {
				w.Partition[k] = swap(w.Partition[k])
			}
			for k := range w.Order {
				w.Order[k].Expr = swap(w.Order[k].Expr)
			}
		}
		if having != nil {
			conds := expr.Conjuncts(swap(having))
			for _, c := range conds {
				if err := s.planSubplans(c); err != nil {
					return nil, err
				}
			}
			node = s.estimator.Filter(node, conds)
		}
	}
	if node, err = s.windows(node, windows, targets); err != nil {
		return nil, err
	}
	if len(q.On) > 0 {
		node = s.reduceForDistinctOn(q, node, targets)
	} else if !q.Distinct {
		if n, ok, err := s.sortFirst(q, node, targets); ok || err != nil {
			return n, err
		}
	}
	if n, err := s.splitProjection(q, node, targets); n != nil || err != nil {
		return n, err
	}
	if node, err = s.project(node, targets); err != nil {
		return nil, err
	}
	if q.Distinct {
		node = s.selectDistinct(q, node)
	}
	if len(q.On) > 0 {
		node = s.distinctOn(q, node)
	}
	return s.sortAndLimit(q, node)
}

// worthPostponing reports whether a select list entry is better computed after the sort and the LIMIT, because it calls
// an expensive user-defined function and is not a sort key. The cost threshold is PostgreSQL's.
func worthPostponing(target expr.Expr, keys []plan.SortKey) bool {
	return expr.Calls(target, func(f *function.Func) bool { return f.OID >= types.FirstUser && f.Cost > 10 }) &&
		!slices.ContainsFunc(keys, func(k plan.SortKey) bool { return expr.Equal(k.Expr, target) })
}

// sortFirst plans ORDER BY and LIMIT below the select list instead of above it, and reports whether it did. It does so
// if an index provides the order, if the LIMIT then saves expensive calls, or if the select list is volatile and so
// should run in the final order. It cannot if a sort key is volatile.
func (s *Search) sortFirst(q *logical.Query, node plan.Node, targets []logical.Target) (plan.Node, bool, error) {
	if len(q.OrderBy) == 0 || q.SetReturning {
		return nil, false, nil
	}
	plain := !q.Grouped && len(q.Windows) == 0
	effects := slices.ContainsFunc(targets, func(t logical.Target) bool { return clause.IsVolatile(t.Expr) })
	if !plain && !effects {
		return nil, false, nil
	}
	keys, err := s.sortKeys(q, targets)
	if keys == nil || err != nil {
		return nil, false, err
	}
	keys = slices.DeleteFunc(keys, func(k plan.SortKey) bool { return clause.ConstantOver(node, k.Expr) })
	expensive := false
	for _, t := range targets {
		expensive = expensive || expr.HasSubquery(t.Expr) || worthPostponing(t.Expr, keys)
	}
	var ordered plan.Node
	if plain || len(keys) == 0 {
		ordered = s.paths.OrderedByIndex(node, keys, q)
	}
	if ordered == nil && !effects && !(expensive && q.Limit != nil) {
		return nil, false, nil
	}
	if ordered != nil {
		node = ordered
	} else {
		node = s.sortForLimit(node, keys, q)
	}
	if !q.WithTies && !(effects && q.Offset != nil) {
		// Apply the limit before the select list. That is not done with OFFSET and a volatile select list, which must
		// be evaluated for the skipped rows too.
		bare := *q
		bare.Targets = nil
		var err error
		if node, err = s.limit(&bare, node, nil); err != nil {
			return nil, false, err
		}
		if node, err = s.project(node, targets); err != nil {
			return nil, false, err
		}
		return dropJunk(node, q.Targets), true, nil
	}
	if node, err = s.project(node, targets); err != nil {
		return nil, false, err
	}
	if q.WithTies {
		node, err = s.sortAndLimit(q, node)
	} else if node, err = s.limit(q, node, nil); err == nil {
		node = dropJunk(node, q.Targets)
	}
	return node, true, err
}

// sortKeys returns the keys of ORDER BY over the input of the projection. It returns nil if one is volatile, and so
// must be computed once, with the select list.
func (s *Search) sortKeys(q *logical.Query, targets []logical.Target) ([]plan.SortKey, error) {
	keys := make([]plan.SortKey, len(q.OrderBy))
	for i, o := range q.OrderBy {
		e := targets[o.Target].Expr
		if clause.IsVolatile(e) {
			return nil, nil
		}
		if err := s.planSubplans(e); err != nil {
			return nil, err
		}
		keys[i] = plan.SortKey{Expr: e, Desc: o.Desc, NullsFirst: o.NullsFirst}
	}
	return keys, nil
}
