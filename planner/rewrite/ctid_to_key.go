package rewrite

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/planner/clause"
	"datapunk/planner/estimate"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// ctidToKey rewrites a self-join on ctid into one on the primary key. In a table that is stored by its primary key, a
// ctid does not locate the row.
//
//	DELETE FROM t WHERE ctid IN (SELECT ctid FROM t WHERE old LIMIT 1000)
//	DELETE FROM t WHERE id IN (SELECT id FROM t WHERE old LIMIT 1000)
func ctidToKey(p Planner, q *logical.Query) *logical.Query {
	conds := expr.Conjuncts(q.Where)
	changed := false
	for i, c := range conds {
		sub, outer := matchCTIDSubquery(c)
		if sub == nil {
			continue
		}
		for _, item := range q.From {
			if t, ok := item.(*logical.TableRef); ok && clause.TIDColumn(t) == outer.ID && outer.ID != 0 {
				if by := primaryKeyIn(p, sub, t); by != nil {
					if !changed {
						conds = slices.Clone(conds)
					}
					conds[i], changed = by, true
				}
			}
		}
	}
	if !changed {
		return q
	}
	out := *q
	out.Where = expr.Conjoin(conds)
	return &out
}

// matchCTIDSubquery matches column IN (SELECT …), column = (SELECT …) and column = ANY (ARRAY(SELECT …)) for a column
// of type tid.
func matchCTIDSubquery(c expr.Expr) (*expr.Subquery, *expr.Column) {
	switch n := c.(type) {
	case *expr.Subquery:
		if n.Kind != expr.Any || n.Op != "=" {
			break
		}
		if test, ok := n.Tests[0].(*expr.Call); ok && len(test.Args) == 2 {
			if col, ok := test.Args[0].(*expr.Column); ok && col.T == types.Tid {
				return n, col
			}
		}
	case *expr.Call:
		if len(n.Args) == 2 && estimate.Operator(n) == "=" {
			col, _ := n.Args[0].(*expr.Column)
			if sub, ok := n.Args[1].(*expr.Subquery); ok && sub.Kind == expr.Scalar && col != nil &&
				col.T == types.Tid {
				return sub, col
			}
		}
	case *expr.AnyAll:
		sub, ok := n.Array.(*expr.Subquery)
		if ok && sub.Kind == expr.ArrayOf && !n.All && estimate.Operator(n.Call) == "=" {
			if col, ok := n.Call.Args[0].(*expr.Column); ok && col.T == types.Tid {
				return sub, col
			}
		}
	}
	return nil, nil
}

// primaryKeyIn turns the predicate "t.ctid IN (SELECT ctid …)", whose subquery is sub, into the equivalent one on t's
// primary key. It returns nil unless t has a primary key and the subquery returns ctids of the same table.
func primaryKeyIn(p Planner, sub *expr.Subquery, t *logical.TableRef) expr.Expr {
	q := sub.Query.(*logical.Query)
	at := slices.IndexFunc(q.Targets, func(t logical.Target) bool { return !t.Junk })
	if q.Command != logical.Select || q.SetOp != nil || q.Grouped || q.Distinct || len(q.On)+len(q.Windows) > 0 ||
		len(t.Relation.Children) > 0 || at < 0 ||
		slices.ContainsFunc(q.OrderBy, func(o logical.Sort) bool { return o.Target == at }) {
		return nil
	}
	pos, ok := q.Targets[at].Expr.(*expr.Column)
	if !ok || q.Limit != nil && UnorderedCTID(q) != nil {
		return nil
	}
	var of *logical.TableRef
	for _, item := range q.From {
		if r, ok := item.(*logical.TableRef); ok && r.Relation.OID == t.Relation.OID && clause.TIDColumn(r) == pos.ID {
			of = r
		}
	}
	i := slices.IndexFunc(t.Relation.Uniques, func(u desc.Unique) bool { return u.Primary && !u.Deferrable })
	if of == nil || i < 0 {
		return nil
	}
	inner := *q
	inner.Targets = slices.Clone(q.Targets)
	by := &expr.Subquery{Typing: expr.Bool(), Kind: expr.Any, Op: "=", Outer: sub.Outer, Query: &inner}
	var tests []expr.Expr
	for k, number := range t.Relation.Uniques[i].Columns {
		left, right := clause.ColumnByNumber(t.Cols, number), clause.ColumnByNumber(of.Cols, number)
		if left == nil || right == nil {
			return nil
		}
		operator := p.Operator(system.EqualOperator(left.T, left.T))
		if operator == nil || operator.Func == nil {
			return nil
		}
		target := logical.Target{ID: p.NewColumn(), Name: right.Name, Expr: right}
		if k == 0 {
			inner.Targets[at] = target
		} else {
			inner.Targets = append(inner.Targets, target)
		}
		var seen expr.Expr = &expr.Column{Typing: right.Typing, ID: target.ID, Name: right.Name}
		if sub.Kind == expr.Scalar {
			seen = &expr.Subquery{Typing: right.Typing, Kind: expr.Scalar, Outer: sub.Outer, Query: &inner}
		}
		tests = append(tests, &expr.Call{Typing: expr.Typing{T: types.BoolType, M: -1, C: left.C}, Func: operator.Func,
			Operator: operator.OID, Args: []expr.Expr{left, seen}, Form: expr.AsOperator})
	}
	if sub.Kind == expr.Scalar {
		if len(tests) > 1 { // the subquery would run once for each key column
			return nil
		}
		return tests[0]
	}
	by.Tests = []expr.Expr{expr.Conjoin(tests)}
	return by
}
