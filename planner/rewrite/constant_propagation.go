package rewrite

import (
	"datapunk/internal/maputil"
	"datapunk/planner/estimate"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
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
			if col, ok := relabelled(a); ok && RowIndependent(call.Args[1-k]) && call.Args[1-k].Type() == a.Type() {
				maputil.Put(&found, col.ID, call)
			}
		}
	}
	return found
}

// RowIndependent reports whether an expression has the same value for every row.
func RowIndependent(e expr.Expr) bool {
	return !HasEffects(e) && !expr.Contains(e, func(e expr.Expr) bool {
		switch e.(type) {
		case *expr.Column, *expr.Subquery, *expr.CaseValue:
			return true
		}
		return false
	})
}

// PropagateConstants replaces a = b by b = 5 if a = 5 is known, so that each relation can be filtered on its own. equal
// has the known equalities with constants, as ConstantEqualities returns them. The columns must have the same type and
// collation, and both equalities the same operator.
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
		a, aok := relabelled(call.Args[0])
		b, bok := relabelled(call.Args[1])
		if !aok || !bok || call.Args[0].Type() != call.Args[1].Type() ||
			call.Args[0].Collation() != call.Args[1].Collation() {
			continue
		}
		known, other, operand := equal[a.ID], b, call.Args[1]
		if known == nil {
			known, other, operand = equal[b.ID], a, call.Args[0]
		}
		if known == nil || known.Operator != call.Operator {
			continue
		}
		k := *call
		k.Args = []expr.Expr{operand, Comparand(known)}
		if too := equal[other.ID]; too != nil { // a = b, a = 5 and b = 7 leave the test 7 = 5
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

// Comparand returns the other operand of a comparison between a column and a value, such as 5 for a = 5 or 5 = a.
func Comparand(n *expr.Call) expr.Expr {
	if _, isColumn := relabelled(n.Args[0]); isColumn {
		return n.Args[1]
	}
	return n.Args[0]
}

// relabelled matches a column, bare or under a binary-compatible cast: a domain to its base type, or varchar to text.
func relabelled(e expr.Expr) (*expr.Column, bool) {
	if c, ok := e.(*expr.Cast); ok && c.Method == expr.Relabel && c.C == c.Arg.Collation() {
		if base := c.Arg.Type().Root(); base == c.T || base == types.Varchar && c.T == types.Text {
			e = c.Arg
		}
	}
	c, ok := e.(*expr.Column)
	return c, ok
}
