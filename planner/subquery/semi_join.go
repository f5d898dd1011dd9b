package subquery

import (
	"slices"

	"datapunk/internal/maputil"
	"datapunk/internal/optimization"
	"datapunk/internal/sliceutil"
	"datapunk/planner/clause"
	"datapunk/planner/rewrite"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// SemiJoin is an EXISTS, NOT EXISTS or IN predicate that can be planned as a semi-join or an anti-join.
type SemiJoin struct {
	Kind     logical.JoinKind
	Query    *logical.Query
	Original expr.Expr // the original predicate
	On       []expr.Expr
	Known    []expr.Expr // predicates that the left side is known to satisfy
}

// ExtractSemiJoins separates the semi-joins from other predicates. IN with a single-row subquery becomes an equality:
//
//	SELECT * FROM t WHERE a IN (SELECT 5)
//	SELECT * FROM t WHERE a = 5
func (rw *Rewriter) ExtractSemiJoins(conds []expr.Expr) (plain []expr.Expr, semis []SemiJoin) {
	for _, c := range conds {
		j, ok := rw.MatchSemiJoin(c)
		if !ok {
			plain = append(plain, c)
			continue
		}
		j.Original = c
		row := rw.constantRow(j.Query)
		if row == nil || j.Kind != logical.Semi {
			semis, plain = append(semis, j), append(plain, rw.impliedConstants(j)...)
			continue
		}
		for id, value := range row {
			rw.define(id, value)
		}
		for _, on := range j.On {
			plain = append(plain, rw.Substitute(on))
		}
		for id := range row { // a recheck may still need the subquery's own plan
			delete(rw.Substitutions, id)
		}
	}
	return plain, semis
}

// impliedConstants returns the equalities with constants that a semi-join implies for its left side:
//
//	SELECT * FROM t WHERE a IN (SELECT b FROM u WHERE b = 5)
//	SELECT * FROM t WHERE a = 5 AND a IN (SELECT b FROM u WHERE b = 5)
func (rw *Rewriter) impliedConstants(j SemiJoin) (conds []expr.Expr) {
	q := j.Query
	if j.Kind != logical.Semi || !rw.IsSimple(clause.WithoutOrder(q)) {
		return nil
	}
	rw.PullTargets(q)
	defer rw.RestoreTargets(q)
	all := sliceutil.Map(slices.Concat(j.On, expr.Conjuncts(q.Where)), rw.Substitute)
	var own map[expr.ColumnID]bool
	for i, c := range rw.predicates.PropagateConstants(all, rewrite.ConstantEqualities(all)) {
		if c == all[i] {
			continue
		}
		if own == nil {
			own = map[expr.ColumnID]bool{}
			for _, item := range q.From {
				rw.AddColumns(item, own)
			}
		}
		if !clause.MentionsAny(c, own) {
			conds = append(conds, c)
		}
	}
	return conds
}

// SplitBelowOuterJoins picks out of conds the EXISTS and IN predicates that reference only the preserved (non-nullable)
// side of an outer join in leaves. They are returned in below, and become semi-joins on that side, before the outer
// join. rest has the other predicates, and reuses the storage of conds.
func (rw *Rewriter) SplitBelowOuterJoins(leaves []logical.FromItem, conds []expr.Expr) (below, rest []expr.Expr) {
	rest = conds[:0]
	for _, c := range conds {
		found := false
		for i, item := range leaves {
			j, ok := item.(*logical.Join)
			if !ok || j.Kind == logical.Full {
				continue
			}
			if _, semi := rw.MatchSemiJoin(c); !semi {
				break
			}
			side, other := map[expr.ColumnID]bool{}, map[expr.ColumnID]bool{}
			kept, gone := j.Left, j.Right
			if j.Kind == logical.Right {
				kept, gone = gone, kept
			}
			rw.AddColumns(kept, side)
			rw.AddColumns(gone, other)
			for k, item := range leaves {
				if k != i {
					rw.AddColumns(item, other)
				}
			}
			found = found || clause.MentionsOnly(c, side, other)
		}
		if found {
			below = append(below, c)
		} else {
			rest = append(rest, c)
		}
	}
	return below, rest
}

// constantRow returns the select list of a query that always has exactly one row, such as SELECT 5 or VALUES (5), as a
// map from output column to expression. It returns nil for other queries.
func (rw *Rewriter) constantRow(q *logical.Query) map[expr.ColumnID]expr.Expr {
	row := make(map[expr.ColumnID]expr.Expr, 1)
	switch {
	case q.Command == logical.Values && len(q.Rows) == 1 && q.Limit == nil && q.Offset == nil &&
		len(q.OrderBy)+len(q.CTEs) == 0:
		for i, e := range q.Rows[0] {
			row[q.Targets[i].ID] = e
		}
	case len(q.From) == 0 && q.Where == nil && rw.IsSimpleOrFromless(q):
		for _, t := range q.Targets {
			row[t.ID] = t.Expr
		}
	default:
		return nil
	}
	return row
}

// MatchSemiJoin matches EXISTS, NOT EXISTS and x IN (SELECT …), if they can become joins.
func (rw *Rewriter) MatchSemiJoin(c expr.Expr) (SemiJoin, bool) {
	if rw.Disabled(optimization.SemiJoin) {
		return SemiJoin{}, false
	}
	kind := logical.Semi
	if n, ok := c.(*expr.Not); ok {
		kind, c = logical.Anti, n.Arg
	}
	sub, ok := c.(*expr.Subquery)
	if !ok {
		return SemiJoin{}, false
	}
	q := rw.Simplified(sub)
	// As in PostgreSQL, side effects in the FROM clause of EXISTS do not prevent a join. A subplan would repeat them
	// for each row.
	if !q.Effects().Repeatable() && (sub.Kind != expr.Exists || !rw.IsSimple(clause.WithoutOrder(q))) {
		return SemiJoin{}, false
	}
	switch sub.Kind {
	case expr.Exists:
		if q.SetOp != nil || q.Command != logical.Select || q.Grouped || len(q.GroupBy) > 0 || q.Having != nil ||
			q.Offset != nil ||
			len(q.CTEs) > 0 || q.SetReturning || len(q.From) == 0 || q.Limit != nil {
			return SemiJoin{}, false
		}
		if len(q.Outer) == 0 { // uncorrelated: it is evaluated once
			return SemiJoin{}, false
		}
		return SemiJoin{Kind: kind, Query: q}, true
	case expr.Any:
		if len(sub.Tests) != 1 || kind == logical.Anti || clause.IsVolatile(sub.Tests[0]) {
			return SemiJoin{}, false
		}
		return SemiJoin{Kind: kind, Query: q, On: expr.Conjuncts(sub.Tests[0])}, true
	}
	return SemiJoin{}, false
}

// PullTargets makes Substitute replace the output columns of a semi-join's subquery by their expressions, so that the
// join conditions reference the subquery's tables directly. RestoreTargets undoes it.
func (rw *Rewriter) PullTargets(q *logical.Query) {
	for _, t := range q.Targets {
		if !t.Junk {
			rw.define(t.ID, t.Expr)
		}
	}
}

// RestoreTargets undoes PullTargets. The subquery may still be planned on its own, for the recheck of a concurrently
// updated row, and then needs its output columns.
func (rw *Rewriter) RestoreTargets(q *logical.Query) {
	for _, t := range q.Targets {
		delete(rw.Substitutions, t.ID)
	}
}

// Simplified returns the query to plan for a subquery expression. That is the result of Materialized, and for EXISTS it
// also lacks the clauses that cannot change whether there is a row, such as DISTINCT or LIMIT 1.
func (rw *Rewriter) Simplified(sub *expr.Subquery) *logical.Query {
	q := rw.Materialized(sub)
	if sub.Kind != expr.Exists || rw.Disabled(optimization.ExistsSimplification) {
		return q
	}
	if known, ok := rw.existsCache[q]; ok {
		return known
	}
	if limit := q.Limit; limit != nil && !expr.IsNullConst(limit) {
		if rw.Opts.Fixed {
			limit = rw.estimator.InlineParams([]expr.Expr{limit})[0]
		}
		if n, known := rewrite.IntLiteral(limit); !known || n < 1 {
			return q
		}
	}
	bare := rewrite.SimplifyExists(q)
	if bare != q {
		maputil.Put(&rw.existsCache, q, bare)
	}
	return bare
}
