package search

import (
	"slices"

	"datapunk/catalog/system"
	"datapunk/planner/rewrite"
	"datapunk/sql/expr"
)

// merging finds what conditions on the merged columns of a full join say of each side alone: rows that meet them need no others.
//
//	SELECT * FROM a FULL JOIN b USING (id) WHERE id > 7
//
// reads the rows with id > 7 of each. Conditions that compare by the very order in which the sides are equal are understood.
func merging(on, conds []expr.Expr, leftCols, rightCols map[expr.ColumnID]bool) (left, right []expr.Expr) {
	for _, c := range conds {
		call, _ := c.(*expr.Call)
		many, _ := c.(*expr.AnyAll)
		if many != nil && !many.All {
			call = many.Call
		}
		if call == nil || len(call.Args) != 2 {
			continue
		}
		for i, a := range call.Args {
			both, ok := a.(*expr.Coalesce)
			value := call.Args[1-i]
			if many != nil {
				value = many.Array
			}
			if !ok || len(both.Args) != 2 || !rewrite.RowIndependent(value) {
				continue
			}
			sides := both.Args
			if !belongs(sides[0], leftCols, rightCols) {
				sides = []expr.Expr{sides[1], sides[0]}
			}
			if !belongs(sides[0], leftCols, rightCols) || !belongs(sides[1], rightCols, leftCols) ||
				!slices.ContainsFunc(on, func(e expr.Expr) bool { return equates(e, sides, call) }) {
				continue
			}
			of := func(side expr.Expr) expr.Expr {
				return expr.Rewrite(c, func(e expr.Expr) expr.Expr {
					if expr.Equal(e, both) {
						return side
					}
					return e
				})
			}
			left, right = append(left, of(sides[0])), append(right, of(sides[1]))
		}
	}
	return left, right
}

// belongs tells an expression over one side alone that is null where that side has no row.
func belongs(e expr.Expr, side, other map[expr.ColumnID]bool) bool {
	return onlyIn(e, side, other) && rewrite.NullWith(e, among(side))
}

// equates tells whether a condition makes two expressions equal in the order by which a comparison goes.
func equates(e expr.Expr, sides []expr.Expr, compare *expr.Call) bool {
	const equal = 3 // strategy of btree
	call, ok := e.(*expr.Call)
	if !ok || len(call.Args) != 2 {
		return false
	}
	a, b := system.OrderingOf(call.Operator), system.OrderingOf(compare.Operator)
	return a.Strategy == equal && b.Strategy != 0 && a.Family == b.Family &&
		(expr.Equal(call.Args[0], sides[0]) && expr.Equal(call.Args[1], sides[1]) || expr.Equal(call.Args[0], sides[1]) && expr.Equal(call.Args[1], sides[0]))
}
