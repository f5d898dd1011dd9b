package rewrite

import (
	"slices"

	"datapunk/internal/sliceutil"
	"datapunk/sql/expr"
)

// FactorOr extracts the conjuncts common to all arms of an OR: (a AND b) OR (a AND c) becomes a AND (b OR c). This
// holds for nulls too.
func FactorOr(conds []expr.Expr) []expr.Expr {
	var out []expr.Expr
	for _, c := range conds {
		or, ok := c.(*expr.Or)
		if !ok || HasEffects(c) {
			out = append(out, c)
			continue
		}
		arms := sliceutil.Map(or.Args, expr.Conjuncts)
		var common []expr.Expr
		for _, e := range arms[0] {
			if !slices.ContainsFunc(arms[1:], func(arm []expr.Expr) bool { return !Contains(arm, e) }) {
				common = append(common, e)
			}
		}
		if len(common) == 0 {
			out = append(out, c)
			continue
		}
		out = append(out, common...)
		rest := make([]expr.Expr, len(arms))
		for i, arm := range arms {
			rest[i] = expr.Conjoin(slices.DeleteFunc(arm, func(e expr.Expr) bool { return Contains(common, e) }))
		}
		if !slices.Contains(rest, nil) { // an arm without further conjuncts makes the rest true
			out = append(out, &expr.Or{Typing: or.Typing, Args: rest})
		}
	}
	return out
}

// Contains reports whether a list has an expression equal to e.
func Contains(list []expr.Expr, e expr.Expr) bool {
	return slices.ContainsFunc(list, func(o expr.Expr) bool { return expr.Equal(o, e) })
}

// OrRestriction derives a filter for one relation from an OR over several, like PostgreSQL's orclauses.c. (a.x = 1 AND
// b.y = 2) OR (a.x = 3 AND b.y = 4) implies a.x = 1 OR a.x = 3. The callback reports whether a condition references
// only that relation. The result is nil if some arm has no such condition.
func OrRestriction(e expr.Expr, over func(expr.Expr) bool) expr.Expr {
	or, ok := e.(*expr.Or)
	if !ok {
		return nil
	}
	out := &expr.Or{Typing: or.Typing}
	for _, arm := range or.Args {
		own := sliceutil.Filter(expr.Conjuncts(arm), func(c expr.Expr) bool { return over(c) && !expr.HasSubquery(c) })
		if len(own) == 0 {
			return nil
		}
		out.Args = append(out.Args, expr.Conjoin(own))
	}
	return out
}
