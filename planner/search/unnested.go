package search

import (
	"slices"

	"datapunk/planner/rewrite"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// What is planned again has to be the same query each time, since plans are kept by it. So the results here are kept too.

// queryOf is the query of a subquery, as simple as it can be put.
func (s *Search) queryOf(sub *expr.Subquery) *logical.Query {
	q := sub.Query.(*logical.Query)
	if sub.Kind != expr.Exists {
		return q
	}
	if known, ok := s.existing[q]; ok {
		return known
	}
	if limit := q.Limit; limit != nil && !expr.IsNullConst(limit) {
		if s.opts.Fixed {
			limit = s.valued([]expr.Expr{limit})[0]
		}
		if n, known := constant(limit); !known || n < 1 {
			return q
		}
	}
	bare := rewrite.Existing(q)
	if bare != q {
		if s.existing == nil {
			s.existing = map[*logical.Query]*logical.Query{}
		}
		s.existing[q] = bare
	}
	return bare
}

// unnested is a left join with a LATERAL subquery as one with an ordinary subquery, if only its WHERE looks to the left. Any
// method can join that.
//
//	t LEFT JOIN LATERAL (SELECT b FROM u WHERE u.a = t.a) s ON true
//	t LEFT JOIN (SELECT b, a FROM u) s ON s.a = t.a
func (s *Search) unnested(j *logical.Join) *logical.Join {
	sub, ok := j.Right.(*logical.SubqueryRef)
	if !ok || j.Kind != logical.Left || len(sub.Query.Outer) == 0 || sub.Barrier || !s.simple(sub.Query) || len(s.locks) > 0 || s.changing {
		return j
	}
	if known, ok := s.joins[j]; ok {
		return known
	}
	if s.joins == nil {
		s.joins = map[*logical.Join]*logical.Join{}
	}
	s.joins[j] = j
	left := columnsOfItem(j.Left)
	q, ref, out := *sub.Query, *sub, *j
	var stay, ties []expr.Expr
	for _, c := range expr.Conjuncts(q.Where) {
		if mentionsAny(c, left) && !expr.HasSubquery(c) {
			ties = append(ties, c)
		} else {
			stay = append(stay, c)
		}
	}
	if q.Where = nil; len(stay) > 0 {
		q.Where = expr.Conjoin(stay)
	}
	if len(ties) == 0 || looksAt(&q, left) {
		return j
	}
	q.Outer = slices.DeleteFunc(slices.Clone(q.Outer), among(left))
	q.Targets, ref.Cols = slices.Clone(q.Targets), slices.Clone(ref.Cols)
	shown := map[expr.ColumnID]expr.Expr{}
	for i, c := range ties {
		ties[i] = expr.Rewrite(c, func(e expr.Expr) expr.Expr {
			own, ok := e.(*expr.Column)
			if !ok || slices.Contains(sub.Query.Outer, own.ID) {
				return e
			}
			if shown[own.ID] == nil {
				id := s.newID()
				s.needed[id], shown[own.ID] = true, &expr.Column{Typing: own.Typing, ID: id, Name: own.Name}
				q.Targets = append(q.Targets, logical.Target{ID: id, Name: own.Name, Expr: own})
				ref.Cols = append(ref.Cols, logical.Col{ID: id, Name: own.Name, Type: own.T, Mod: own.M, Collation: own.C})
			}
			return shown[own.ID]
		})
	}
	ref.Query, out.Right, out.On = &q, &ref, expr.Conjoin(slices.Concat(ties, expr.Conjuncts(j.On)))
	s.joins[j] = &out
	return &out
}

// looksAt tells whether a query mentions any of some columns of the queries around it.
func looksAt(q *logical.Query, columns map[expr.ColumnID]bool) (found bool) {
	rewrite.Expressions(q,
		func(e expr.Expr) { found = found || mentionsAny(e, columns) },
		func(inner *logical.Query) { found = found || slices.ContainsFunc(inner.Outer, among(columns)) })
	return found
}
