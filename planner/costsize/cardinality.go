package costsize

import (
	"math"

	"datapunk/internal/sliceutil"
	"datapunk/planner/clause"
	"datapunk/planner/estimate"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
)

// Selectivity estimates the fraction of rows that pass all predicates, with the current parameter values.
func (es *Estimator) Selectivity(conds ...expr.Expr) float64 {
	return estimate.All(es.WithExprStats(es.inlineCurrentTime(es.InlineParams(conds))), es.Lookup)
}

// maxMatchFraction caps the estimated fraction of rows that find a join partner, unless the other side is an unfiltered
// table. An estimate of 1 would make an anti-join look empty, and plans above it would rely on that.
const maxMatchFraction = 0.999

// MatchFraction returns an upper bound on the fraction of a join's left rows that have a match, for estimating
// semi-joins and anti-joins. right is the cardinality of the right side. Nulls never match, and if the left side has
// more distinct keys than the right, the surplus cannot match either. known reports whether there were statistics.
func (es *Estimator) MatchFraction(on []expr.Expr, right float64, leftCols,
	rightCols map[expr.ColumnID]bool) (sel float64, known bool) {
	sel = 1
	for _, c := range on {
		_, a, b, ok := clause.MatchEquiJoin(c, leftCols, rightCols)
		l, isColumn := a.(*expr.Column)
		r, areColumns := b.(*expr.Column)
		if !ok || !isColumn || !areColumns {
			continue
		}
		of, among := es.Columns[l.ID], es.Columns[r.ID]
		if of.Stats == nil || among.Stats == nil {
			continue
		}
		left := right
		if of.ClassSelectivity > 0 && among.ClassSelectivity > 0 {
			// A predicate that filters both sides alike, such as a > 5 with a = b, does not lower the chance of a
			// match, so undo its effect on the right side's row count.
			left /= among.ClassSelectivity
		}
		if known = true; left < among.Rows {
			sel = min(sel, maxMatchFraction)
		}
		sel *= min(1, min(estimate.Distinct(among), left)/estimate.Distinct(of)) * (1 - of.Stats.NullFraction)
	}
	return sel, known
}

// Groups estimates the number of distinct keys among some rows.
func (es *Estimator) Groups(keys []plan.SortKey, rows float64) float64 {
	list := sliceutil.Map(keys, func(k plan.SortKey) expr.Expr { return k.Expr })
	return estimate.Groups(es.WithExprStats(list), rows, es.Lookup)
}

// Join enumeration considers the same few join conditions for many different join orders. Results that depend only on
// the conditions, such as their selectivity, are therefore cached under a CondKey.

// MaxCachedConds is the largest number of conditions that fit into a CondKey. Longer lists are not cached.
const MaxCachedConds = 4

// CondKey is a short list of join conditions in a form that can be a map key. The conditions are compared by pointer
// identity, not by structure.
type CondKey [MaxCachedConds]expr.Expr

// JoinSelectivity estimates the fraction of row pairs that pass the join conditions.
func (es *Estimator) JoinSelectivity(on []expr.Expr) float64 {
	if len(on) > MaxCachedConds {
		return estimate.JoinSelectivity(es.WithExprStats(es.InlineParams(on)), es.Lookup)
	}
	var key CondKey
	copy(key[:], on)
	sel, ok := es.JoinSelectivities[key]
	if !ok {
		sel = estimate.JoinSelectivity(es.WithExprStats(es.InlineParams(on)), es.Lookup)
		es.JoinSelectivities[key] = sel
	}
	return sel
}

// RowsAfter estimates how many of some rows pass the predicates. The result is at least 1.
func (es *Estimator) RowsAfter(rows float64, conds []expr.Expr) float64 {
	return math.Max(rows*es.Selectivity(conds...), 1)
}

// LimitDistinct records how many distinct values each join column has left after the joins. Columns that are equated
// keep only the values that they all have, so each gets the smallest distinct count in its equivalence class.
func (es *Estimator) LimitDistinct(k *clause.Equivalences) {
	for _, c := range k.Classes {
		few := math.Inf(1)
		for _, col := range c.Columns {
			if known, ok := es.Columns[col.ID]; ok {
				few = min(few, estimate.Distinct(known))
			}
		}
		for _, col := range c.Columns {
			if known, ok := es.Columns[col.ID]; ok {
				known.JoinedDistinct = few
				es.Columns[col.ID] = known
			}
		}
	}
}
