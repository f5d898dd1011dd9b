package search

import (
	"slices"

	"datapunk/internal/optimization"
	"datapunk/planner/clause"
	"datapunk/planner/estimate"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
)

// hashedSubplan plans an alternative to running a subquery for each outer row: a hash table of its results, which is
// built once and then probed. root is the subquery's ordinary plan. That works for uncorrelated = ANY and <> ALL, and
// for EXISTS and aggregates that are correlated only by equalities. It returns nil for other subqueries.
func (s *Search) hashedSubplan(sub *expr.Subquery, root plan.Node) (*plan.Set, error) {
	if s.Disabled(optimization.HashedSubplan) || !s.subqueries.Materialized(sub).Effects().Repeatable() {
		return nil, nil
	}
	switch sub.Kind {
	case expr.Exists:
		return s.hashedExists(sub, root)
	case expr.Scalar:
		return s.hashedAggregate(sub, root)
	}
	if sub.Kind != expr.Any && sub.Kind != expr.All || len(sub.Outer) > 0 || len(sub.Tests) != 1 {
		return nil, nil
	}
	tests := expr.Conjuncts(sub.Tests[0])
	var left, right []expr.Expr
	own := plan.ColumnSet(root)
	for _, t := range tests {
		call, ok := t.(*expr.Call)
		if !ok || len(call.Args) != 2 || call.Func.Volatility == function.Volatile || clause.IsVolatile(call.Args[1]) {
			return nil, nil
		}
		if sub.Kind == expr.Any && !estimate.Equality(call) ||
			sub.Kind == expr.All && (len(tests) > 1 || estimate.Operator(call) != "<>") {
			return nil, nil
		}
		l, r := clause.Widened(clause.UnderCollation(call, call.Args[0]), clause.UnderCollation(call, call.Args[1]))
		if !clause.HashCompatible(l, r) || clause.MentionsAny(l, own) {
			return nil, nil
		}
		left, right = append(left, s.subqueries.Substitute(l)), append(right, r)
	}
	return &plan.Set{Root: s.projectKeys(root, right), Left: left}, nil
}

// hashedExists plans the hashed form of EXISTS (SELECT … WHERE inner.k = outer.k): the set of all values of inner.k, in
// which outer.k is looked up. It returns nil if the subquery has another form.
func (s *Search) hashedExists(sub *expr.Subquery, root plan.Node) (*plan.Set, error) {
	q := s.subqueries.Simplified(sub)
	if len(q.Outer) == 0 || !s.subqueries.IsSimple(clause.WithoutOrder(q)) {
		return nil, nil
	}
	free, left := s.subqueries.Decorrelate(q)
	if free == nil {
		return nil, nil
	}
	return s.planDecorrelated(free, left, q.Outer, root)
}

// hashedAggregate plans the hashed form of (SELECT sum(x) … WHERE inner.k = outer.k): the aggregate grouped by inner.k,
// in which outer.k is looked up. It returns nil if the subquery has another form.
func (s *Search) hashedAggregate(sub *expr.Subquery, root plan.Node) (*plan.Set, error) {
	q := s.subqueries.Simplified(sub)
	if len(q.Outer) == 0 || !q.Grouped || len(q.Targets) != 1 || len(q.Outward) > 0 {
		return nil, nil
	}
	plain := *q
	plain.Grouped, plain.Aggregates = false, false
	if !s.subqueries.IsSimple(&plain) {
		return nil, nil
	}
	free, left := s.subqueries.Decorrelate(q)
	if free == nil {
		return nil, nil
	}
	for i, t := range free.Targets {
		if slices.ContainsFunc(free.Targets[:i], func(o logical.Target) bool { return expr.Equal(o.Expr, t.Expr) }) {
			return nil, nil
		}
		free.GroupBy = append(free.GroupBy, t.Expr)
	}
	free.Targets = append(free.Targets, logical.Target{ID: s.NewColumn(), Expr: q.Targets[0].Expr})
	set, err := s.planDecorrelated(free, left, q.Outer, root)
	if set != nil {
		set.Values, set.None = true, overEmptyInput(root)
	}
	return set, err
}

// overEmptyInput returns a copy of an aggregation plan, including the filters and projections above it, whose input has
// no rows. It computes a hashed subplan's result for keys without a group. It returns nil for other plans.
func overEmptyInput(n plan.Node) plan.Node {
	switch n := n.(type) {
	case *plan.Aggregate:
		a := *n
		a.Input, a.Sorted = &plan.Values{Base: plan.Base{Out: n.Input.Output()}}, nil
		return &a
	case *plan.Project:
		if in := overEmptyInput(n.Input); in != nil && !n.Sets {
			p := *n
			p.Input = in
			return &p
		}
	case *plan.Filter:
		if in := overEmptyInput(n.Input); in != nil {
			f := *n
			f.Input = in
			return &f
		}
	}
	return nil
}

// planDecorrelated plans free, the decorrelated query of a hashed subplan, whose rows are looked up by the outer
// expressions in left. root is the correlated plan, whose cost decides when to switch to the hash table. It returns nil
// if free still references one of the outer columns.
func (s *Search) planDecorrelated(free *logical.Query, left []expr.Expr, outer []expr.ColumnID,
	root plan.Node) (*plan.Set, error) {
	set := map[expr.ColumnID]bool{}
	s.collectColumns(free, set, false)
	if slices.ContainsFunc(outer, func(id expr.ColumnID) bool { return set[id] }) {
		return nil, nil
	}
	node, err := s.query(free)
	if err != nil {
		return nil, err
	}
	return &plan.Set{Root: node, Left: left, After: plan.BreakEvenRuns(node.Estimate().Total, root)}, nil
}

// projectKeys projects a node to the given expressions.
func (s *Search) projectKeys(node plan.Node, keys []expr.Expr) plan.Node {
	p := &plan.Project{Unary: plan.Unary{Input: node}, Exprs: keys}
	for _, k := range keys {
		p.Out = append(p.Out, plan.Column{ID: s.NewColumn(), Typing: clause.TypingOf(k)})
	}
	p.Est = *node.Estimate()
	return p
}
