package fragment

import (
	"cmp"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// A query that cannot be split may still spend its time on finding a few rows of a large table. That search can be
// distributed as a filter with semi-join reduction: a CTE replaces the table, and returns only the rows that can
// matter.
//
//	SELECT … FROM a WHERE a.x = 1 AND a.v < (SELECT avg(b.v) FROM b WHERE b.k = a.k AND b.y = 2)
//
//	WITH b AS MATERIALIZED (SELECT k, v FROM b WHERE y = 2 AND k IN (SELECT k FROM a WHERE x = 1))
//	SELECT … FROM a WHERE a.x = 1 AND a.v < (SELECT avg(b.v) FROM b WHERE b.k = a.k)

// Reducible returns the tables whose filtering could be distributed by Reduce, largest first. own are those in the
// query's FROM clause, except any that a correlated subquery references, since the planner uses that table's predicates
// to restrict the subquery. inner are those in the correlated subqueries of its WHERE clause, except subqueries that
// cut, which may be nil, already restricts to one range.
func Reducible(q *logical.Query, cut *Cut, f *Statistics) (own, inner []*logical.TableRef) {
	for _, cond := range expr.Conjuncts(q.Where) {
		sub := correlatedSubquery(cond)
		if sub != nil && reorderable(q) && (cut == nil ||
			!slices.ContainsFunc(sub.Outer, func(id expr.ColumnID) bool { return cut.same.columns[id] })) {
			inner = append(inner, preservedTables(sub.Query.(*logical.Query))...)
		}
	}
	asked := map[expr.ColumnID]bool{}
	logical.Expressions(q, func(e expr.Expr) {
		expr.Walk(e, func(e expr.Expr) bool {
			if sub, ok := e.(*expr.Subquery); ok {
				for _, id := range sub.Outer {
					asked[id] = true
				}
			}
			return true
		})
	}, func(*logical.Query) {})
	own = slices.DeleteFunc(preservedTables(q), func(t *logical.TableRef) bool {
		return slices.ContainsFunc(t.Cols, func(c logical.Col) bool { return asked[c.ID] })
	})
	for _, list := range [][]*logical.TableRef{own, inner} {
		slices.SortStableFunc(list, func(a, b *logical.TableRef) int { return cmp.Compare(f.rows(b), f.rows(a)) })
	}
	return own, inner
}

// Reduce returns a copy of a query in which table, a result of Reducible, is replaced by a new materialized CTE. The
// CTE returns only the rows that pass the table's own predicates and can find join partners, and its query can be
// distributed. Other references to the same table read the CTE too, if it has all rows that they need. The caller must
// add the CTE to the statement. Reduce returns nil if no rows would be filtered out.
func Reduce(q *logical.Query, table *logical.TableRef, f *Statistics,
	newID func() expr.ColumnID) (*logical.Query, *logical.CTE) {
	s := &reducer{Statistics: f, newID: newID, needed: map[expr.ColumnID]bool{},
		cte: &logical.CTE{Name: table.Relation.Name, Materialized: 1}}
	if q = s.replace(q, table); q == nil {
		return nil, nil
	}
	own, inner := Reducible(q, nil, f)
	for _, other := range append(own, inner...) {
		if other.Relation == table.Relation && other.Only == table.Only && len(other.Cols) == len(table.Cols) {
			q = cmp.Or(s.replace(q, other), q)
		}
	}
	if !s.finish() {
		return nil, nil
	}
	return q, s.cte
}

// correlatedSubquery returns the correlated subquery in a predicate, provided that the predicate cannot raise an error
// when the subquery finds no rows. Otherwise it returns nil. Reducing the subquery's table removes the matches of outer
// rows that fail another predicate, but the planner may still run the subquery for those rows first.
func correlatedSubquery(cond expr.Expr) *expr.Subquery {
	switch e := cond.(type) {
	case *expr.Not:
		return correlatedSubquery(e.Arg)
	case *expr.Call:
		if e.Func.Strict && e.Func.OID < desc.FirstUser && len(e.Args) == 2 {
			for _, arg := range e.Args {
				if sub, ok := arg.(*expr.Subquery); ok && sub.Kind == expr.Scalar && len(sub.Outer) > 0 &&
					nullIfEmpty(sub.Query.(*logical.Query)) {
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

// nullIfEmpty reports whether a scalar subquery returns null for an empty input, without evaluating anything that could
// fail.
func nullIfEmpty(q *logical.Query) bool {
	var null func(expr.Expr) bool
	null = func(e expr.Expr) bool {
		switch e := e.(type) {
		case *expr.Aggregate:
			return e.Func.OID < desc.FirstUser && slices.Contains([]string{"min", "max", "sum", "avg"}, e.Func.Name)
		case *expr.Call:
			return e.Func.Strict && slices.ContainsFunc(e.Args, null) &&
				!slices.ContainsFunc(e.Args, func(a expr.Expr) bool { return !null(a) && !literal(a) })
		}
		return false
	}
	return !q.Grouped || q.Having == nil && len(q.Targets) == 1 && null(q.Targets[0].Expr)
}

// literal reports whether an expression is computed only from constants and parameters.
func literal(e expr.Expr) bool {
	return expr.Every(e, func(e expr.Expr) bool {
		switch e.(type) {
		case *expr.Const, *expr.Param, *expr.Call, *expr.Cast:
			return true
		}
		return false
	})
}

// reorderable reports whether a query's predicates may be tested in any order, and on other nodes.
func reorderable(q *logical.Query) bool {
	return q.Command == logical.Select && !q.Barred && q.Effects().Pure()
}

// preservedTables returns the tables in a query's FROM clause that any node can read, and that are not on the nullable
// side of an outer join. The query's WHERE predicates can be applied directly to such a table.
func preservedTables(q *logical.Query) (tables []*logical.TableRef) {
	if reorderable(q) {
		replacePreserved(q.From, func(t *logical.TableRef) logical.FromItem {
			if itemShippable(t) {
				tables = append(tables, t)
			}
			return t
		})
	}
	return tables
}

// replacePreserved returns a copy of FROM items in which the callback has replaced the tables that no outer join can
// null-extend.
func replacePreserved(items []logical.FromItem, with func(*logical.TableRef) logical.FromItem) []logical.FromItem {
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

// reducer holds the state of Reduce. It replaces the references to one table by references to a CTE that has only the
// table's relevant rows.
type reducer struct {
	*Statistics
	newID   func() expr.ColumnID
	cte     *logical.CTE
	needed  map[expr.ColumnID]bool
	readers []reader // the first reader's predicates and filters define the CTE
}

// reader is one reference to the table that is being reduced. ref is the reference to the CTE of prefiltered rows that
// takes its place in the query. own are its single-table predicates, and filters the semi-join filters derived from its
// joins; together they determine which rows it needs from the CTE.
type reader struct {
	table   *logical.TableRef
	ref     *logical.CTERef
	own     []expr.Expr
	filters []semiJoinFilter
}

// replace returns a copy of q in which table reads from the CTE of prefiltered rows instead. The reference may be in
// q's FROM clause or in a correlated subquery of its WHERE clause. It returns nil if it cannot be replaced.
func (s *reducer) replace(q *logical.Query, table *logical.TableRef) *logical.Query {
	if slices.Contains(preservedTables(q), table) {
		return s.replaceIn(table, q)
	}
	conds := slices.Clone(expr.Conjuncts(q.Where))
	for i, cond := range conds {
		sub := correlatedSubquery(cond)
		if sub == nil || !slices.Contains(preservedTables(sub.Query.(*logical.Query)), table) {
			continue
		}
		in := s.replaceIn(table, sub.Query.(*logical.Query), q)
		if in == nil {
			break
		}
		out, reduced := *q, *sub
		reduced.Query = in
		conds[i] = expr.RewriteDown(cond, func(e expr.Expr) expr.Expr {
			if e == sub {
				return &reduced
			}
			return nil
		})
		out.Where = expr.Conjoin(conds)
		return &out
	}
	return nil
}

// replaceIn is replace for the query q that has table directly in its FROM clause. If q is a correlated subquery,
// around is the enclosing query, whose predicates may yield further filters. The first replaced reference defines the
// CTE's filters; for a later one it returns nil unless the CTE has all rows that it needs.
func (s *reducer) replaceIn(table *logical.TableRef, q *logical.Query, around ...*logical.Query) *logical.Query {
	own, others := splitPredicates(table, q)
	r := reader{table, &logical.CTERef{CTE: s.cte, Alias: table.Alias}, own,
		s.semiJoinFilters(table, append([]*logical.Query{q}, around...))}
	out := *q
	switch {
	case len(r.own)+len(r.filters) == 0, len(s.readers) > 0 && !r.subsumedBy(s.readers[0]):
		return nil
	case len(s.readers) == 0:
		out.Where = expr.Conjoin(others)
	}
	out.From = replacePreserved(q.From, func(t *logical.TableRef) logical.FromItem {
		if t == table {
			return r.ref
		}
		return t
	})
	s.readers = append(s.readers, r)
	s.collect(&out)
	return &out
}

// collect adds the columns that a query references to s.needed, which determines the columns of the CTE.
func (s *reducer) collect(q *logical.Query) {
	logical.Expressions(q, func(e expr.Expr) { expr.Columns(e, s.needed) }, s.collect)
}

// subsumedBy reports whether r has all predicates and semi-join filters that other has. A CTE that is filtered for
// other then has every row that r needs.
func (r reader) subsumedBy(other reader) bool {
	mine := func(e expr.Expr) expr.Expr {
		if c, ok := e.(*expr.Column); ok {
			if i := slices.IndexFunc(other.table.Cols, func(col logical.Col) bool { return col.ID == c.ID }); i >= 0 {
				return logical.ColumnExpr(r.table.Cols[i])
			}
		}
		return nil
	}
	for _, cond := range other.own {
		if cond = expr.RewriteDown(cond, mine); !slices.ContainsFunc(r.own,
			func(e expr.Expr) bool { return expr.Equal(e, cond) }) {
			return false
		}
	}
	for _, v := range other.filters {
		if !slices.ContainsFunc(r.filters, func(w semiJoinFilter) bool {
			return w.column.Number == v.column.Number && w.table == v.table && w.key.ID == v.key.ID
		}) {
			return false
		}
	}
	return true
}

// finish builds the query of the CTE: the table, filtered as its first replaced reference requires, with the columns
// that any reference uses. It returns false if one of these is a system column, which the CTE cannot provide.
func (s *reducer) finish() bool {
	first := s.readers[0]
	conds := first.own
	for _, v := range first.filters {
		conds = append(conds, s.filterPredicate(v))
	}
	rows := &logical.Query{From: []logical.FromItem{first.table}, Where: expr.Conjoin(conds)}
	s.cte.Query, s.cte.References = rows, len(s.readers)
	for i, c := range first.table.Cols {
		if !slices.ContainsFunc(s.readers, func(r reader) bool { return s.needed[r.table.Cols[i].ID] }) {
			continue
		}
		if c.Number <= 0 {
			return false
		}
		target := logical.Target{ID: s.newID(), Name: c.Name, Expr: logical.ColumnExpr(c)}
		c.Number, c.ID = 0, target.ID
		rows.Targets, s.cte.Cols = append(rows.Targets, target), append(s.cte.Cols, c)
		for _, r := range s.readers {
			c.ID, c.Name = r.table.Cols[i].ID, r.table.Cols[i].Name
			r.ref.Cols = append(r.ref.Cols, c)
		}
	}
	return true
}

// splitPredicates divides a query's WHERE clause in two. own are the predicates that reference only table, and that any
// node can safely test on all its rows. A predicate that can raise an error goes to others, since a LIMIT or a join may
// keep the original query from reaching the row on which it fails.
func splitPredicates(table *logical.TableRef, q *logical.Query) (own, others []expr.Expr) {
	columns := map[expr.ColumnID]bool{}
	addColumns(table, columns)
	for _, cond := range expr.Conjuncts(q.Where) {
		if cannotFail(cond) && exprShippable(cond) &&
			!expr.Mentions(cond, func(id expr.ColumnID) bool { return !columns[id] }) {
			own = append(own, cond)
		} else {
			others = append(others, cond)
		}
	}
	return own, others
}

// cannotFail reports whether no row can make a predicate raise an error. It ignores subexpressions of constants and
// parameters, since an error in those does not depend on which rows are tested.
func cannotFail(cond expr.Expr) bool {
	return eval.Quiet(expr.RewriteDown(cond, func(e expr.Expr) expr.Expr {
		if !expr.Is[*expr.Const](e) && literal(e) {
			return &expr.Param{Typing: expr.Of(e.Type())}
		}
		return nil
	}))
}
