package share

import (
	"slices"

	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
)

// equal are the columns that have the value of the first in each row of a query.
type equal struct {
	first   *expr.Column
	columns map[expr.ColumnID]bool
	equals  *function.Operator
}

// equalTo finds them by the conditions that hold in a query.
func equalTo(first *expr.Column, q *logical.Query, functions *function.Registry) *equal {
	e := &equal{first, map[expr.ColumnID]bool{first.ID: true}, functions.FindOperator("=", first.T, first.T)}
	e.widen(q)
	return e
}

// holding are the conditions that each row of a query meets: its own, and those of the inner joins that no outer join is around.
func holding(q *logical.Query) []expr.Expr {
	conds := slices.Clone(expr.Conjuncts(q.Where))
	var visit func(logical.FromItem)
	visit = func(item logical.FromItem) {
		j, ok := item.(*logical.Join)
		if !ok {
			return
		}
		if j.Kind == logical.Inner {
			conds = append(conds, expr.Conjuncts(j.On)...)
		}
		preservedSides(j, func(side logical.FromItem) logical.FromItem { visit(side); return side })
	}
	for _, item := range q.From {
		visit(item)
	}
	return conds
}

// widen adds those that a query makes equal to them.
func (e *equal) widen(q *logical.Query) {
	conds := holding(q)
	for known := 0; known < len(e.columns); {
		known = len(e.columns)
		for _, cond := range conds {
			if c := e.other(cond); c != nil {
				e.columns[c.ID] = true
			}
		}
	}
}

// other gives the column that a condition makes equal to one of them, or nil.
func (e *equal) other(cond expr.Expr) *expr.Column {
	if call, ok := cond.(*expr.Call); ok && e.equals != nil && call.Func == e.equals.Func {
		a, _ := call.Args[0].(*expr.Column)
		b, _ := call.Args[1].(*expr.Column)
		switch {
		case a == nil || b == nil || a.T != e.first.T || b.T != e.first.T || e.columns[a.ID] == e.columns[b.ID]:
		case e.columns[a.ID]:
			return b
		default:
			return a
		}
	}
	return nil
}

// in gives the query of x IN (SELECT c …) and its column c, where x is one of them. It gives nil for any other condition.
func (e *equal) in(cond expr.Expr) (*logical.Query, *expr.Column) {
	sub, ok := cond.(*expr.Subquery)
	if !ok || sub.Kind != expr.Any || len(sub.Tests) != 1 || e.other(sub.Tests[0]) == nil {
		return nil, nil
	}
	q := sub.Query.(*logical.Query)
	if c, plain := q.Targets[0].Expr.(*expr.Column); plain && q.SetOp == nil && q.Sets == nil && len(q.Outer)+len(q.Dependent) == 0 && e.other(sub.Tests[0]).ID == q.Targets[0].ID {
		return q, c
	}
	return nil, nil
}

// narrow gives the subqueries of a condition the range too, where they look only for rows that equal the divided column.
// The planner does that for joins, but not for these.
func (e *equal) narrow(where expr.Expr, within func(*expr.Column) expr.Expr) []expr.Expr {
	conds, other := slices.Clone(expr.Conjuncts(where)), e.other
	with := func(sub *expr.Subquery, c *expr.Column) expr.Expr {
		q, narrowed := *sub.Query.(*logical.Query), *sub
		q.Where, narrowed.Query = expr.Conjoin(append([]expr.Expr{within(c)}, expr.Conjuncts(q.Where)...)), &q
		return &narrowed
	}
	for i, cond := range conds {
		// Of x IN (SELECT c …) only the rows count whose c is x. Under NOT the nulls would count too.
		if _, c := e.in(cond); c != nil {
			conds[i] = with(cond.(*expr.Subquery), c)
			continue
		}
		conds[i] = expr.RewriteDown(cond, func(e expr.Expr) expr.Expr {
			sub, ok := e.(*expr.Subquery)
			if !ok {
				return nil
			}
			for _, inner := range expr.Conjuncts(sub.Query.(*logical.Query).Where) {
				if c := other(inner); c != nil && !slices.Contains(sub.Outer, c.ID) {
					return with(sub, c)
				}
			}
			return e
		})
	}
	return conds
}
