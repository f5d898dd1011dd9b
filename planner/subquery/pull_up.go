package subquery

import (
	"slices"

	"datapunk/planner/clause"
	"datapunk/planner/rewrite"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// Flatten merges a FROM item into the enclosing query's list of inner-joined relations. It takes inner joins apart and
// pulls up simple subqueries, recursively. It appends the items that remain, such as tables and outer joins, to leaves,
// and the conditions that it finds to conds.
func (rw *Rewriter) Flatten(item logical.FromItem, leaves []logical.FromItem,
	conds []expr.Expr) ([]logical.FromItem, []expr.Expr) {
	switch f := item.(type) {
	case *logical.Join:
		rw.defineMerged(f)
		if f.Right == nil { // the right side was removed by rewrite.RemoveUnused
			return rw.Flatten(f.Left, leaves, conds)
		}
		if f.Kind == logical.Inner {
			leaves, conds = rw.Flatten(f.Left, leaves, conds)
			leaves, conds = rw.Flatten(f.Right, leaves, conds)
			return leaves, append(conds, expr.Conjuncts(f.On)...)
		}
		if u := rw.DecorrelateLateral(f); u.Above == nil {
			// Use the decorrelated join unless it needs a projection above it for correlated select list entries. In
			// that case the search decorrelates it later, when it plans the outer join.
			item = u.Join
		}
	case *logical.SubqueryRef:
		if q := f.Query; q.Command == logical.Values && len(q.Rows) == 1 && q.Limit == nil && q.Offset == nil &&
			len(q.OrderBy)+len(q.CTEs) == 0 && rw.pullUpRow(q.Rows[0], f.Cols, f.Mark) {
			return leaves, conds
		}
		if !f.Barrier && rw.IsSimpleOrFromless(f.Query) && (len(f.Query.From) > 0 || rw.NullableDepth == 0) &&
			(rw.Opts.FromLimit == 0 || len(leaves)+len(f.Query.From) <= rw.Opts.FromLimit) && rw.reserveGrowth(f.Query,
			f.Cols) && (rw.NullableDepth == 0 || clause.PlainTargets(f.Query) && f.Mark == 0) {
			rw.pullUp(f.Query, f.Cols, f.Mark)
			for _, inner := range f.Query.From {
				leaves, conds = rw.Flatten(inner, leaves, conds)
			}
			return leaves, append(conds, expr.Conjuncts(f.Query.Where)...)
		}
		rw.forget(f.Cols)
	case *logical.FunctionRef:
		if len(f.Calls) == 1 && len(f.Cols) == 1 && !f.Ordinality {
			value := rw.Fold(rw.Substitute(f.Calls[0].Expr))
			if _, constant := value.(*expr.Const); constant && rw.pullUpRow([]expr.Expr{value}, f.Cols, f.Mark) {
				return leaves, conds
			}
		}
	case *logical.CTERef:
		if f.CTE.Inlined() && !f.CTE.Barrier && (rw.IsSimple(f.CTE.Query) || rw.mayHoldOperand(f.CTE.Query)) && (rw.NullableDepth == 0 ||
			clause.PlainTargets(f.CTE.Query) && f.Mark == 0) && rw.reserveGrowth(f.CTE.Query, f.Cols) {
			rw.pullUp(f.CTE.Query, f.Cols, f.Mark)
			for _, inner := range f.CTE.Query.From {
				leaves, conds = rw.Flatten(inner, leaves, conds)
			}
			return leaves, append(conds, expr.Conjuncts(f.CTE.Query.Where)...)
		}
		rw.forget(f.Cols)
	}
	return append(leaves, item), conds
}

// forget removes any substitutions for the columns of a subquery that is not being pulled up. They may be left over
// from an earlier attempt at planning the same query, which did pull it up.
func (rw *Rewriter) forget(cols []logical.Col) {
	for _, c := range cols {
		delete(rw.Substitutions, c.ID)
	}
}

// pullUpRow replaces the columns of a single-row item by its values, and reports whether that was possible.
//
//	SELECT * FROM t, LATERAL (VALUES (t.a + 1)) v(b) WHERE v.b = 3
//	SELECT *, t.a + 1 FROM t WHERE t.a + 1 = 3
func (rw *Rewriter) pullUpRow(values []expr.Expr, cols []logical.Col, mark logical.Mark) bool {
	row := &logical.Query{}
	for i, e := range values {
		if clause.IsVolatile(e) || expr.HasSubquery(e) || clause.ReturnsSet(e) {
			return false
		}
		row.Targets = append(row.Targets, logical.Target{Expr: e, ID: cols[i].ID})
	}
	if rw.NullableDepth > 0 || rw.GroupingSets || !rw.reserveGrowth(row, cols) {
		return false
	}
	rw.pullUp(row, cols, mark)
	return true
}

// defineMerged records a substitution for each merged column of JOIN … USING, so that references to it are replaced by
// its definition over the two sides, such as COALESCE(a.id, b.id).
func (rw *Rewriter) defineMerged(j *logical.Join) {
	for _, m := range j.Merged {
		rw.define(m.ID, m.Expr)
	}
}

// IsSimple reports whether a query has only a FROM clause, WHERE and a select list, like PostgreSQL's
// is_simple_subquery.
func (rw *Rewriter) IsSimple(q *logical.Query) bool {
	return len(q.From) > 0 && rw.IsSimpleOrFromless(q)
}

// IsSimpleOrFromless reports whether a query has only a select list, and optionally FROM and WHERE.
func (rw *Rewriter) IsSimpleOrFromless(q *logical.Query) bool {
	return !(rw.GroupingSets && hasAmbiguousTargets(q)) && q.Command == logical.Select && q.SetOp == nil &&
		!q.Grouped && len(q.GroupBy) == 0 && q.Having == nil &&
		len(q.Windows) == 0 && !q.Distinct && len(q.On) == 0 && q.Limit == nil && q.Offset == nil &&
		len(q.Locks) == 0 &&
		!q.SetReturning && !effectsPreventPullUp(q) && len(q.CTEs) == 0 && len(q.OrderBy) == 0 &&
		!clause.HasWindow(q) &&
		rewrite.UnorderedCTID(q) == nil
}

// effectsPreventPullUp reports whether a subquery's select list or WHERE clause has side effects, which a pull-up could
// duplicate or drop. Side effects in its FROM items do not matter, since these are moved unchanged.
func effectsPreventPullUp(q *logical.Query) bool {
	return !q.Effects().Pure() && (q.Volatile || clause.IsVolatile(q.Where) ||
		slices.ContainsFunc(q.Targets, func(t logical.Target) bool { return rewrite.HasEffects(t.Expr) }))
}

// hasAmbiguousTargets reports whether a query has a target that is not a column, or repeats a column. Below grouping
// sets such targets must stay distinct columns, because a set nulls exactly the columns that it omits.
func hasAmbiguousTargets(q *logical.Query) bool {
	seen := map[expr.ColumnID]bool{}
	for _, t := range q.Targets {
		c, ok := t.Expr.(*expr.Column)
		if !ok || seen[c.ID] {
			return true
		}
		seen[c.ID] = true
	}
	return false
}

// pullUp records that subquery q is merged into its parent: from now on, Substitute replaces each of its output
// columns, cols, by the corresponding select list expression. mark, the column that tells a real row from a
// null-extended one, becomes the constant true.
func (rw *Rewriter) pullUp(q *logical.Query, cols []logical.Col, mark logical.Mark) {
	rw.PulledUp[q] = true
	if mark != 0 {
		rw.define(expr.ColumnID(mark), expr.NewConst(types.BoolType, true))
	}
	i := 0
	for _, t := range q.Targets {
		if t.Junk {
			continue
		}
		rw.define(cols[i].ID, t.Expr)
		i++
	}
}

// mayHoldOperand reports whether a CTE without FROM should be pulled up, because it may supply the search operand of a
// ranked (nearest-neighbour) index scan:
//
//	WITH q AS (SELECT $1::vector AS v) SELECT … FROM t, q ORDER BY t.v <-> q.v
func (rw *Rewriter) mayHoldOperand(q *logical.Query) bool {
	return rw.planner.RankedScanAllowed() && rw.NullableDepth == 0 && rw.IsSimpleOrFromless(q)
}
