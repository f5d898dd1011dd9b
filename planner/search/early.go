package search

import (
	"slices"

	"datapunk/planner/plan"
	"datapunk/sql/logical"
)

// Where only the first rows of a query are wanted, a subquery in it that groups, sorts or unites need not make all of its own:
//
//	SELECT * FROM order_total t JOIN customer c ON c.id = t.customer ORDER BY t.id LIMIT 10
//
// reads the orders in the order of their ids until ten groups have found their customers.

const (
	// worthEarly is what all rows have to cost before the subquery is planned once more.
	worthEarly = 200 // µs
	// mostHurried is how deep within each other subqueries are planned so: every level adds the work of those below it.
	mostHurried = 3
)

// soon is a query of which some first rows are wanted.
func soon(q *logical.Query, first logical.Soon) *logical.Query {
	if q.Soon == first {
		return q
	}
	c := *q
	c.Soon = first
	return &c
}

// early plans a subquery once more, so that it gives its rows as the query around it wants them, the first ones soon; nil if that is
// not wanted, or cannot be done.
func (s *Search) early(r *relation) (plan.Node, error) {
	f, ok := r.item.(*logical.SubqueryRef)
	if !ok || s.wanted == nil || s.wanted.top == 0 || s.hurried >= mostHurried {
		return nil, nil
	}
	q := *f.Query
	if q.Command != logical.Select || q.Limit != nil || q.Offset != nil || len(q.Locks)+len(s.locks) > 0 || q.Volatile ||
		q.SetOp != nil && !unitesAll(&q) || slices.ContainsFunc(q.CTEs, func(c *logical.CTE) bool { return !c.Inlined() }) {
		return nil, nil
	}
	order := s.wantedOf(f)
	switch {
	case len(order) == 0 && len(s.wanted.keys) > 0:
		return nil, nil
	case len(order) <= len(q.OrderBy) && slices.EqualFunc(order, q.OrderBy[:len(order)], sameWay):
	case len(q.OrderBy)+len(q.On) > 0: // an aggregate or a tie above may depend on the order that was written
		return nil, nil
	default:
		q.OrderBy = order
	}
	q.Soon = logical.Soon{Rows: s.wanted.top}
	ref := *f
	ref.Query = &q
	s.hurried++
	first, err := s.source(&relation{item: &ref, conds: r.conds})
	if s.hurried--; err != nil || !s.wants(first) {
		return nil, err
	}
	return first, nil
}

// wantedOf is the wanted order as an ORDER BY of a subquery, as far as its keys are the subquery's columns.
func (s *Search) wantedOf(f *logical.SubqueryRef) (order []logical.Sort) {
	s.resolve()
	places := visible(f.Query)
	for _, k := range s.wanted.keys {
		c, collation := orderColumn(k.Expr)
		at := slices.IndexFunc(f.Cols, func(col logical.Col) bool { return c != nil && col.ID == c.ID && collation == c.C })
		if at < 0 || at >= len(places) {
			break
		}
		order = append(order, logical.Sort{Target: places[at], Desc: k.Desc, NullsFirst: k.NullsFirst})
	}
	return order
}

// sameWay tells whether two keys order by one target in one direction.
func sameWay(a, b logical.Sort) bool {
	return a.Target == b.Target && a.Desc == b.Desc && a.NullsFirst == b.NullsFirst
}

// visible are the places of the targets that a query gives.
func visible(q *logical.Query) (places []int) {
	for i, t := range q.Targets {
		if !t.Junk {
			places = append(places, i)
		}
	}
	return places
}

// unitesAll tells a UNION ALL.
func unitesAll(q *logical.Query) bool {
	return q.SetOp != nil && q.SetOp.Kind == logical.Union && q.SetOp.All && q.SetOp.Right != nil
}
