package rewrite

import (
	"datapunk/planner/estimate"
	"datapunk/sql/expr"
	"datapunk/sql/function"
)

// ConstantEqualities returns, by column, the conditions that equate a column with a constant.
func ConstantEqualities(conds []expr.Expr) map[expr.ColumnID]*expr.Call {
	var found map[expr.ColumnID]*expr.Call
	for _, c := range conds {
		call, ok := c.(*expr.Call)
		if !ok || len(call.Args) != 2 || estimate.Operator(call) != "=" {
			continue
		}
		for k, a := range call.Args {
			if col, ok := a.(*expr.Column); ok && RowIndependent(call.Args[1-k]) && call.Args[1-k].Type() == col.T {
				if found == nil {
					found = map[expr.ColumnID]*expr.Call{}
				}
				found[col.ID] = call
			}
		}
	}
	return found
}

// RowIndependent reports whether an expression has the same value for every row.
func RowIndependent(e expr.Expr) bool {
	ok := !Volatile(e)
	expr.Walk(e, func(e expr.Expr) bool {
		switch e.(type) {
		case *expr.Column, *expr.Subquery, *expr.CaseValue:
			ok = false
		}
		return ok
	})
	return ok
}

// PropagateConstants replaces a = b by b = 5 where a = 5 holds, for columns of one type under one operator. Each relation can then
// be restricted on its own.
func PropagateConstants(env *function.Env, conds []expr.Expr, equal map[expr.ColumnID]*expr.Call) []expr.Expr {
	if len(equal) == 0 {
		return conds
	}
	out := make([]expr.Expr, len(conds))
	for i, c := range conds {
		out[i] = c
		call, ok := c.(*expr.Call)
		if !ok || len(call.Args) != 2 || estimate.Operator(call) != "=" {
			continue
		}
		a, aok := call.Args[0].(*expr.Column)
		b, bok := call.Args[1].(*expr.Column)
		if !aok || !bok || a.T != b.T || a.C != b.C {
			continue
		}
		known, other := equal[a.ID], b
		if known == nil {
			known, other = equal[b.ID], a
		}
		if known == nil || known.Operator != call.Operator {
			continue
		}
		k := *call
		k.Args = []expr.Expr{other, Comparand(known)}
		if too := equal[other.ID]; too != nil { // of a = b, a = 5 and b = 7 is left that 7 = 5
			if too.Operator != call.Operator {
				continue
			}
			k.Args[0] = Comparand(too)
			out[i] = Fold(env, &k)
			continue
		}
		out[i] = &k
	}
	return out
}

// Comparand returns the value with which a column is compared.
func Comparand(n *expr.Call) expr.Expr {
	if _, isColumn := n.Args[0].(*expr.Column); isColumn {
		return n.Args[1]
	}
	return n.Args[0]
}
