package search

import (
	"datapunk/planner/estimate"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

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

// looksBack reports whether the functions of a query's one window look at no row behind the current one and its peers, so that the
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
