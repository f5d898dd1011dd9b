package predicate

import (
	"slices"

	"datapunk/planner/clause"
	"datapunk/planner/estimate"
	"datapunk/planner/rewrite"
	"datapunk/sql/expr"
	"datapunk/types"
)

// Contradictory reports whether predicates require a column to have two different values, or to be both null and not
// null:
//
//	id = 1 AND id = 2
//	a IS NULL AND a < 5
func (s *Simplifier) Contradictory(conds []expr.Expr) bool {
	values := map[expr.ColumnID]*expr.Call{}
	nulls := map[expr.ColumnID]bool{}
	for _, c := range conds {
		switch n := c.(type) {
		case *expr.IsNull:
			if col, ok := n.Arg.(*expr.Column); ok && !n.Not && !n.Row {
				nulls[col.ID] = true
			}
		case *expr.Call:
			if len(n.Args) != 2 || estimate.Operator(n) != "=" {
				continue
			}
			col, value := columnAndConstant(n)
			if value == nil {
				continue
			}
			before := values[col.ID]
			if values[col.ID] = n; before == nil || before.Operator != n.Operator {
				continue
			}
			_, other := columnAndConstant(before)
			if types.IsInteger(value.T) && !expr.Equal(value, other) {
				return true
			}
			both := *n
			both.Args = []expr.Expr{value, other}
			if value.T == n.Args[0].Type() && value.T == n.Args[1].Type() && clause.NeverTrue(s.Fold(&both)) {
				return true
			}
		}
	}
	if len(nulls) == 0 {
		return false
	}
	return slices.ContainsFunc(conds, func(c expr.Expr) bool { return rewrite.IsStrictIn(c, clause.InSet(nulls)) })
}

// columnAndConstant returns the operands of a comparison between a column and a constant, or nil.
func columnAndConstant(n *expr.Call) (*expr.Column, *expr.Const) {
	for i, a := range n.Args {
		if col, ok := a.(*expr.Column); ok {
			if value, ok := n.Args[1-i].(*expr.Const); ok &&
				(value.T == col.T || types.IsInteger(value.T) && types.IsInteger(col.T)) {
				return col, value
			}
		}
	}
	return nil, nil
}
