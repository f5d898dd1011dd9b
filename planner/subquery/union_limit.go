package subquery

import (
	"slices"

	"datapunk/internal/optimization"
	"datapunk/planner/clause"
	"datapunk/planner/rewrite"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// PushUnionLimit pushes ORDER BY and LIMIT into both branches of a UNION ALL:
//
//	SELECT a FROM t UNION ALL SELECT b FROM u ORDER BY 1 LIMIT 10
//	(SELECT a FROM t ORDER BY 1 LIMIT 10) UNION ALL (SELECT b FROM u ORDER BY 1 LIMIT 10) ORDER BY 1 LIMIT 10
//
// Without a constant LIMIT the branches get only a row goal. merged reports whether the branches are sorted, so that a
// Merge Append can combine them.
func (rw *Rewriter) PushUnionLimit(q *logical.Query) (_ *logical.Query, merged bool) {
	if rw.Disabled(optimization.LimitPushdown) {
		return q, false
	}
	likely := logical.TupleFraction{Rows: rw.estimator.RowGoal(q)}
	if likely.Rows == 0 || !clause.IsUnionAll(q) || q.SetOp.Labels != nil {
		return q, false
	}
	out, op, fits := *q, *q.SetOp, true
	if out.SetOp = &op; len(q.OrderBy) == 0 {
		op.Left, op.Right = clause.WithRowGoal(op.Left, likely), clause.WithRowGoal(op.Right, likely)
		return &out, false
	}
	n, known := rw.estimator.RowLimit(q)
	cut := func(b *logical.Query) *logical.Query {
		if b.Limit != nil || b.Offset != nil || len(b.On) > 0 || len(b.Locks) > 0 || b.Change != nil {
			fits = false
			return b
		}
		c, positions := *b, rewrite.VisibleTargets(b)
		c.OrderBy = slices.Clone(q.OrderBy)
		for i, o := range q.OrderBy {
			if t := q.Targets[o.Target]; t.Junk {
				key := clause.TranslateKey(t.Expr, func(id expr.ColumnID) int {
					return slices.IndexFunc(q.Targets, func(t logical.Target) bool { return t.ID == id })
				}, func(at int) expr.Expr { return clause.TargetValue(b, positions[at]) })
				if key == nil || !clause.IsUnionAll(b) && !rw.IsSimpleOrFromless(b) {
					fits = false
					return b
				}
				c.OrderBy[i].Target = rw.AddJunkTarget(&c, key)
				continue
			}
			c.OrderBy[i].Target = positions[o.Target]
			x, y := q.Targets[o.Target].Expr, b.Targets[positions[o.Target]].Expr
			fits = fits && x.Type() == y.Type() && x.Collation() == y.Collation() && !clause.IsVolatile(y)
		}
		if c.Soon = likely; known && !q.WithTies {
			c.Limit = expr.NewConst(types.Int8, int64(n))
		}
		return &c
	}
	op.Left, op.Right = cut(op.Left), cut(op.Right)
	if !fits {
		return q, false
	}
	return &out, true
}
