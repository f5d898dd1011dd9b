package eval

import (
	"slices"

	"datapunk/sql/expr"
	"datapunk/types/vector"
)

// rowSubquery is (a, b) op (SELECT …), which is bound as comparisons with fields. It runs the subquery once for all of them.
type rowSubquery struct {
	subquery, comparison step
	row                  held
}

// comparedSubquery returns the subquery whose fields the first of the comparisons in e and another one read, or nil.
func comparedSubquery(e expr.Expr) *expr.Subquery {
	var list []expr.Expr
	switch n := e.(type) {
	case *expr.And:
		list = n.Args
	case *expr.Or:
		list = n.Args
	case *expr.RowCompare:
		_, list = n.Sides()
	}
	if len(list) < 2 {
		return nil
	}
	sub := subqueryOfField(list[0])
	if sub == nil || !slices.ContainsFunc(list[1:], func(e expr.Expr) bool { return subqueryOfField(e) == sub }) {
		return nil
	}
	return sub
}

// subqueryOfField returns the subquery whose field is an operand of e, through calls and casts, or nil.
func subqueryOfField(e expr.Expr) *expr.Subquery {
	switch n := e.(type) {
	case *expr.Field:
		if sub, ok := n.Arg.(*expr.Subquery); ok && sub.Kind == expr.MultiColumn && !sub.Assigned {
			return sub
		}
	case *expr.Cast:
		return subqueryOfField(n.Arg)
	case *expr.Call:
		if n.Operator != 0 && len(n.Args) == 2 {
			return subqueryOfField(n.Args[1])
		} else if n.Form == expr.Implied && len(n.Args) > 0 {
			return subqueryOfField(n.Args[0])
		}
	}
	return nil
}

func (c *compiler) rowSubquery(comparison expr.Expr, sub *expr.Subquery) (_ step, err error) {
	s := new(rowSubquery)
	if s.subquery, err = c.compile(sub); err != nil {
		return nil, err
	}
	if c.rows == nil {
		c.rows = map[*expr.Subquery]*held{}
	}
	c.rows[sub] = &s.row
	s.comparison, err = c.compile(comparison)
	delete(c.rows, sub)
	return s, err
}

func (s *rowSubquery) eval(b *vector.Batch, sel []int32) (_ *vector.Vector, err error) {
	var failed *vector.RowError
	if s.row.v, err = upTo(s.subquery, b, &sel, &failed); err != nil {
		return nil, err
	}
	v, err := upTo(s.comparison, b, &sel, &failed)
	if err != nil {
		return nil, err
	}
	return result(v, failed)
}
