package search

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/planner/estimate"
	"datapunk/planner/rewrite"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// After a first grouping (eager.go) each group of the second may have one row only. There is no second grouping then. The rows can be
// sorted before they are joined, and a LIMIT looks up the first ones alone:
//
//	SELECT c.name, sum(s.amount) FROM customer c JOIN sale s ON s.customer = c.id GROUP BY c.id ORDER BY 2 DESC LIMIT 10
//	SELECT c.name, s.amount FROM customer c JOIN (SELECT customer, sum(amount) AS amount FROM sale GROUP BY customer) s ON … ORDER BY 2 DESC LIMIT 10

// ungrouped is a query without its grouping if that is so, and else the query. first is the first grouping, beside which FROM has to have tables alone.
func (s *Search) ungrouped(q *logical.Query, first *logical.SubqueryRef) *logical.Query {
	if q.Sets != nil || len(q.GroupBy) == 0 || len(q.On) > 0 || !s.lone(q, first) {
		return q
	}
	ok := true
	alone := func(e expr.Expr) expr.Expr {
		return expr.RewriteDown(e, func(e expr.Expr) expr.Expr {
			switch e := e.(type) {
			case *expr.Grouping, *expr.Subquery:
				ok = false
			case *expr.Call: // a sum of bigints as a bigint (partials.as)
				if e.Func.OID < desc.FirstUser && e.Func.Source == "numeric_int8" {
					if a, sum := e.Args[0].(*expr.Aggregate); sum && a.Func.Name == "sum" && s.ofOne(a) != nil && a.Args[0].Type() == types.Int8 {
						return a.Args[0]
					}
				}
			case *expr.Aggregate:
				value := s.ofOne(e)
				ok = ok && value != nil
				return value
			}
			return nil
		})
	}
	out := *q
	out.Grouped, out.Aggregates, out.GroupBy, out.Dependent, out.Keys, out.Having, out.Targets = false, false, nil, nil, nil, nil, slices.Clone(q.Targets)
	for i, t := range out.Targets {
		out.Targets[i].Expr = alone(t.Expr)
	}
	if having := alone(q.Having); having != nil { // it may be tested on groups that the join drops
		ok, out.Where = ok && rewrite.Harmless(having), expr.Conjoin(slices.Concat(expr.Conjuncts(q.Where), expr.Conjuncts(having)))
	}
	if !ok {
		return q
	}
	return &out
}

// ofOne is an aggregate's value over one row, or nil.
func (s *Search) ofOne(a *expr.Aggregate) expr.Expr {
	if a.Func.OID >= desc.FirstUser || a.Filter != nil || len(a.Args) != 1 || expr.HasSubquery(a) {
		return nil
	}
	switch arg := a.Args[0]; {
	case a.Func.Name == "sum" && arg.Type() == types.Int8:
		return &expr.Call{Typing: a.Typing, Func: (&partials{Search: s}).function("numeric", types.Int8), Args: a.Args, Form: expr.AsCast}
	case a.Func.Name == "sum" && a.T == types.NumericType, slices.Contains([]string{"min", "max", "bool_and", "bool_or", "every"}, a.Func.Name):
		if arg.Type() == a.T && arg.Mod() == a.M && arg.Collation() == a.C {
			return arg
		}
	}
	return nil
}

// lone tells whether the keys of a query's groups determine the row of each item of its FROM.
func (s *Search) lone(q *logical.Query, first *logical.SubqueryRef) bool {
	fixed := map[expr.ColumnID]bool{} // the same in all rows of a group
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
				if a, b := exactColumn(call.Args[0]), exactColumn(call.Args[1]); a != nil && b != nil && (a.T == b.T || integer(a.T) && integer(b.T)) && (fixed[a.ID] || fixed[b.ID]) {
					fixed[a.ID], fixed[b.ID] = true, true
				}
			}
		}
		open = slices.DeleteFunc(open, func(item logical.FromItem) bool {
			cols, found := s.oneRowOf(item, first, fixed)
			for _, c := range cols {
				fixed[c.ID] = true
			}
			return found
		})
	}
	return len(open) == 0
}

// oneRowOf tells whether fixed columns leave one row of a table or of the first grouping, and gives its columns then.
func (s *Search) oneRowOf(item logical.FromItem, first *logical.SubqueryRef, fixed map[expr.ColumnID]bool) ([]logical.Col, bool) {
	if item == logical.FromItem(first) {
		for i, t := range first.Query.Targets {
			if _, key := t.Expr.(*expr.Column); key && !fixed[first.Cols[i].ID] {
				return nil, false
			}
		}
		return first.Cols, true
	}
	t, ok := item.(*logical.TableRef)
	if ok && slices.ContainsFunc(s.uniqueKeys(t), func(key []int16) bool {
		return !slices.ContainsFunc(key, func(n int16) bool {
			c := columnOf(t.Cols, n)
			return c == nil || n <= 0 || !fixed[c.ID] || !t.Relation.Columns[n-1].NotNull
		})
	}) {
		return t.Cols, true
	}
	return nil, false
}

// exactColumn is the column that an expression is, if its equal values cannot be told apart.
func exactColumn(e expr.Expr) *expr.Column {
	if c, ok := e.(*expr.Column); ok && identical(logical.Col{Type: c.T, Mod: c.M, Collation: c.C}) {
		return c
	}
	return nil
}
