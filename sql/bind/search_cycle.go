package bind

import (
	"slices"

	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// SEARCH and CYCLE add columns to a recursive query. Both terms become subqueries of queries that compute these columns. The
// rows of the non-recursive term start a trail, and each row of the recursive term extends the trail of the row that it came
// from.

// trailColumn is one such column. In its functions, own are the query's columns, and last are the trail's columns of the
// previous row.
type trailColumn struct {
	name   string
	typing expr.Typing
	first  func(own []expr.Expr) expr.Expr
	next   func(own, last []expr.Expr) (expr.Expr, error)
}

// trail binds the clauses of a WITH query, nil if it has none.
func (b *Binder) trail(q *query, n *pg.CommonTableExpr, cte *logical.CTE, left *logical.Query) ([]trailColumn, error) {
	if n.SearchClause == nil && n.CycleClause == nil {
		return nil, nil
	}
	if left.SetOp != nil {
		return nil, pgerr.New(pgerr.FeatureNotSupported, "with a SEARCH or CYCLE clause, the left side of the UNION must be a SELECT")
	}
	cte.Trail = &logical.SearchCycleColumns{Own: len(cte.Cols), Left: left}
	var out []trailColumn
	if c := n.SearchClause; c != nil {
		by, err := b.trailBy(cte, c.SearchColList, "search", c.Location)
		if err != nil {
			return nil, err
		}
		if b.ownColumn(cte, c.SearchSeqColumn) >= 0 {
			return nil, b.Errorf(c.Location, pgerr.SyntaxError, "search sequence column name \"%s\" already used in WITH query column list", c.SearchSeqColumn)
		}
		cte.Trail.Search = &logical.Search{Breadth: c.SearchBreadthFirst, By: Names(c.SearchColList), Set: c.SearchSeqColumn}
		if c.SearchBreadthFirst {
			out = append(out, b.levels(q, c.SearchSeqColumn, by))
		} else {
			out = append(out, b.path(q, c.SearchSeqColumn, by, 0))
		}
	}
	if c := n.CycleClause; c != nil {
		cycle, err := b.cycle(q, c, cte, n.SearchClause, len(out))
		if err != nil {
			return nil, err
		}
		out = append(out, cycle...)
	}
	for _, c := range out {
		id := b.newColumn(q)
		q.out.Targets = append(q.out.Targets, logical.Target{ID: id, Name: c.name, Expr: &expr.Column{Typing: c.typing, ID: id, Name: c.name}})
		cte.Cols = append(cte.Cols, logical.Col{ID: id, Name: c.name, Type: c.typing.T, Mod: c.typing.M, Collation: c.typing.C, Number: int16(len(cte.Cols) + 1)})
	}
	return out, nil
}

func (b *Binder) ownColumn(cte *logical.CTE, name string) int {
	return slices.IndexFunc(cte.Cols, func(c logical.Col) bool { return c.Name == name })
}

// trailBy finds the columns that a clause lists.
func (b *Binder) trailBy(cte *logical.CTE, list []*pg.Node, what string, location int32) ([]int, error) {
	var out []int
	for _, name := range Names(list) {
		i := b.ownColumn(cte, name)
		if i < 0 {
			return nil, b.Errorf(location, pgerr.SyntaxError, "%s column \"%s\" not in WITH query column list", what, name)
		}
		if slices.Contains(out, i) {
			return nil, b.Errorf(location, pgerr.DuplicateColumn, "%s column \"%s\" specified more than once", what, name)
		}
		out = append(out, i)
	}
	return out, nil
}

func rowBy(own []expr.Expr, by []int, before ...expr.Expr) expr.Expr {
	r := &expr.Row{Typing: expr.Of(types.Record), Fields: before}
	for _, i := range by {
		r.Fields = append(r.Fields, own[i])
	}
	return r
}

// path returns the trail column with the array of rows that lead to a row. place is its index in the trail.
func (b *Binder) path(q *query, name string, by []int, place int) trailColumn {
	rows := b.Catalog.Type(types.OIDRecordArray)
	return trailColumn{name, expr.Of(rows),
		func(own []expr.Expr) expr.Expr {
			return &expr.Array{Typing: expr.Typing{T: rows, M: -1}, Elems: []expr.Expr{rowBy(own, by)}}
		},
		func(own, last []expr.Expr) (expr.Expr, error) {
			return b.operate(q, "pg_catalog.||", nil, last[place], rowBy(own, by), -1)
		}}
}

// levels returns the trail column with a row's depth, followed by its search columns.
func (b *Binder) levels(q *query, name string, by []int) trailColumn {
	return trailColumn{name, expr.Of(types.Record),
		func(own []expr.Expr) expr.Expr { return rowBy(own, by, expr.NewConst(types.Int8, int64(0))) },
		func(own, last []expr.Expr) (expr.Expr, error) {
			level, err := b.operate(q, "pg_catalog.+", nil, &expr.Field{Typing: expr.Of(types.Int8), Arg: last[0]}, expr.NewConst(types.Int8, int64(1)), -1)
			return rowBy(own, by, level), err
		}}
}

// cycle returns two trail columns: the mark for a row that already occurs in its path, and the path.
func (b *Binder) cycle(q *query, c *pg.CTECycleClause, cte *logical.CTE, search *pg.CTESearchClause, place int) ([]trailColumn, error) {
	by, err := b.trailBy(cte, c.CycleColList, "cycle", c.Location)
	if err != nil {
		return nil, err
	}
	s := &scope{q: q}
	marks := make([]expr.Expr, 2)
	for i, node := range []*pg.Node{c.CycleMarkValue, c.CycleMarkDefault} {
		if marks[i], err = b.expr(s, node); err != nil {
			return nil, err
		}
	}
	t, err := b.toCommon(marks, "CYCLE", []int32{Location(c.CycleMarkValue), Location(c.CycleMarkDefault)})
	if err != nil {
		return nil, err
	}
	if _, err := b.ownOperator("<>", t, -1); err != nil || t.BaseType() == types.JSON || t.BaseType().Category == 'G' {
		return nil, pgerr.Newf(pgerr.UndefinedFunction, "could not identify an equality operator for type %s", b.FormatType(t))
	}
	syntax := func(text string, args ...any) error { return b.Errorf(c.Location, pgerr.SyntaxError, text, args...) }
	switch {
	case b.ownColumn(cte, c.CycleMarkColumn) >= 0:
		return nil, syntax("cycle mark column name \"%s\" already used in WITH query column list", c.CycleMarkColumn)
	case b.ownColumn(cte, c.CyclePathColumn) >= 0:
		return nil, syntax("cycle path column name \"%s\" already used in WITH query column list", c.CyclePathColumn)
	case c.CycleMarkColumn == c.CyclePathColumn:
		return nil, syntax("cycle mark column name and cycle path column name are the same")
	case search != nil && search.SearchSeqColumn == c.CycleMarkColumn:
		return nil, b.Errorf(search.Location, pgerr.SyntaxError, "search sequence column name and cycle mark column name are the same")
	case search != nil && search.SearchSeqColumn == c.CyclePathColumn:
		return nil, b.Errorf(search.Location, pgerr.SyntaxError, "search sequence column name and cycle path column name are the same")
	}
	cte.Trail.Cycle = &logical.Cycle{By: Names(c.CycleColList), Mark: c.CycleMarkColumn, Value: marks[0], Default: marks[1], Path: c.CyclePathColumn}
	mark := trailColumn{c.CycleMarkColumn, expr.Typing{T: t, M: commonMod(marks, t), C: t.Collation},
		func([]expr.Expr) expr.Expr { return marks[1] },
		func(own, last []expr.Expr) (expr.Expr, error) {
			met, err := b.arrayTest(s, "pg_catalog.=", nil, rowBy(own, by), last[place+1], false, -1)
			return &expr.Case{Typing: expr.Of(t), Whens: []expr.When{{Cond: met, Result: marks[0]}}, Else: marks[1]}, err
		}}
	return []trailColumn{mark, b.path(q, c.CyclePathColumn, by, place+1)}, nil
}

// follow appends the trail's columns to both terms.
func (b *Binder) follow(q *query, cte *logical.CTE, trail []trailColumn, right *logical.Query) error {
	op := q.out.SetOp
	if right.SetOp != nil {
		return pgerr.New(pgerr.SyntaxError, "with a SEARCH or CYCLE clause, the right side of the UNION must be a SELECT")
	}
	var ref *logical.CTERef
	var visit func(logical.FromItem)
	visit = func(item logical.FromItem) {
		switch f := item.(type) {
		case *logical.CTERef:
			if f.CTE == cte {
				ref = f
			}
		case *logical.Join:
			visit(f.Left)
			visit(f.Right)
		}
	}
	for _, item := range right.From {
		visit(item)
	}
	if ref == nil {
		return pgerr.Newf(pgerr.FeatureNotSupported, "with a SEARCH or CYCLE clause, the recursive reference to WITH query \"%s\" must be at the top level of its right-hand SELECT", cte.Name)
	}
	cte.Trail.Right = right
	more := *right
	more.Targets = slices.Clone(right.Targets)
	for i, c := range trail {
		last := &expr.Column{Typing: c.typing, ID: ref.Cols[cte.Trail.Own+i].ID, Name: c.name}
		more.Targets = append(more.Targets, logical.Target{ID: b.newColumn(q), Name: c.name, Expr: last})
		if cycle := cte.Trail.Cycle; cycle != nil && cycle.Mark == c.name {
			ahead, err := b.operate(q, "pg_catalog.<>", nil, last, cycle.Value, -1)
			if err != nil {
				return err
			}
			more.Where = expr.Conjoin(append(expr.Conjuncts(right.Where), ahead))
		}
	}
	var err error
	if op.Left, err = b.around(q, op.Left, "*TLOCRN*", trail, func(c trailColumn, own, _ []expr.Expr) (expr.Expr, error) { return c.first(own), nil }, cte.Trail.Own); err != nil {
		return err
	}
	op.Right, err = b.around(q, &more, "*TROCRN*", trail, func(c trailColumn, own, last []expr.Expr) (expr.Expr, error) { return c.next(own, last) }, cte.Trail.Own)
	return err
}

// around wraps a term in a query that computes the trail's columns.
func (b *Binder) around(q *query, term *logical.Query, alias string, trail []trailColumn, compute func(trailColumn, []expr.Expr, []expr.Expr) (expr.Expr, error), own int) (*logical.Query, error) {
	ref := &logical.SubqueryRef{Query: term, Alias: alias}
	out := &logical.Query{From: []logical.FromItem{ref}, Outer: term.Outer, Volatile: term.Volatile}
	var cols []expr.Expr
	for i, t := range VisibleTargets(term) {
		ref.Cols = append(ref.Cols, logical.Col{ID: t.ID, Name: t.Name, Type: t.Expr.Type(), Mod: t.Expr.Mod(), Collation: t.Expr.Collation(), Number: int16(i + 1)})
		cols = append(cols, targetColumn(t))
		if i < own {
			out.Targets = append(out.Targets, logical.Target{ID: b.newColumn(q), Name: t.Name, Expr: cols[i]})
		}
	}
	for _, c := range trail {
		e, err := compute(c, cols[:own], cols[own:])
		if err != nil {
			return nil, err
		}
		out.Targets = append(out.Targets, logical.Target{ID: b.newColumn(q), Name: c.name, Expr: e})
	}
	return out, nil
}
