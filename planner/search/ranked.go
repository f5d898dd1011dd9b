package search

import (
	"slices"

	"datapunk/planner/estimate"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// ranked ends subqueries that number their rows where the query around them does not look at more of them. The condition
// stays, so that the subquery may give too many.
//
//	SELECT * FROM (SELECT *, row_number() OVER (ORDER BY a) AS n FROM t) s WHERE n <= 10
//	SELECT * FROM (SELECT *, row_number() OVER (ORDER BY a) AS n FROM t ORDER BY n LIMIT 10) s WHERE n <= 10
func (s *Search) ranked(q *logical.Query) *logical.Query {
	out := q
	for i, item := range q.From {
		f, ok := item.(*logical.SubqueryRef)
		if !ok || !numbered(f.Query) {
			continue
		}
		for _, c := range expr.Conjuncts(q.Where) {
			target, most, ok := s.atMost(c, f)
			if !ok {
				continue
			}
			inner, ref := *f.Query, *f
			inner.OrderBy, inner.Limit = []logical.Sort{{Target: target}}, expr.NewConst(types.Int8, max(most, 0))
			inner.WithTies = inner.Targets[target].Expr.(*expr.Window).Func.Name != "row_number"
			ref.Query = &inner
			if out == q {
				c := *q
				c.From = slices.Clone(q.From)
				out = &c
			}
			out.From[i] = &ref
			break
		}
	}
	return out
}

// numbered tells a query with one window over all of its rows and nothing that chooses among them afterwards.
func numbered(q *logical.Query) bool {
	return q.Command == logical.Select && q.SetOp == nil && len(q.Windows) == 1 && len(q.Windows[0].Partition) == 0 && len(q.Windows[0].Order) > 0 &&
		q.Limit == nil && q.Offset == nil && len(q.OrderBy) == 0 && !q.Distinct && len(q.On) == 0 && !q.SetReturning && !q.Volatile && len(q.Locks) == 0
}

// upTo takes apart a condition that bounds a column of integers from above.
func (s *Search) upTo(c expr.Expr) (col *expr.Column, most int64, ok bool) {
	if s.opts.Fixed {
		c = s.valued([]expr.Expr{c})[0]
	}
	call, is := s.fold(c).(*expr.Call)
	if !is || len(call.Args) != 2 {
		return nil, 0, false
	}
	operator, column, value := estimate.Operator(call), call.Args[0], call.Args[1]
	if _, first := column.(*expr.Const); first {
		operator, column, value = estimate.Flip(operator), value, column
	}
	col, is = column.(*expr.Column)
	limit, constant := value.(*expr.Const)
	if !is || !constant || limit.Value.Null(0) {
		return nil, 0, false
	}
	at := limit.Value.Index(0)
	switch limit.T {
	case types.Int8:
		most = vector.Of[int64](limit.Value)[at]
	case types.Int4:
		most = int64(vector.Of[int32](limit.Value)[at])
	default:
		return nil, 0, false
	}
	switch operator {
	case "<":
		most--
	case "<=", "=":
	default:
		return nil, 0, false
	}
	return col, most, true
}

// atMost takes apart a condition that bounds a column of f by which its rows are numbered.
func (s *Search) atMost(c expr.Expr, f *logical.SubqueryRef) (target int, most int64, ok bool) {
	col, most, ok := s.upTo(c)
	if !ok {
		return 0, 0, false
	}
	place := slices.IndexFunc(f.Cols, func(c logical.Col) bool { return c.ID == col.ID })
	for i, t := range f.Query.Targets {
		if t.Junk {
			continue
		}
		if place == 0 {
			w, is := t.Expr.(*expr.Window)
			return i, most, is && rising(w)
		}
		place--
	}
	return 0, 0, false
}

// rising tells a function that numbers the rows of a window in its order.
func rising(w *expr.Window) bool {
	return w.Func.Schema == types.PgCatalog && w.Filter == nil && (w.Func.Name == "row_number" || w.Func.Name == "rank")
}

// looksBack tells whether the functions of a query's one window look at no row behind the current one and its peers, so that the
// first rows are there before the last ones are read.
func looksBack(q *logical.Query) bool {
	if len(q.Windows) != 1 || len(q.Windows[0].Order) == 0 {
		return false
	}
	if end := q.Windows[0].Frame.End; end != logical.CurrentRow && end != logical.Preceding {
		return false
	}
	ok := true
	for _, t := range q.Targets {
		expr.Walk(t.Expr, func(e expr.Expr) bool {
			if w, is := e.(*expr.Window); is {
				impl := w.Func.Impl
				ok = ok && impl != nil && (impl.Agg != nil || impl.Behind)
			}
			return ok
		})
	}
	return ok
}
