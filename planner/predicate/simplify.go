package predicate

import (
	"slices"

	"datapunk/internal/optimization"
	"datapunk/planner/clause"
	"datapunk/planner/rewrite"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// reduceNotNull replaces null tests on the NOT NULL columns of the given tables by constants. A table within an outer
// join is handled when that join is planned.
//
//	SELECT * FROM t WHERE id IS NOT NULL AND size > 5
//	SELECT * FROM t WHERE size > 5
func (s *Simplifier) reduceNotNull(conds []expr.Expr, items []logical.FromItem) []expr.Expr {
	var full map[expr.ColumnID]bool
	is := func(e expr.Expr) bool {
		c, ok := e.(*expr.Column)
		if ok && full == nil {
			full = map[expr.ColumnID]bool{}
			for _, item := range items {
				t, ok := item.(*logical.TableRef)
				if !ok || len(t.Relation.Children) > 0 && t.Relation.Partition == nil {
					// Skip an inheritance parent: its children may have nulls despite its NOT NULL constraints.
					continue
				}
				for _, c := range t.Cols {
					// foreign tables do not enforce NOT NULL
					full[c.ID] = c.Number > 0 && t.Relation.Columns[c.Number-1].NotNull && t.Relation.Source == nil
				}
			}
		}
		return ok && full[c.ID]
	}
	out := conds
	for i, c := range conds {
		asks := expr.Contains(c, func(e expr.Expr) bool {
			n, ok := e.(*expr.IsNull)
			return ok && !n.Row && is(n.Arg)
		})
		if !asks || !logical.EffectsOf(c).Restrictable() { // a constant would hide the other operands of AND and OR
			continue
		}
		if &out[0] == &conds[0] {
			out = slices.Clone(conds)
		}
		out[i] = expr.Rewrite(c, func(e expr.Expr) expr.Expr {
			if n, ok := e.(*expr.IsNull); ok && !n.Row && is(n.Arg) {
				return expr.NewConst(types.BoolType, n.Not)
			}
			return e
		})
	}
	return out
}

// FoldConstants folds predicates and drops those that are always true. If one is never true, it returns only that one.
// A custom plan inlines the parameter values first, even if folding is disabled. The result is always a new list.
func (s *Simplifier) FoldConstants(conds []expr.Expr) []expr.Expr {
	if s.Opts.Fixed {
		conds = s.estimator.InlineParams(conds)
	}
	if s.Disabled(optimization.ConstantFolding) {
		return slices.Clone(conds)
	}
	out := make([]expr.Expr, 0, len(conds))
	for _, c := range conds {
		for _, c := range expr.Conjuncts(rewrite.SimplifyQual(s.Fold(c))) {
			if k, ok := c.(*expr.Const); !ok {
				out = append(out, c)
			} else if clause.NeverTrue(k) {
				return append(out[:0], k)
			}
		}
	}
	return out
}

// PropagateAll propagates constants through equalities, so that a = 5 AND a = b yields b = 5. It repeats that until no
// further column becomes constant.
func (s *Simplifier) PropagateAll(conds []expr.Expr) []expr.Expr {
	for before := 0; len(conds) > 1; {
		known := rewrite.ConstantEqualities(conds)
		if len(known) <= before {
			break
		}
		before, conds = len(known), s.PropagateConstants(conds, known)
	}
	return conds
}

// FactorOr extracts the conditions that all arms of an OR share. It is rewrite.FactorOr, but does nothing if that
// optimization is disabled.
func (s *Simplifier) FactorOr(conds []expr.Expr) []expr.Expr {
	if s.Disabled(optimization.OrFactoring) {
		return conds
	}
	return rewrite.FactorOr(conds)
}

// OrRestriction derives a filter for one relation from an OR over several. It is rewrite.OrRestriction, but returns nil
// if that optimization is disabled.
func (s *Simplifier) OrRestriction(cond expr.Expr, own func(expr.Expr) bool) expr.Expr {
	if s.Disabled(optimization.OrFactoring) {
		return nil
	}
	return rewrite.OrRestriction(cond, own)
}

// PropagateConstants replaces a = b by b = 5 if known has a = 5. It is rewrite.PropagateConstants, but does nothing if
// that optimization is disabled.
func (s *Simplifier) PropagateConstants(conds []expr.Expr, known map[expr.ColumnID]*expr.Call) []expr.Expr {
	if s.Disabled(optimization.ConstantPropagation) {
		return conds
	}
	return rewrite.PropagateConstants(s.Opts.Env, conds, known)
}
