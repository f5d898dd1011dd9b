package joinorder

import (
	"slices"

	"datapunk/internal/maputil"
	"datapunk/internal/optimization"
	"datapunk/internal/sliceutil"
	"datapunk/internal/threshold"
	"datapunk/planner/clause"
	"datapunk/planner/hint"
	"datapunk/planner/plan"
	"datapunk/planner/subquery"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// A subquery that finds the nearest earlier or later row for each outer row can be decorrelated into an as-of join:
//
//	SELECT * FROM trade t,
//	  LATERAL (SELECT * FROM quote q WHERE q.stock = t.stock AND q.at <= t.at ORDER BY q.at DESC LIMIT 1) q
//
// With both sides sorted by stock and time, one merge pass finds all matches (plan.AsOf).

// asOfInput prepares a correlated subquery of the form ORDER BY time LIMIT 1 as the right side of an as-of join: it
// decorrelates the subquery, and plans the sorted list of all rows that could match. It returns nil if the subquery has
// another form. The result is cached.
func (en *Enumerator) asOfInput(q *logical.Query) (*subquery.AsOf, error) {
	if en.Disabled(optimization.AsOfJoin) || !q.Effects().Pure() {
		return nil, nil
	}
	if l, known := en.asOfs[q]; known {
		return l, nil
	}
	var err error
	l := en.subqueries.DecorrelateAsOf(q)
	if l != nil {
		l.Rows, err = en.planner.PlanQuery(l.Query)
	}
	maputil.Put(&en.asOfs, q, l)
	return l, err
}

// asOfJoin joins a node with a decorrelated subquery. It returns nil if the node lacks a column that the subquery
// references.
func (en *Enumerator) asOfJoin(kind logical.JoinKind, left plan.Node, l *subquery.AsOf, on []expr.Expr,
	rows float64) *plan.AsOf {
	n := &plan.AsOf{Kind: kind, Right: l.Rows, RightKeys: l.Keys, Compares: l.Compares, After: l.After,
		Strict: l.Strict}
	var order []plan.SortKey
	for _, e := range l.Outer {
		if e = en.subqueries.Substitute(e); !clause.ComputableFrom(left, e) || expr.HasSubquery(e) ||
			clause.IsVolatile(e) {
			return nil
		}
		n.LeftKeys, order = append(n.LeftKeys, e), append(order, plan.SortKey{Expr: e})
	}
	n.On = sliceutil.Map(l.Bounds, func(e expr.Expr) expr.Expr { return en.subqueries.Substitute(e) })
	n.On, n.Left = append(n.On, on...), en.paths.InOrder(left, order)
	n.Out = slices.Concat(n.Left.Output(), n.Right.Output())
	for _, e := range slices.Concat(n.On, l.Targets) {
		if e = en.subqueries.Substitute(e); !clause.ComputableFrom(n, e) || expr.HasSubquery(e) {
			return nil
		}
	}
	a, b := n.Left.Estimate(), n.Right.Estimate()
	n.Est = plan.Estimate{Rows: rows, Startup: a.Startup + b.Startup, Total: a.Total + b.Total +
		en.Cost.MergeJoin(a.Rows, b.Rows, rows, a.Rows, len(n.On))}
	return n
}

// considerAsOf reports whether an as-of join is allowed and worth costing in place of a correlated subquery, whose runs
// for all outer rows would cost runs. It is not allowed in a statement that locks or modifies rows, because it does not
// pass on the row marks (storage keys) that identify them.
func (en *Enumerator) considerAsOf(wanted joinConstraints, runs float64) bool {
	return (runs > threshold.MinAsOfJoinCost || wanted.forced) && wanted.methods&hint.MergeJoin != 0 && !wanted.breaksLeading &&
		len(en.Locks) == 0 && !en.Modifies
}

// lateralAsOfJoin joins a node with a LATERAL subquery by an as-of join, or returns nil.
func (en *Enumerator) lateralAsOfJoin(kind logical.JoinKind, left, right plan.Node, on []expr.Expr, in *InnerSide,
	rows float64) (plan.Node, error) {
	f, ok := in.Id.(*logical.SubqueryRef)
	if !ok || kind != logical.Inner && kind != logical.Left || slices.ContainsFunc(slices.Concat(in.Conds, on),
		func(e expr.Expr) bool { return clause.IsVolatile(e) || expr.HasSubquery(e) }) {
		return nil, nil
	}
	l, err := en.asOfInput(f.Query)
	if l == nil || err != nil {
		return nil, err
	}
	values := map[expr.ColumnID]expr.Expr{expr.ColumnID(f.Mark): expr.NewConst(types.BoolType, true)}
	for i, c := range f.Cols {
		values[c.ID] = en.subqueries.Substitute(l.Targets[i])
	}
	var conds []expr.Expr
	for _, c := range slices.Concat(in.Conds, on) {
		conds = append(conds, expr.RewriteDown(en.subqueries.Substitute(c), func(e expr.Expr) expr.Expr {
			if c, ok := e.(*expr.Column); ok {
				return values[c.ID]
			}
			return nil
		}))
	}
	n := en.asOfJoin(kind, left, l, conds, rows)
	if n == nil {
		return nil, nil
	}
	p := &plan.Project{Unary: plan.Unary{Input: n}}
	p.Out, p.Est = slices.Concat(left.Output(), right.Output()), n.Est
	p.Exprs = sliceutil.Map(left.Output(), func(c plan.Column) expr.Expr { return &expr.Column{Typing: c.Typing, ID: c.ID, Name: c.Name} })
	for _, c := range right.Output() {
		e := values[c.ID]
		if kind == logical.Left {
			e = l.NullIfUnmatched(e)
		}
		p.Exprs = append(p.Exprs, e)
	}
	if en.Opts.Hints != nil {
		en.named[p] = sortedUnion(en.namesOf(left), en.namesOf(right))
	}
	return p, nil
}

// ScalarAsOfJoins replaces scalar subqueries in a select list, or in its aggregates, by as-of joins with the plan of
// FROM, where that is cheaper. It returns the rewritten query and the new plan.
func (en *Enumerator) ScalarAsOfJoins(q *logical.Query, node plan.Node) (*logical.Query, plan.Node, error) {
	if !slices.ContainsFunc(q.Targets, func(t logical.Target) bool { return expr.HasSubquery(t.Expr) }) ||
		len(q.Locks) > 0 || q.Limit != nil && !q.Grouped || readsOrderedSubquery(q) {
		return q, node, nil
	}
	var failed error
	answers := map[*expr.Subquery]expr.Expr{}
	answer := func(e expr.Expr) expr.Expr {
		sub, ok := e.(*expr.Subquery)
		if !ok || sub.Kind != expr.Scalar || failed != nil {
			return nil
		}
		if _, known := answers[sub]; !known {
			answers[sub], node, failed = en.scalarAsOfJoin(sub, node)
		}
		return answers[sub]
	}
	c := *q
	c.Targets = slices.Clone(q.Targets)
	for i, t := range c.Targets {
		c.Targets[i].Expr = expr.RewriteDown(t.Expr, func(e expr.Expr) expr.Expr {
			if a, ok := e.(*expr.Aggregate); ok && len(a.Direct) == 0 {
				return expr.RewriteDown(e, answer)
			}
			if q.Grouped {
				return nil
			}
			return answer(e)
		})
	}
	return &c, node, failed
}

// readsOrderedSubquery reports whether FROM has a subquery with ORDER BY, whose order users expect to be preserved.
func readsOrderedSubquery(q *logical.Query) bool {
	return slices.ContainsFunc(q.From, func(item logical.FromItem) bool {
		switch f := item.(type) {
		case *logical.SubqueryRef:
			return len(f.Query.OrderBy) > 0 || readsOrderedSubquery(f.Query)
		case *logical.CTERef:
			return f.CTE.Query == nil || len(f.CTE.Query.OrderBy) > 0
		}
		return false
	})
}

// scalarAsOfJoin replaces one scalar subquery by an as-of join with node. It returns the expression that takes the
// subquery's place, and the join. If it is better to run the subquery for each row, it returns nil and node.
func (en *Enumerator) scalarAsOfJoin(sub *expr.Subquery, node plan.Node) (expr.Expr, plan.Node, error) {
	q, rows := sub.Query.(*logical.Query), node.Estimate().Rows
	if q.Limit == nil || rows <= 1 {
		return nil, node, nil
	}
	l, err := en.asOfInput(q)
	if l == nil || err != nil {
		return nil, node, err
	}
	if slices.ContainsFunc(slices.Concat(l.Outer, l.Bounds),
		func(e expr.Expr) bool { return !eval.Quiet(en.subqueries.Substitute(e)) }) {
		// The join would evaluate these expressions for every outer row, and they can fail. In the original query a
		// CASE may keep the subquery from running for such rows.
		return nil, node, nil
	}
	each, err := en.planner.PlanQuery(q)
	if err != nil {
		return nil, node, err
	}
	_, runs, _ := en.estimator.Memoize(each, rows, each.Estimate().Total, false)
	if !en.considerAsOf(joinConstraints{methods: en.enabledMethods()}, runs) {
		return nil, node, nil
	}
	n := en.asOfJoin(logical.Left, node, l, nil, rows)
	if n == nil || n.Est.Total >= node.Estimate().Total+runs {
		return nil, node, nil
	}
	return l.NullIfUnmatched(l.Targets[0]), n, nil
}
