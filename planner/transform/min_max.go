package transform

import (
	"maps"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/planner/clause"
	"datapunk/planner/estimate"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// minMaxByIndex computes min, max, first and last by subqueries that read one end of an index, like PostgreSQL's planagg.c. It
// returns the cheaper of that plan and the plain one, or nil if the query has another form.
//
//	SELECT max(a) FROM t WHERE b = 5
//	SELECT (SELECT a FROM t WHERE b = 5 AND a IS NOT NULL ORDER BY a DESC LIMIT 1)
func (tr *Transformer) minMaxByIndex(q *logical.Query, _ plan.Node) (plan.Node, error) {
	if !q.Grouped || len(q.GroupBy) > 0 || q.Sets != nil || len(q.Outward) > 0 || len(q.Windows) > 0 ||
		len(q.From) != 1 || len(q.CTEs) > 0 || !q.Effects().Pure() {
		return nil, nil
	}
	if !tr.onlyScans(q.From[0]) {
		return nil, nil
	}
	t, direct := q.From[0].(*logical.TableRef)
	var asked, found []expr.Expr // the aggregates, and the subquery for each
	other := false
	asEnd := func(e expr.Expr) expr.Expr {
		a, ok := e.(*expr.Aggregate)
		if !ok {
			return nil
		}
		if key, _ := tr.decidingKey(a); key == nil || direct && !tr.mayHaveIndexOrder(t, key) {
			other = true
			return nil
		}
		at := slices.IndexFunc(asked, func(b expr.Expr) bool { return expr.Equal(a, b) })
		if at < 0 {
			at, asked, found = len(asked), append(asked, a), append(found, tr.firstValueSubquery(q, a))
		}
		return found[at]
	}
	targets, having := slices.Clone(q.Targets), q.Having
	for i := range targets {
		targets[i].Expr = expr.RewriteDown(targets[i].Expr, asEnd)
	}
	if having != nil {
		having = expr.RewriteDown(having, asEnd)
	}
	if other || len(asked) == 0 {
		return nil, nil
	}
	all, err := tr.planner.PlanSelect(q)
	if err != nil {
		return nil, err
	}
	c := logical.Query{Command: logical.Select, Targets: targets, Where: having, Distinct: q.Distinct, On: q.On,
		OrderBy: q.OrderBy, Limit: q.Limit, Offset: q.Offset,
		WithTies: q.WithTies, SetReturning: q.SetReturning, Outer: q.Outer}
	before := maps.Clone(tr.Result.Subplans)
	node, err := tr.planner.PlanSelect(&c)
	if err != nil {
		return nil, err
	}
	total := 0.0
	for sub, p := range tr.Result.Subplans {
		if before[sub] == nil {
			total += p.Root.Estimate().Total
		}
	}
	if total < all.Estimate().Total {
		return node, nil
	}
	tr.Result.Subplans = before
	return all, nil
}

// onlyScans reports whether an item is a table, or a UNION ALL of tables, possibly through simple views.
func (tr *Transformer) onlyScans(item logical.FromItem) bool {
	var query func(q *logical.Query) bool
	query = func(q *logical.Query) bool {
		if op := q.SetOp; op != nil {
			return clause.IsUnionAll(q) && q.Limit == nil && q.Offset == nil && len(q.CTEs) == 0 && query(op.Left) &&
				query(op.Right)
		}
		return tr.subqueries.IsSimpleOrFromless(q) && len(q.From) == 1 && tr.onlyScans(q.From[0])
	}
	switch f := item.(type) {
	case *logical.TableRef:
		return f.Sample == nil
	case *logical.SubqueryRef:
		return !f.Barrier && query(f.Query)
	}
	return false
}

// returnsInputValue reports whether an aggregate has one plain argument of its own result type, and no FILTER.
func returnsInputValue(a *expr.Aggregate) bool {
	return len(a.Args) == 1 && a.Filter == nil && a.Args[0].Type().Root() == a.T.Root() &&
		!expr.HasSubquery(a.Args[0]) && !clause.IsVolatile(a.Args[0])
}

// sortOperator returns "<" for an aggregate like min, ">" for one like max, and "" otherwise. It goes by the
// aggregate's SORTOP, so it also recognizes those of extensions.
func (tr *Transformer) sortOperator(a *expr.Aggregate) string {
	facts := a.Func.Agg
	if facts == nil || facts.SortOp == 0 || !returnsInputValue(a) || tr.Opts.Env == nil ||
		tr.Opts.Env.Functions == nil {
		return ""
	}
	op := tr.Opts.Env.Functions.Operator(facts.SortOp)
	if op == nil || op.Func == nil || op.Func.Bytewise {
		return ""
	}
	if name := estimate.Operator(&expr.Call{Typing: expr.Bool(), Func: op.Func, Operator: op.OID}); name == "<" ||
		name == ">" {
		return name
	}
	return ""
}

// decidingKey returns the order whose first row with a key gives an aggregate its first argument as its result, or nil.
func (tr *Transformer) decidingKey(a *expr.Aggregate) (key expr.Expr, desc bool) {
	if op := tr.sortOperator(a); op != "" {
		return a.Args[0], op == ">"
	}
	return clause.BookendKey(a)
}

// mayHaveIndexOrder reports whether an index might return a table's rows ordered by a value. It rules out only a column
// that no index has.
func (tr *Transformer) mayHaveIndexOrder(t *logical.TableRef, value expr.Expr) bool {
	c, ok := value.(*expr.Column)
	if !ok || len(t.Relation.Children) > 0 {
		return true
	}
	i := slices.IndexFunc(t.Cols, func(own logical.Col) bool { return own.ID == c.ID })
	return i < 0 || t.Cols[i].Number < 0 || slices.ContainsFunc(tr.IndexesOf(t.Relation), func(oid types.OID) bool {
		x := tr.Catalog.Relation(oid)
		return x != nil && slices.ContainsFunc(x.Index.Keys,
			func(k desc.IndexKey) bool { return k.Column == t.Cols[i].Number })
	})
}

// firstValueSubquery returns the subquery that replaces the call min(x) or max(x) in q: SELECT x … WHERE x IS NOT NULL
// ORDER BY x LIMIT 1, in descending order for max. For last(y, x) it selects y.
func (tr *Transformer) firstValueSubquery(q *logical.Query, a *expr.Aggregate) *expr.Subquery {
	arg := a.Args[0]
	key, largest := tr.decidingKey(a)
	there := &expr.IsNull{Typing: expr.Bool(), Arg: key, Not: true}
	sub := &logical.Query{Command: logical.Select, From: q.From, Outer: q.Outer,
		Targets: []logical.Target{{ID: tr.NewColumn(), Name: a.Func.Name, Expr: arg}},
		Where:   expr.Conjoin(append(slices.Clip(expr.Conjuncts(q.Where)), there)),
		OrderBy: []logical.Sort{{Target: 0, Desc: largest, NullsFirst: largest}},
		Limit:   expr.NewConst(types.Int8, int64(1))}
	if key != arg {
		sub.Targets, sub.OrderBy[0].Target = append(sub.Targets, logical.Target{ID: tr.NewColumn(), Expr: key, Junk: true}), 1
	}
	return &expr.Subquery{Typing: a.Typing, Kind: expr.Scalar, Query: sub, Outer: q.Outer}
}
