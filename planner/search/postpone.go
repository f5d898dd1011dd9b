package search

import (
	"slices"

	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// postponedTargets marks the targets that are evaluated after ORDER BY and DISTINCT ON, by the rules of PostgreSQL's
// make_sort_input_target: volatile and set-returning ones that are no keys. Sets run in lockstep, so if one is a key, none is postponed.
func postponedTargets(q *logical.Query, targets []logical.Target) (postponed []bool, withSets bool) {
	isKey := func(t logical.Target) bool {
		return slices.ContainsFunc(q.OrderBy, func(o logical.Sort) bool { return targets[o.Target].ID == t.ID }) ||
			slices.ContainsFunc(q.On, func(e expr.Expr) bool { return e.(*expr.Column).ID == t.ID })
	}
	withSets = q.SetReturning && !slices.ContainsFunc(targets, func(t logical.Target) bool { return isKey(t) && hasSet(t.Expr) })
	for i, t := range targets {
		if set := q.SetReturning && hasSet(t.Expr); set && withSets || !set && volatile(t.Expr) && !isKey(t) {
			if postponed == nil {
				postponed = make([]bool, len(targets))
			}
			postponed[i] = true
		}
	}
	return postponed, withSets
}

// splitProjection plans a select list in two parts, below and above the sort. It returns nil if no target is postponed.
func (s *Search) splitProjection(q *logical.Query, node plan.Node, targets []logical.Target) (plan.Node, error) {
	if q.Distinct || len(q.OrderBy) == 0 {
		return nil, nil
	}
	postponed, withSets := postponedTargets(q, targets)
	if postponed == nil {
		return nil, nil
	}
	p, rest, err := s.sortInput(node, targets, postponed)
	if err != nil {
		return nil, err
	}
	var ordered plan.Node
	if orderedFirst(q) {
		if by, err := s.sortKeys(q, targets); err != nil {
			return nil, err
		} else if by != nil {
			ordered = s.ordered(node, by, q)
		}
	}
	keys := orderKeys(q)
	switch {
	case ordered != nil:
		p.Input, p.Est, node = ordered, *ordered.Estimate(), p
	case len(q.On) > 0:
		node = s.distinctOn(q, p)
	case withSets: // a set may be empty, so LIMIT does not bound the sort
		node = s.sort(p, keys, nil)
	default:
		node = s.sort(p, keys, q)
	}
	if node, err = s.project(node, rest); err != nil {
		return nil, err
	}
	return s.limit(q, node, keys)
}

// sortInput adds the targets that are not postponed to the columns of a node. rest is the select list over that.
func (s *Search) sortInput(node plan.Node, targets []logical.Target, postponed []bool) (p *plan.Project, rest []logical.Target, err error) {
	var columns []plan.Column
	var exprs []expr.Expr
	rest = slices.Clone(targets)
	for i, t := range targets {
		if postponed[i] {
			continue
		}
		e, err := s.expression(t.Expr)
		if err != nil {
			return nil, nil, err
		}
		columns, exprs = append(columns, plan.Column{ID: t.ID, Typing: typing(e), Name: t.Name}), append(exprs, e)
		rest[i].Expr = &expr.Column{Typing: typing(e), ID: t.ID, Name: t.Name}
	}
	node, _ = s.sets(node, exprs, false)
	p = passing(node)
	p.Out, p.Exprs, p.Est = append(p.Out, columns...), append(p.Exprs, exprs...), *node.Estimate()
	return p, rest, nil
}
