package search

import (
	"slices"

	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// limited cuts a subquery as the query around it does that reads nothing else, as views with an ORDER BY are read:
//
//	SELECT … FROM (SELECT … FROM t ORDER BY a) s WHERE b = 5 LIMIT 10
//	SELECT … FROM (SELECT … FROM t WHERE b = 5 ORDER BY a LIMIT 10) s LIMIT 10
func (s *Search) limited(q *logical.Query) *logical.Query {
	if q.Limit == nil || q.WithTies || q.Grouped || len(q.Windows) > 0 || q.Distinct || len(q.On) > 0 || q.SetReturning ||
		len(q.Locks) > 0 || len(q.From) != 1 {
		return q
	}
	f, ok := q.From[0].(*logical.SubqueryRef)
	if !ok || f.Query.Limit != nil || f.Query.Offset != nil || f.Query.Volatile || f.Query.Change != nil || len(f.Query.Locks) > 0 {
		return q
	}
	n, ok := s.first(q)
	if !ok {
		return q
	}
	within, rest := s.narrow(f.Query, f, expr.Conjuncts(q.Where))
	if len(rest) > 0 {
		return q
	}
	inner, ref, out := *within, *f, *q
	if len(q.OrderBy) > 0 {
		if inner.OrderBy = s.orderWithin(q, f); inner.OrderBy == nil {
			return q
		}
	}
	out.Where = nil
	inner.Limit = expr.NewConst(types.Int8, int64(n))
	ref.Query = &inner
	out.From = []logical.FromItem{&ref}
	return &out
}

// orderWithin is the ORDER BY of a query as one of the subquery that it reads; nil if that cannot have it, or need not: what is
// no subquery in the plan is ordered as the query wants it anyway.
func (s *Search) orderWithin(q *logical.Query, f *logical.SubqueryRef) []logical.Sort {
	if s.simple(f.Query) || len(f.Query.On) > 0 {
		return nil
	}
	places := visible(f.Query)
	order := slices.Clone(q.OrderBy)
	for i, o := range order {
		c, ok := q.Targets[o.Target].Expr.(*expr.Column)
		if !ok {
			return nil
		}
		at := slices.IndexFunc(f.Cols, func(col logical.Col) bool { return col.ID == c.ID })
		if at < 0 || f.Query.Targets[places[at]].Expr.Collation() != c.C {
			return nil
		}
		order[i].Target = places[at]
	}
	return order
}
