package scan

import (
	"datapunk/sql/expr"
	"datapunk/types/vector"
)

// Only the session's goroutine runs subqueries. Those in the conditions of a scan that is divided have one value each: the scan finds
// these beforehand, and its twins test rows against constants.

// settle makes the conditions for twins. It is false if a subquery fails: the scan raises that itself, if a row gets so far.
func (s *Table) settle() bool {
	values := map[*expr.Subquery]*vector.Vector{}
	for _, f := range s.filter {
		if f.Subqueries(values) != nil {
			return false
		}
	}
	known := true
	s.settled = make([]expr.Expr, len(s.conds))
	for i, e := range s.conds {
		s.settled[i] = expr.RewriteDown(e, func(e expr.Expr) expr.Expr {
			if sub, ok := e.(*expr.Subquery); ok {
				known = known && values[sub] != nil
				return &expr.Const{Typing: sub.Typing, Value: values[sub]}
			}
			return nil
		})
	}
	if g := &s.segments; known && g.table != nil && skipping(g.table, s.settled) {
		g.bounds = s.bounds(s.settled)
		s.know(g.bounds)
	}
	return known
}
