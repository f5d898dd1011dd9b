package deparse

import (
	"strings"

	"datapunk/internal/compat"
	"datapunk/sql/expr"
	"datapunk/sql/function"
)

// jsonAggregate prints e if it was written as JSON_ARRAYAGG or JSON_OBJECTAGG, and reports whether it did.
func (p *printer) jsonAggregate(e expr.Expr) bool {
	if !p.has(compat.NewSyntaxPrinted) {
		return false
	}
	call, form := e, expr.AsSQL
	if n, ok := e.(*expr.JSON); ok && n.Op == expr.JSONSerialize {
		call, form = n.Args[0], expr.Implied
	}
	if n, ok := call.(*expr.Aggregate); ok && n.Form == form {
		p.jsonAggregateCall(n.Func, n.Args, n.Order, e)
		p.filter(n.Filter)
		return true
	}
	if n, ok := call.(*expr.Window); ok && n.Form == form {
		p.jsonAggregateCall(n.Func, n.Args, nil, e)
		p.over(n)
		return true
	}
	return false
}

// jsonAggregateCall derives the clauses from the name of the implementing function, such as jsonb_object_agg_unique_strict.
func (p *printer) jsonAggregateCall(f *function.Func, args []expr.Expr, order []expr.Order, result expr.Expr) {
	object, strict, value := len(args) == 2, strings.HasSuffix(f.Name, "_strict"), args[len(args)-1]
	if object {
		p.write("JSON_OBJECTAGG(")
		p.jsonKey(args[0])
		p.write(" : ")
	} else {
		p.write("JSON_ARRAYAGG(")
	}
	if n, ok := value.(*expr.JSON); ok && n.Op == expr.JSONParse && n.Formatted[0] && !n.UniqueKeys {
		p.jsonArg(n, 0)
	} else {
		p.expr(value, true)
	}
	p.writeIf(len(order) > 0, " ORDER BY ")
	p.order(order)
	p.writeIf(object && strict, " ABSENT ON NULL")
	p.writeIf(!object && !strict, " NULL ON NULL")
	p.writeIf(strings.Contains(f.Name, "_unique"), " WITH UNIQUE KEYS")
	p.write(" RETURNING ", p.typeName(result.Type(), result.Mod()), ")")
}
