package share

import (
	"slices"

	"datapunk/planner/rewrite"
	"datapunk/planner/search"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// The planner tests conditions on the keys of groups before it groups. A share has to do that too: it would do more than one node,
// and might fail for a row that one node never sees.
//
//	SELECT … FROM (SELECT n, sum(v / n) FROM t GROUP BY n) s WHERE n <> 0

// Nested is a query in the FROM of another, or a WITH query that is planned there.
type Nested struct {
	Query   *logical.Query
	Guarded *logical.Query // with the other's conditions on it and those that follow from them, as far as it can take them
}

// Within lists those of a query. What follows holds below an outer join too: it follows from comparisons, which no null meets.
func Within(q *logical.Query) (list []Nested) {
	add := func(in *logical.Query, cols []logical.Col, conds []expr.Expr) {
		foreign := func(id expr.ColumnID) bool {
			return !slices.ContainsFunc(cols, func(c logical.Col) bool { return c.ID == id })
		}
		conds = slices.DeleteFunc(slices.Concat(conds, search.Implied(slices.Concat(conds, holding(q)))), func(e expr.Expr) bool { return q.Barred || expr.HasSubquery(e) || expr.Mentions(e, foreign) })
		guarded, _ := rewrite.Push(in, cols, conds)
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
			if f.CTE.Inlined() {
				add(f.CTE.Query, f.Cols, conds)
			}
		case *logical.Join:
			left, right := rewrite.Sides(f, conds)
			visit(f.Left, left)
			visit(f.Right, right)
		}
	}
	for _, item := range q.From {
		visit(item, expr.Conjuncts(q.Where))
	}
	return list
}
