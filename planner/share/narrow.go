package share

import (
	"slices"

	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
)

// narrow gives the subqueries of a condition the range too, where they look only for rows that equal the divided column.
// The planner does that for joins, but not for these.
func narrow(where expr.Expr, divided *expr.Column, within func(*expr.Column) expr.Expr, equals *function.Operator) expr.Expr {
	inRange := map[expr.ColumnID]bool{divided.ID: true}
	// other gives the column that a condition makes equal to one in the range.
	other := func(cond expr.Expr) *expr.Column {
		if call, ok := cond.(*expr.Call); ok && equals != nil && call.Func == equals.Func {
			a, _ := call.Args[0].(*expr.Column)
			b, _ := call.Args[1].(*expr.Column)
			switch {
			case a == nil || b == nil || a.T != divided.T || b.T != divided.T || inRange[a.ID] == inRange[b.ID]:
			case inRange[a.ID]:
				return b
			default:
				return a
			}
		}
		return nil
	}
	conds := slices.Clone(expr.Conjuncts(where))
	for known := 0; known < len(inRange); {
		known = len(inRange)
		for _, cond := range conds {
			if c := other(cond); c != nil {
				inRange[c.ID] = true
			}
		}
	}
	with := func(sub *expr.Subquery, c *expr.Column) expr.Expr {
		q, narrowed := *sub.Query.(*logical.Query), *sub
		q.Where, narrowed.Query = expr.Conjoin(append([]expr.Expr{within(c)}, expr.Conjuncts(q.Where)...)), &q
		return &narrowed
	}
	for i, cond := range conds {
		// Of x IN (SELECT c …) only the rows count whose c is x. Under NOT the nulls would count too.
		if sub, ok := cond.(*expr.Subquery); ok && sub.Kind == expr.Any && len(sub.Tests) == 1 && other(sub.Tests[0]) != nil {
			q := sub.Query.(*logical.Query)
			if c, plain := q.Targets[0].Expr.(*expr.Column); plain && q.SetOp == nil && q.Sets == nil && len(q.Outer)+len(q.Dependent) == 0 && other(sub.Tests[0]).ID == q.Targets[0].ID {
				conds[i] = with(sub, c)
				continue
			}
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
	return expr.Conjoin(conds)
}
