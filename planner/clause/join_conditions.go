package clause

import (
	"slices"

	"datapunk/planner/estimate"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types/keycodec"
)

// This file recognizes the join conditions other than plain equalities that a hash join can evaluate without comparing
// all pairs of rows. They stay in plan.Join.On, and the last pass over a plan describes them in plan.Join.Search.

// NullSafeKeys returns the null-safe equalities among the conditions of a join. A key is evaluated for all rows of its
// side, so one that can fail qualifies only if the join has neither other conditions nor, as hasKeys tells, other keys.
func NullSafeKeys(on []expr.Expr, hasKeys bool, left, right map[expr.ColumnID]bool,
	cannotFail func(expr.Expr) bool) (keys []plan.NullSafeKey) {
	for _, c := range on {
		equal := estimate.NullSafeEquality(c)
		if equal == nil || logical.Observable(equal.Args[0]) || logical.Observable(equal.Args[1]) {
			continue
		}
		if _, l, r, ok := MatchEquiJoin(equal, left, right); ok {
			if l, r = Widened(l, r); HashCompatible(l, r) {
				keys = append(keys, plan.NullSafeKey{Cond: c, Equal: equal, Left: l, Right: r})
			}
		}
	}
	if !hasKeys && len(keys) == len(on) {
		return keys
	}
	return slices.DeleteFunc(keys, func(k plan.NullSafeKey) bool { return !cannotFail(k.Left) || !cannotFail(k.Right) })
}

// Inequalities returns one or two inequalities among the conditions of a join, and prefers a pair that forms a range.
// It returns none if skipping a pair of rows could be observed.
func Inequalities(on []expr.Expr, left, right map[expr.ColumnID]bool) []plan.Inequality {
	var list []plan.Inequality
	for _, c := range on {
		if found, ok := matchInequality(c, left, right); ok {
			list = append(list, found)
		}
	}
	if len(list) == 0 || slices.ContainsFunc(on, logical.Observable) {
		return nil
	}
	for i, a := range list {
		for _, b := range list[:i] {
			if a.Greater != b.Greater && (expr.Equal(a.Left, b.Left) || expr.Equal(a.Right, b.Right)) {
				return []plan.Inequality{b, a}
			}
		}
	}
	return list[:min(len(list), 2)]
}

// matchInequality matches "a < b", with any ordering operator, and "a < b OR b IS NULL".
func matchInequality(c expr.Expr, left, right map[expr.ColumnID]bool) (found plan.Inequality, ok bool) {
	call, _ := c.(*expr.Call)
	var test *expr.IsNull
	if or, ok := c.(*expr.Or); ok && len(or.Args) == 2 {
		for i, arm := range or.Args {
			if n, ok := arm.(*expr.IsNull); ok && !n.Not && !n.Row {
				test = n
				call, _ = or.Args[1-i].(*expr.Call)
			}
		}
	}
	if call == nil || len(call.Args) != 2 {
		return found, false
	}
	op, r, l := estimate.Comparison(call), call.Args[0], call.Args[1]
	if !MentionsOnly(r, right, left) {
		op, r, l = estimate.Flip(op), l, r
	}
	if op == "" || op == "=" || !MentionsOnly(r, right, left) || !MentionsOnly(l, left, right) {
		return found, false
	}
	found = plan.Inequality{Cond: c, Collation: call.InputCollation(), Greater: op[0] == '>', OrEqual: len(op) == 2}
	if test != nil {
		found.LeftOrNull, found.RightOrNull = estimate.NullTogether(test.Arg, l), estimate.NullTogether(test.Arg, r)
		if !found.LeftOrNull && !found.RightOrNull {
			return found, false
		}
	}
	found.Left, found.Right = Widened(l, r)
	return found, HashCompatible(found.Left, found.Right) && MergeJoinable(found.Left, found.Right) &&
		keycodec.KeepsOrder(found.Right.Type())
}

// maxArms bounds the number of hash tables of one join.
const maxArms = 8

// Disjunction returns a join condition that is an OR whose arms each have an equality, and those equalities. It returns
// nil if skipping a pair of rows could be observed.
func Disjunction(on []expr.Expr, left, right map[expr.ColumnID]bool) (expr.Expr, []plan.Arm) {
	for _, c := range on {
		or, ok := c.(*expr.Or)
		if !ok || len(or.Args) > maxArms {
			continue
		}
		var arms []plan.Arm
		for _, arm := range or.Args {
			for _, part := range expr.Conjuncts(arm) {
				if call, l, r, ok := MatchEquiJoin(part, left, right); ok {
					if l, r = Widened(l, r); HashCompatible(l, r) {
						arms = append(arms, plan.Arm{Left: l, Right: r, Collation: call.InputCollation()})
						break
					}
				}
			}
		}
		if len(arms) == len(or.Args) && !slices.ContainsFunc(on, logical.Observable) {
			return c, arms
		}
	}
	return nil, nil
}
