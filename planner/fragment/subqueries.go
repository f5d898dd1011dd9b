package fragment

import (
	"slices"

	"datapunk/planner/predicate"
	"datapunk/planner/rewrite"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// The planner pushes predicates on grouping keys below an aggregation. A fragment must do the same, or it would do more
// work than a single node, and could fail on a row that a single node never evaluates:
//
//	SELECT … FROM (SELECT n, sum(v / n) FROM t GROUP BY n) s WHERE n <> 0

// Nested is a subquery in FROM, or an inlined CTE, as a candidate for being distributed on its own.
type Nested struct {
	Query   *logical.Query
	Guarded *logical.Query // Query with the enclosing query's stated and implied predicates pushed into it
}

// Subqueries returns the subqueries and inlined CTEs in a query's FROM clause, each also with the enclosing query's
// predicates pushed into it. That includes predicates implied by equalities. These are valid even below an outer join,
// since they follow from comparisons that reject nulls.
func Subqueries(q *logical.Query) (list []Nested) {
	add := func(in *logical.Query, cols []logical.Col, conds []expr.Expr) {
		foreign := func(id expr.ColumnID) bool {
			return !slices.ContainsFunc(cols, func(c logical.Col) bool { return c.ID == id })
		}
		conds = slices.DeleteFunc(slices.Concat(conds, predicate.Implied(slices.Concat(conds, rowPredicates(q)))),
			func(e expr.Expr) bool { return q.Barred || expr.HasSubquery(e) || expr.Mentions(e, foreign) })
		guarded, _ := rewrite.PushPredicates(in, cols, conds)
		list = append(list, Nested{in, guarded})
	}
	var visit func(logical.FromItem, []expr.Expr)
	visit = func(item logical.FromItem, conds []expr.Expr) {
		switch f := item.(type) {
		case *logical.SubqueryRef:
			if f.Barrier {
				conds = nil
			}
			add(f.Query, f.Cols, conds)
		case *logical.CTERef:
			if f.CTE.Barrier {
				conds = nil
			}
			if f.CTE.Inlined() {
				add(f.CTE.Query, f.Cols, conds)
			}
		case *logical.Join:
			left, right := rewrite.SidePredicates(f, conds)
			visit(f.Left, left)
			visit(f.Right, right)
		}
	}
	for _, item := range q.From {
		visit(item, expr.Conjuncts(q.Where))
	}
	return list
}
