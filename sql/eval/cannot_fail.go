package eval

import (
	"strings"

	"datapunk/catalog/desc"
	"datapunk/sql/expr"
	"datapunk/types/collate"
)

// Quiet reports whether a condition cannot fail. It may then be evaluated earlier than written, or on more rows.
func Quiet(e expr.Expr) bool {
	ok := true
	expr.Walk(e, func(e expr.Expr) bool {
		switch n := e.(type) {
		case *expr.Column, *expr.Const, *expr.Param, *expr.And, *expr.Or, *expr.Not, *expr.IsNull, *expr.BoolTest, *expr.AnyAll, *expr.CaseValue, *expr.RowCompare:
		case *expr.Cast:
			ok = ok && n.Method == expr.Relabel
		case *expr.Call:
			ok = ok && n.Func.Impl != nil && n.Func.OID < desc.FirstUser && (!n.Func.Impl.CanRaise || wellFormed(n))
		default:
			ok = false
		}
		return ok
	})
	return ok
}

// wellFormed reports whether a call is LIKE with a constant pattern without escapes. A trailing escape would be an error.
func wellFormed(n *expr.Call) bool {
	if len(n.Args) != 2 || !strings.HasSuffix(n.Func.Name, "like") || collate.Loose(uint32(n.InputCollation())) {
		return false
	}
	c, ok := n.Args[1].(*expr.Const)
	return ok && !c.Value.Null(0) && !strings.Contains(c.Value.String(c.Value.Index(0)), `\`)
}
