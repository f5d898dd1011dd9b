package transform

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/planner/clause"
	"datapunk/planner/estimate"
	"datapunk/planner/rewrite"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// After eager aggregation, each group of the final aggregation may have only one row. The final aggregation is then
// eliminated, so that the rows can be sorted before the join and a LIMIT joins only the first ones:
//
//	SELECT c.name, sum(s.amount) FROM customer c JOIN sale s ON s.customer = c.id
//	GROUP BY c.id ORDER BY 2 DESC LIMIT 10
//
//	SELECT c.name, s.amount
//	FROM customer c JOIN (SELECT customer, sum(amount) AS amount FROM sale GROUP BY customer) s ON …
//	ORDER BY 2 DESC LIMIT 10

// eliminateGrouping removes the final aggregation of a query that was rewritten for eager aggregation, if each of its
// groups has exactly one row. Otherwise it returns q. first is the subquery that aggregates before the join; all other
// FROM items must be tables.
func (tr *Transformer) eliminateGrouping(q *logical.Query, first *logical.SubqueryRef) *logical.Query {
	if q.Sets != nil || len(q.GroupBy) == 0 || len(q.On) > 0 || !tr.groupsHaveOneRow(q, first) {
		return q
	}
	ok := true
	alone := func(e expr.Expr) expr.Expr {
		return expr.RewriteDown(e, func(e expr.Expr) expr.Expr {
			switch e := e.(type) {
			case *expr.Grouping, *expr.Subquery:
				ok = false
			case *expr.Call: // the cast of a sum of bigints, made by aggregateSplitter.castTo
				if e.Func.OID < desc.FirstUser && e.Func.Source == "numeric_int8" {
					if a, sum := e.Args[0].(*expr.Aggregate); sum && a.Func.Name == "sum" &&
						tr.singleRowValue(a) != nil && a.Args[0].Type() == types.Int8 {
						return a.Args[0]
					}
				}
			case *expr.Aggregate:
				value := tr.singleRowValue(e)
				ok = ok && value != nil
				return value
			}
			return nil
		})
	}
	out := *q
	out.Grouped, out.Aggregates, out.GroupBy, out.Dependent, out.Keys, out.Having, out.Targets = false, false, nil, nil,
		nil, nil, slices.Clone(q.Targets)
	for i, t := range out.Targets {
		out.Targets[i].Expr = alone(t.Expr)
	}
	if having := alone(q.Having); having != nil { // as a WHERE predicate it may see groups that the join drops
		ok, out.Where = ok && rewrite.CannotFail(having),
			expr.Conjoin(slices.Concat(expr.Conjuncts(q.Where), expr.Conjuncts(having)))
	}
	if !ok {
		return q
	}
	return &out
}

// singleRowValue returns an expression for the result of an aggregate over a group of one row, such as x for max(x). It
// returns nil if it knows none.
func (tr *Transformer) singleRowValue(a *expr.Aggregate) expr.Expr {
	if a.Func.OID >= desc.FirstUser || a.Filter != nil || len(a.Args) != 1 || expr.HasSubquery(a) {
		return nil
	}
	switch arg := a.Args[0]; {
	case a.Func.Name == "sum" && arg.Type() == types.Int8:
		return &expr.Call{Typing: a.Typing, Func: (&aggregateSplitter{Transformer: tr}).builtin("numeric", types.Int8),
			Args: a.Args, Form: expr.AsCast}
	case a.Func.Name == "sum" &&
		a.T == types.NumericType, slices.Contains([]string{"min", "max", "bool_and", "bool_or", "every"}, a.Func.Name):
		if arg.Type() == a.T && arg.Mod() == a.M && arg.Collation() == a.C {
			return arg
		}
	}
	return nil
}

// groupsHaveOneRow reports whether the grouping keys functionally determine the row of each FROM item.
func (tr *Transformer) groupsHaveOneRow(q *logical.Query, first *logical.SubqueryRef) bool {
	fixed := map[expr.ColumnID]bool{} // columns that are constant within a group
	for _, key := range q.GroupBy {
		if c := exactColumn(key); c != nil {
			fixed[c.ID] = true
		}
	}
	open := slices.Clone(q.From)
	for known := -1; known < len(fixed) && len(open) > 0; {
		known = len(fixed)
		for _, cond := range expr.Conjuncts(q.Where) {
			if call, ok := cond.(*expr.Call); ok && call.Func.OID < desc.FirstUser && estimate.Operator(call) == "=" {
				if a, b := exactColumn(call.Args[0]), exactColumn(call.Args[1]); a != nil && b != nil &&
					(a.T == b.T || types.IsInteger(a.T) && types.IsInteger(b.T)) && (fixed[a.ID] || fixed[b.ID]) {
					fixed[a.ID], fixed[b.ID] = true, true
				}
			}
		}
		open = slices.DeleteFunc(open, func(item logical.FromItem) bool {
			cols, found := tr.determinesRow(item, first, fixed)
			for _, c := range cols {
				fixed[c.ID] = true
			}
			return found
		})
	}
	return len(open) == 0
}

// determinesRow reports whether a FROM item contributes at most one row to each group, because the columns in fixed,
// which are constant within a group, include a unique key of it. The item is a table or first, the subquery that
// aggregates before the join. If so, it also returns the item's columns, which are then constant too.
func (tr *Transformer) determinesRow(item logical.FromItem, first *logical.SubqueryRef,
	fixed map[expr.ColumnID]bool) ([]logical.Col, bool) {
	if item == logical.FromItem(first) {
		for i, t := range first.Query.Targets {
			if _, key := t.Expr.(*expr.Column); key && !fixed[first.Cols[i].ID] {
				return nil, false
			}
		}
		return first.Cols, true
	}
	t, ok := item.(*logical.TableRef)
	if ok && slices.ContainsFunc(tr.UniqueKeys(t), func(key []int16) bool {
		return !slices.ContainsFunc(key, func(n int16) bool {
			c := clause.ColumnByNumber(t.Cols, n)
			return c == nil || n <= 0 || !fixed[c.ID] || !t.Relation.Columns[n-1].NotNull
		})
	}) {
		return t.Cols, true
	}
	return nil, false
}

// exactColumn returns e if it is a column whose equal values are indistinguishable, and else nil.
func exactColumn(e expr.Expr) *expr.Column {
	if c, ok := e.(*expr.Column); ok && equalImpliesIdentical(logical.Col{Type: c.T, Mod: c.M, Collation: c.C}) {
		return c
	}
	return nil
}
