package logical

import (
	"slices"

	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
)

// Effects is what evaluating a query or an expression does besides computing a result from its snapshot. It covers
// the whole subtree: subqueries, views, inlined functions and the WITH queries that are read.
//
// Every optimization asks it before it changes how often, or for which rows, something is evaluated:
//
//	to drop or skip work                        Pure
//	to repeat it, or reuse an earlier result    Repeatable
//	to restrict it by the other side of a join  Restrictable
type Effects uint8

const (
	// Volatile means that two evaluations may differ.
	Volatile Effects = 1 << iota
	// Writes means that rows are changed, or that a function that may change something is called for each row. It is
	// not set for calls in WHERE and ON, whose number SQL leaves open.
	Writes
	// LocksRows stands for FOR UPDATE and its weaker forms.
	LocksRows
	// DrivesCTE means that a WITH query with side effects is read. It runs once, but only as far as it is read.
	DrivesCTE

	effectsCached
)

// Pure reports whether nobody can notice that the evaluation is left out.
func (e Effects) Pure() bool { return e == 0 }

// Repeatable reports whether a second evaluation returns the same, and does nothing new.
func (e Effects) Repeatable() bool { return e&^DrivesCTE == 0 }

// Restrictable reports whether the rows that a join would discard need not be computed.
func (e Effects) Restrictable() bool { return e&(Writes|LocksRows) == 0 }

// OfReader returns the effects of reading a materialized WITH query that has the effects e.
func (e Effects) OfReader() Effects {
	if e.Pure() {
		return 0
	}
	return DrivesCTE
}

// EffectsOf returns the effects of an expression, which may be nil.
func EffectsOf(e expr.Expr) Effects { return effectsOf(e, true) }

// EffectsPerRow is EffectsOf without uncorrelated subqueries, which run once for all rows.
func EffectsPerRow(e expr.Expr) Effects { return effectsOf(e, false) }

func effectsOf(e expr.Expr, uncorrelated bool) (found Effects) {
	call := func(f *function.Func) bool {
		if f.HasSideEffects() {
			found |= Volatile | Writes
		} else if f.Volatility == function.Volatile {
			found |= Volatile
		}
		return false
	}
	expr.Walk(e, func(e expr.Expr) bool {
		if sub, ok := e.(*expr.Subquery); ok && (uncorrelated || len(sub.Outer) > 0) {
			found |= sub.Query.(*Query).Effects()
		}
		expr.NodeCalls(e, call)
		return true
	})
	return found
}

// Observable reports whether the executor must not evaluate an expression ahead of its turn. That is stricter than
// Pure, since a subquery may wait or fail, and even a user's stable function can write by calling another.
func Observable(e expr.Expr) bool {
	return expr.HasSubquery(e) || !EffectsOf(e).Pure() ||
		expr.Calls(e, func(f *function.Func) bool { return f.OID >= types.FirstUser })
}

// Effects returns the effects of a query.
func (q *Query) Effects() Effects {
	found := q.effects &^ effectsCached
	if q.effects == 0 {
		found = q.clauseEffects()
	}
	if q.Volatile {
		found |= Volatile
	}
	if q.Change != nil {
		found |= Writes
	}
	if len(q.Locks) > 0 {
		found |= LocksRows
	}
	return found
}

// CacheEffects makes Effects take constant time. The binder calls it for each query level. The planner's copies inherit
// the value, which holds because no rewrite moves effects into a query.
func (q *Query) CacheEffects() { q.effects = q.clauseEffects() | effectsCached }

// ItemEffects returns the effects of an item of FROM.
func ItemEffects(item FromItem) Effects {
	if t, ok := item.(*TableRef); ok && t.Sample == nil {
		return 0
	}
	return (&Query{From: []FromItem{item}}).clauseEffects()
}

func (q *Query) clauseEffects() (found Effects) {
	var joins, policies []expr.Expr
	var visit func(FromItem)
	visit = func(item FromItem) {
		switch f := item.(type) {
		case *Join:
			joins = append(joins, f.On)
			visit(f.Left)
			visit(f.Right)
		case *TableRef:
			policies = append(policies, f.Secure...)
		case *CTERef:
			if !f.Recursive && !f.CTE.Changes && f.CTE.Query != nil { // one that changes rows runs in any case
				found |= f.CTE.Query.Effects().OfReader()
			}
		}
	}
	for _, item := range q.From {
		visit(item)
	}
	Expressions(q, func(e expr.Expr) {
		switch effects := EffectsOf(e); {
		case effects.Pure() || slices.Contains(policies, e): // as in PostgreSQL, a policy is part of its table
		case !effects.Repeatable() && (e == q.Where || slices.Contains(joins, e)):
			found |= effects&^Writes | Volatile
		default:
			found |= effects
		}
	}, func(inner *Query) { found |= inner.Effects() })
	return found
}
