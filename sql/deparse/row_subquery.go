package deparse

import "datapunk/sql/expr"

// rowSubquery prints (a, b) = (SELECT …), and reports whether e is such a comparison. It is bound as comparisons with the
// fields of the subquery's row.
func (p *printer) rowSubquery(e expr.Expr) bool {
	if p.subplan != nil {
		return false
	}
	if c, ok := e.(*expr.Cast); ok && c.Method == expr.Relabel && !c.Explicit && c.T == c.Arg.Type() { // around a volatile subquery
		e = c.Arg
	}
	var left, right []expr.Expr
	op := ""
	compare := func(list ...expr.Expr) bool {
		for _, e := range list {
			c, ok := e.(*expr.Call)
			if !ok || c.Operator == 0 || len(c.Args) != 2 || subqueryField(c.Args[1]) == nil {
				return false
			}
			left, right = append(left, c.Args[0]), append(right, c.Args[1])
		}
		return len(list) > 0
	}
	switch n := e.(type) {
	case *expr.And:
		if compare(n.Args...) {
			op = "="
		}
	case *expr.Or:
		if compare(n.Args...) {
			op = "<>"
		}
	case *expr.RowCompare:
		if subqueryField(n.Calls[0].Args[1]) != nil {
			left, right = n.Sides()
			op = n.Op
		}
	case *expr.Call:
		if compare(n) {
			op = p.operator(n)
		}
	}
	if op == "" {
		return false
	}
	for i, r := range right {
		if subqueryField(r).Index != i { // comparisons with several subqueries of one column
			return false
		}
	}
	p.write("(")
	if len(left) == 1 {
		p.expr(left[0], true)
	} else {
		p.comparedRow(e)
	}
	p.write(" ", op, " ")
	p.subquery(subqueryField(right[0]).Arg.(*expr.Subquery))
	p.write(")")
	return true
}

// subqueryField is the field of a subquery's row that an operand is, whatever it is cast to; nil if it is none.
func subqueryField(e expr.Expr) *expr.Field {
	switch n := e.(type) {
	case *expr.Cast:
		return subqueryField(n.Arg)
	case *expr.Call:
		if n.Form == expr.Implied {
			return subqueryField(n.Args[0])
		}
	case *expr.Field:
		if sub, ok := n.Arg.(*expr.Subquery); ok && sub.Kind == expr.MultiColumn && !sub.Assigned {
			return n
		}
	}
	return nil
}
