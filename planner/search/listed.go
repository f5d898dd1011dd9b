package search

import (
	"slices"

	"datapunk/planner/estimate"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// A table need not be read whole to find the rows whose key is IN a subquery: if that gives few values, each of these can be
// looked up. So the subquery's distinct values are joined like any table. Semi-joins do so by themselves (semi.go); here are
// subqueries that are none, since they lock their rows.

// worthListing is what reading the rows has to cost before this is tried: it means to look at more joins.
const worthListing = 200 // µs

// mostListing is how deep within each other subqueries are planned so.
const mostListing = 2

// listed joins a node with those subqueries that lock their rows, whose values are better looked up than tested. leaves, conds
// and semis are what the node is made of.
func (s *Search) listed(b best, leaves []logical.FromItem, conds []expr.Expr, semis []semi, outer []optional) (best, error) {
	for _, c := range conds {
		sub, ok := c.(*expr.Subquery)
		if !ok || sub.Kind != expr.Any || len(sub.Tests) != 1 {
			continue
		}
		q := sub.Query.(*logical.Query)
		if q.Volatile || len(q.Locks) == 0 || volatile(sub.Tests[0]) {
			continue
		}
		others := slices.DeleteFunc(slices.Clone(conds), func(e expr.Expr) bool { return e == c })
		looked, more, all, err := s.lookedUp(b, leaves, others, semi{kind: logical.Semi, query: q, on: expr.Conjuncts(sub.Tests[0])}, semis, outer)
		if err != nil {
			return best{}, err
		}
		if looked.node != nil && !relocks(looked.node, false) {
			b, leaves, conds = looked, more, all
		}
	}
	return b, nil
}

// lookedUp is a node joined with the values of a subquery, and what it is made of then; none if the node costs less, which would
// be read to test them.
func (s *Search) lookedUp(b best, leaves []logical.FromItem, conds []expr.Expr, j semi, semis []semi, outer []optional) (looked best, more []logical.FromItem, all []expr.Expr, err error) {
	if b.node.Estimate().Total < worthListing || s.ranking || s.listing >= mostListing {
		return best{}, nil, nil, nil
	}
	ref, on := s.keyList(j)
	if ref == nil {
		return best{}, nil, nil, nil
	}
	s.listing++
	defer func() { s.listing-- }()
	more, all = append(leaves[:len(leaves):len(leaves)], ref), append(conds[:len(conds):len(conds)], on)
	if looked, err = s.joinAll(more, all, semis, outer); err != nil || looked.node.Estimate().Total >= b.node.Estimate().Total {
		return best{}, nil, nil, err
	}
	return looked, more, all, nil
}

// relocks tells whether rows would be locked again for each row of a nested loop's left side.
func relocks(n plan.Node, again bool) bool {
	if _, ok := n.(*plan.LockRows); ok && again {
		return true
	}
	for i, in := range n.Inputs() {
		j, ok := n.(*plan.Join)
		if relocks(in, again || ok && i == 1 && j.Method == plan.NestLoop) {
			return true
		}
	}
	return false
}

// keyList are the distinct values of x IN (SELECT …), each one row, and the equality of x with them; nil if it is another
// condition, or depends on the rows around it.
func (s *Search) keyList(j semi) (*logical.SubqueryRef, expr.Expr) {
	if j.kind != logical.Semi || len(j.on) != 1 || len(j.query.Outer) > 0 {
		return nil, nil
	}
	call, ok := j.on[0].(*expr.Call)
	if !ok || len(call.Args) != 2 || estimate.Operator(call) != "=" {
		return nil, nil
	}
	var inner logical.Target
	for _, t := range j.query.Targets {
		if !t.Junk {
			inner = t
		}
	}
	value, ok := call.Args[1].(*expr.Column)
	if !ok || value.ID != inner.ID || !alike(call.Args[0], value) && !(integer(call.Args[0].Type().Root()) && integer(value.T.Root())) || mentionsAny(call.Args[0], map[expr.ColumnID]bool{inner.ID: true}) {
		return nil, nil
	}
	column := func() logical.Col {
		c := logical.Col{ID: s.newID(), Name: inner.Name, Type: value.T, Mod: value.M, Collation: value.C}
		s.needed[c.ID] = true
		return c
	}
	refer := func(c logical.Col) *expr.Column { return &expr.Column{Typing: value.Typing, ID: c.ID, Name: c.Name} }
	in, out := column(), column()
	target := logical.Target{ID: s.newID(), Name: inner.Name, Expr: refer(in)}
	s.needed[target.ID] = true
	q := &logical.Query{Command: logical.Select, Distinct: true, Targets: []logical.Target{target},
		From: []logical.FromItem{&logical.SubqueryRef{Query: j.query, Cols: []logical.Col{in}}}}
	on := *call
	on.Args = []expr.Expr{call.Args[0], refer(out)}
	return &logical.SubqueryRef{Query: q, Cols: []logical.Col{out}}, &on
}
