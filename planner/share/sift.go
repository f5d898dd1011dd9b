package share

import (
	"cmp"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/planner/rewrite"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// A query that cannot be split may still spend its time on finding few rows of a large table. The nodes can share that search. The table
// is sifted: a WITH query takes its place, and gives only the rows that can matter.
//
//	SELECT … FROM a WHERE a.x = 1 AND a.v < (SELECT avg(b.v) FROM b WHERE b.k = a.k AND b.y = 2)
//
//	WITH b AS MATERIALIZED (SELECT k, v FROM b WHERE y = 2 AND k IN (SELECT k FROM a WHERE x = 1))
//	SELECT … FROM a WHERE a.x = 1 AND a.v < (SELECT avg(b.v) FROM b WHERE b.k = a.k)

// Siftable lists the tables of a query that may be sifted, the largest first: its own, and those of the subqueries in its conditions
// that depend on the row. A subquery is left out if the cut, which may be nil, divides it already. A table is left out if a subquery
// depends on it, since the planner narrows that subquery by the table's conditions.
func Siftable(q *logical.Query, cut *Cut, f *Facts) (own, inner []*logical.TableRef) {
	for _, cond := range expr.Conjuncts(q.Where) {
		sub := tested(cond)
		if sub != nil && open(q) && (cut == nil || !slices.ContainsFunc(sub.Outer, func(id expr.ColumnID) bool { return cut.same.columns[id] })) {
			inner = append(inner, preserved(sub.Query.(*logical.Query))...)
		}
	}
	asked := map[expr.ColumnID]bool{}
	rewrite.Expressions(q, func(e expr.Expr) {
		expr.Walk(e, func(e expr.Expr) bool {
			if sub, ok := e.(*expr.Subquery); ok {
				for _, id := range sub.Outer {
					asked[id] = true
				}
			}
			return true
		})
	}, func(*logical.Query) {})
	own = slices.DeleteFunc(preserved(q), func(t *logical.TableRef) bool {
		return slices.ContainsFunc(t.Cols, func(c logical.Col) bool { return asked[c.ID] })
	})
	for _, list := range [][]*logical.TableRef{own, inner} {
		slices.SortStableFunc(list, func(a, b *logical.TableRef) int { return cmp.Compare(f.rows(b), f.rows(a)) })
	}
	return own, inner
}

// Sift gives a query anew with a WITH query in the place of one of the tables that are Siftable, or nil if no row would be left out.
// The caller adds the WITH query to the statement.
func Sift(q *logical.Query, table *logical.TableRef, f *Facts, newID func() expr.ColumnID) (*logical.Query, *logical.CTE) {
	s := &sifting{Facts: f, table: table, newID: newID}
	if slices.Contains(preserved(q), table) {
		return s.sift(q)
	}
	conds := slices.Clone(expr.Conjuncts(q.Where))
	for i, cond := range conds {
		sub := tested(cond)
		if sub == nil || !slices.Contains(preserved(sub.Query.(*logical.Query)), table) {
			continue
		}
		in, cte := s.sift(sub.Query.(*logical.Query), q)
		if in == nil {
			break
		}
		out, sifted := *q, *sub
		sifted.Query = in
		conds[i] = expr.RewriteDown(cond, func(e expr.Expr) expr.Expr {
			if e == sub {
				return &sifted
			}
			return nil
		})
		out.Where = expr.Conjoin(conds)
		return &out, cte
	}
	return nil, nil
}

// tested gives the subquery of a condition, if it depends on the row and nothing can fail where it finds no rows. After sifting it finds
// none for a row that another condition refuses, and the planner may test that one later.
func tested(cond expr.Expr) *expr.Subquery {
	switch e := cond.(type) {
	case *expr.Not:
		return tested(e.Arg)
	case *expr.Call:
		if e.Func.Strict && e.Func.OID < desc.FirstUser && len(e.Args) == 2 {
			for _, arg := range e.Args {
				if sub, ok := arg.(*expr.Subquery); ok && sub.Kind == expr.Scalar && len(sub.Outer) > 0 && nullOfNone(sub.Query.(*logical.Query)) {
					return sub
				}
			}
		}
	case *expr.Subquery:
		if e.Kind == expr.Exists && len(e.Outer) > 0 && !e.Query.(*logical.Query).Grouped {
			return e
		}
	}
	return nil
}

// nullOfNone tells a query that gives null if it has no rows to work on, and computes nothing on the way to that.
func nullOfNone(q *logical.Query) bool {
	var null func(expr.Expr) bool
	null = func(e expr.Expr) bool {
		switch e := e.(type) {
		case *expr.Aggregate:
			return e.Func.OID < desc.FirstUser && slices.Contains([]string{"min", "max", "sum", "avg"}, e.Func.Name)
		case *expr.Call:
			return e.Func.Strict && slices.ContainsFunc(e.Args, null) && !slices.ContainsFunc(e.Args, func(a expr.Expr) bool { return !null(a) && !literal(a) })
		}
		return false
	}
	return !q.Grouped || q.Having == nil && len(q.Targets) == 1 && null(q.Targets[0].Expr)
}

// literal tells what is computed from constants and parameters alone.
func literal(e expr.Expr) bool {
	only := true
	expr.Walk(e, func(e expr.Expr) bool {
		switch e.(type) {
		case *expr.Const, *expr.Param, *expr.Call, *expr.Cast:
		default:
			only = false
		}
		return only
	})
	return only
}

// open tells a query whose conditions may be tested in any order, and elsewhere.
func open(q *logical.Query) bool {
	return q.Command == logical.Select && !q.Barred && !q.Volatile && len(q.Locks) == 0
}

// preserved are the tables in a query's FROM that no outer join fills up with nulls, and that other nodes may read.
func preserved(q *logical.Query) (tables []*logical.TableRef) {
	if open(q) {
		replaced(q.From, func(t *logical.TableRef) logical.FromItem {
			if itemTravels(t) {
				tables = append(tables, t)
			}
			return t
		})
	}
	return tables
}

// replaced gives items anew, with others for the tables that no outer join fills up with nulls.
func replaced(items []logical.FromItem, with func(*logical.TableRef) logical.FromItem) []logical.FromItem {
	var visit func(logical.FromItem) logical.FromItem
	visit = func(item logical.FromItem) logical.FromItem {
		switch f := item.(type) {
		case *logical.TableRef:
			return with(f)
		case *logical.Join:
			return preservedSides(f, visit)
		}
		return item
	}
	items = slices.Clone(items)
	for i := range items {
		items[i] = visit(items[i])
	}
	return items
}

// sifting takes one table out of a query.
type sifting struct {
	*Facts
	table *logical.TableRef
	newID func() expr.ColumnID
}

// sift does so. around is the query in one of whose conditions it stands, if any.
func (s *sifting) sift(q *logical.Query, around ...*logical.Query) (*logical.Query, *logical.CTE) {
	own, others := conditionsOn(s.table, q)
	if own = append(own, s.sieves(append([]*logical.Query{q}, around...))...); len(own) == 0 {
		return nil, nil
	}
	out := *q
	out.Where = expr.Conjoin(others)
	needed := map[expr.ColumnID]bool{}
	var collect func(*logical.Query)
	collect = func(q *logical.Query) {
		rewrite.Expressions(q, func(e expr.Expr) { expr.Columns(e, needed) }, collect)
	}
	collect(&out)
	rows := &logical.Query{From: []logical.FromItem{s.table}, Where: expr.Conjoin(own)}
	cte := &logical.CTE{Name: s.table.Relation.Name, Query: rows, Materialized: 1, References: 1}
	ref := &logical.CTERef{CTE: cte, Alias: s.table.Alias}
	for _, c := range s.table.Cols {
		if !needed[c.ID] {
			continue
		}
		if c.Number <= 0 {
			return nil, nil
		}
		target := logical.Target{ID: s.newID(), Name: c.Name, Expr: columnOf(c)}
		c.Number = 0
		rows.Targets, ref.Cols = append(rows.Targets, target), append(ref.Cols, c)
		c.ID = target.ID
		cte.Cols = append(cte.Cols, c)
	}
	out.From = replaced(q.From, func(t *logical.TableRef) logical.FromItem {
		if t == s.table {
			return ref
		}
		return t
	})
	return &out, cte
}

// sieves are conditions that the table's rows meet if they have a partner: a column of theirs is among the values of a smaller table,
// as far as that one's rows meet its own conditions.
func (s *sifting) sieves(queries []*logical.Query) (conds []expr.Expr) {
	for _, c := range s.table.Cols {
		if c.Number <= 0 || !hasOrder(c.Type, s.Env.Functions) {
			continue
		}
		column := columnOf(c)
		same := equalTo(column, queries[0], s.Env.Functions)
		for _, q := range queries {
			same.widen(q)
			for _, other := range preserved(q) {
				i := slices.IndexFunc(other.Cols, func(c logical.Col) bool { return same.columns[c.ID] })
				if i < 0 || s.rows(other) >= s.rows(s.table) {
					continue
				}
				if own, _ := conditionsOn(other, q); len(own) > 0 {
					conds = append(conds, s.among(column, same, other, other.Cols[i], own))
				}
			}
			for _, cond := range expr.Conjuncts(q.Where) {
				if other, key, own := listed(cond, same); other != nil && s.rows(other) < s.rows(s.table) {
					conds = append(conds, s.among(column, same, other, key, own))
				}
			}
		}
	}
	return conds
}

// listed takes x IN (SELECT key FROM table WHERE conds) apart, where x is one of some equal columns. The table is nil for any other
// condition, and where the subquery could fail.
func listed(cond expr.Expr, same *equal) (table *logical.TableRef, key logical.Col, conds []expr.Expr) {
	q, column := same.in(cond)
	if q == nil || len(q.From) != 1 || q.Grouped || !travels(q) || len(preserved(q)) != 1 {
		return nil, key, nil
	}
	table = preserved(q)[0]
	conds, others := conditionsOn(table, q)
	i := slices.IndexFunc(table.Cols, func(c logical.Col) bool { return c.ID == column.ID })
	if i < 0 || len(conds) == 0 || len(others) > 0 {
		return nil, key, nil
	}
	return table, table.Cols[i], conds
}

// among is column IN (SELECT key FROM table WHERE conds).
func (s *sifting) among(column *expr.Column, same *equal, table *logical.TableRef, key logical.Col, conds []expr.Expr) expr.Expr {
	keys := &logical.Query{Targets: []logical.Target{{ID: s.newID(), Name: key.Name, Expr: columnOf(key)}}, From: []logical.FromItem{table}, Where: expr.Conjoin(conds)}
	key.ID = keys.Targets[0].ID
	test := &expr.Call{Typing: expr.Bool(), Func: same.equals.Func, Operator: same.equals.OID, Form: expr.AsOperator, Args: []expr.Expr{column, columnOf(key)}}
	return &expr.Subquery{Typing: expr.Bool(), Kind: expr.Any, Query: keys, Tests: []expr.Expr{test}, Left: []expr.Expr{column}, Op: "="}
}

// conditionsOn parts a query's conditions: those that any node can test on all rows of one table alone, and the others. One that can
// fail is among the others, since a LIMIT or a join may keep the query from the row for which it would.
func conditionsOn(table *logical.TableRef, q *logical.Query) (own, others []expr.Expr) {
	columns := map[expr.ColumnID]bool{}
	offered(table, columns)
	for _, cond := range expr.Conjuncts(q.Where) {
		if quiet(cond) && exprTravels(cond) && !expr.Mentions(cond, func(id expr.ColumnID) bool { return !columns[id] }) {
			own = append(own, cond)
		} else {
			others = append(others, cond)
		}
	}
	return own, others
}

// quiet tells a condition that fails for no row. Its literal parts do not count: they are the same for all rows.
func quiet(cond expr.Expr) bool {
	return eval.Quiet(expr.RewriteDown(cond, func(e expr.Expr) expr.Expr {
		if !isConst(e) && literal(e) {
			return &expr.Param{Typing: expr.Of(e.Type())}
		}
		return nil
	}))
}
