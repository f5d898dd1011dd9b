package expr

import (
	"strings"

	"datapunk/catalog/desc"
	"datapunk/types/collate"
)

// Quiet tells a condition that cannot fail. It may be tested earlier than it is written, or on more rows.
func Quiet(e Expr) bool {
	ok := true
	Walk(e, func(e Expr) bool {
		switch n := e.(type) {
		case *Column, *Const, *Param, *And, *Or, *Not, *IsNull, *BoolTest, *AnyAll, *CaseValue, *RowCompare:
		case *Cast:
			ok = ok && n.Method == Relabel
		case *Call:
			ok = ok && n.Func.Impl != nil && n.Func.OID < desc.FirstUser && (!n.Func.Impl.CanRaise || wellFormed(n))
		default:
			ok = false
		}
		return ok
	})
	return ok
}

// wellFormed tells LIKE with a constant pattern that has no escapes: the last one might stand alone.
func wellFormed(n *Call) bool {
	if len(n.Args) != 2 || !strings.HasSuffix(n.Func.Name, "like") || collate.Loose(uint32(n.Under())) {
		return false
	}
	c, ok := n.Args[1].(*Const)
	return ok && !c.Value.Null(0) && !strings.Contains(c.Value.String(c.Value.Index(0)), `\`)
}
