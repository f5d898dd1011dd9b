package bind

import (
	"cmp"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// maxCTEs bounds one WITH clause, whose queries are searched for each table name.
const maxCTEs = 10_000

// with binds the WITH clause and puts its names into scope.
func (b *Binder) with(s *scope, w *pg.WithClause) error {
	if w == nil {
		return nil
	}
	if len(w.Ctes) > maxCTEs {
		return b.Errorf(w.Location, pgerr.StatementTooComplex, "a WITH clause can have at most %d queries", maxCTEs)
	}
	s.ctes = slices.Clip(s.ctes) // the enclosing scope shares the array
	list := make([]*pg.CommonTableExpr, len(w.Ctes))
	s.later = map[string]bool{}
	for i, node := range w.Ctes {
		list[i] = node.GetCommonTableExpr()
		if s.later[list[i].Ctename] {
			return b.Errorf(list[i].Location, pgerr.DuplicateAlias, "WITH query name \"%s\" specified more than once", list[i].Ctename)
		}
		s.later[list[i].Ctename] = true
	}
	var recursive map[*pg.CommonTableExpr]bool
	if w.Recursive {
		var err error
		if list, recursive, err = b.dependencyOrder(list); err != nil {
			return err
		}
		for _, n := range list {
			if recursive[n] {
				if err := b.wellFormed(n); err != nil {
					return err
				}
			}
		}
	}
	for _, n := range list {
		var cte *logical.CTE
		var err error
		b.needs.begin()
		if recursive[n] {
			cte, err = b.recursive(s, n)
		} else {
			cte, err = b.plainCTE(s, n)
			b.noteDefinition(cte, *s, n)
		}
		if err == nil && !recursive[n] && (n.SearchClause != nil || n.CycleClause != nil) {
			err = b.Errorf(n.Location, pgerr.SyntaxError, "WITH query is not recursive")
		}
		if err != nil {
			return err
		}
		b.needs.end(cte)
		switch n.Ctematerialized {
		case pg.CTEMaterialize_CTEMaterializeAlways:
			cte.Materialized = 1
		case pg.CTEMaterialize_CTEMaterializeNever:
			cte.Materialized = -1
		}
		delete(s.later, n.Ctename)
		s.ctes = append(s.ctes, cte)
		s.q.out.CTEs = append(s.q.out.CTEs, cte)
	}
	return nil
}

func (b *Binder) plainCTE(s *scope, n *pg.CommonTableExpr) (*logical.CTE, error) {
	query, err := b.statement(n.Ctequery, s)
	if err != nil {
		return nil, err
	}
	cte := &logical.CTE{Name: n.Ctename, Query: query, Changes: query.Change != nil}
	if cte.Changes && s.parent != nil && !(b.acts && s.parent.parent == nil) {
		return nil, b.Errorf(n.Location, pgerr.FeatureNotSupported, "WITH clause containing a data-modifying statement must be at the top level")
	}
	return cte, b.cteColumns(cte, n, VisibleTargets(query))
}

func (b *Binder) cteColumns(cte *logical.CTE, n *pg.CommonTableExpr, targets []logical.Target) error {
	aliases := Names(n.Aliascolnames)
	cte.ColAlias = len(aliases) > 0
	if len(aliases) > len(targets) {
		return b.Errorf(n.Location, pgerr.InvalidColumnReference, "WITH query \"%s\" has %d columns available but %d columns specified", n.Ctename, len(targets), len(aliases))
	}
	for i, t := range targets {
		b.noteRecord(t.ID, t.Expr)
		b.show(t.ID, t)
		name := t.Name
		if i < len(aliases) {
			name = aliases[i]
		}
		cte.Cols = append(cte.Cols, logical.Col{ID: t.ID, Name: name, Type: t.Expr.Type(), Mod: t.Expr.Mod(), Collation: t.Expr.Collation(), Number: int16(i + 1)})
	}
	return nil
}

// cteRef binds a reference to a WITH query, with new column IDs.
func (b *Binder) cteRef(s *scope, c *logical.CTE, n *pg.RangeVar) (logical.FromItem, error) {
	c, err := b.ownCopy(c)
	if err != nil {
		return nil, err
	}
	c.References++
	b.needs.read(c)
	ref := &logical.CTERef{CTE: c, Alias: c.Name}
	if c.Query != nil {
		for _, id := range c.Query.Outer {
			b.noteColumn(id, s)
		}
	}
	if c.Query != nil && c.Query.Change != nil && len(c.Query.Change.Returning) == 0 {
		return nil, b.Errorf(n.Location, pgerr.FeatureNotSupported, "WITH query \"%s\" does not have a RETURNING clause", c.Name)
	}
	var aliases []string
	if n.Alias != nil {
		ref.Alias, aliases = n.Alias.Aliasname, Names(n.Alias.Colnames)
	}
	if len(aliases) > len(c.Cols) {
		return nil, pgerr.Newf(pgerr.InvalidColumnReference, "table \"%s\" has %d columns available but %d columns specified", ref.Alias, len(c.Cols), len(aliases))
	}
	for i, col := range c.Cols {
		record, shown := b.records[col.ID], b.shown[col.ID]
		col.ID = b.newColumn(s.q)
		b.show(col.ID, shown)
		if record != nil {
			b.records[col.ID] = record
		}
		if i < len(aliases) {
			col.Name = aliases[i]
		}
		ref.Cols = append(ref.Cols, col)
	}
	if c.Recursive && c.Query.SetOp != nil && c.Query.SetOp.Right == nil {
		ref.Recursive = true
		if c.Trail != nil { // its columns can be named here, and * leaves them out
			for i := range ref.Cols[c.Trail.Own:] {
				col := &ref.Cols[c.Trail.Own+i]
				col.Hidden, col.Number = true, -col.Number
			}
		}
	}
	s.items = append(s.items, &source{name: ref.Alias, cols: ref.Cols, item: ref, visible: true, named: true, reach: true})
	return ref, nil
}

// recursive binds a recursive WITH query. The non-recursive term determines the column types, and the recursive term is bound
// with the query's name in scope.
func (b *Binder) recursive(s *scope, n *pg.CommonTableExpr) (*logical.CTE, error) {
	sel := n.Ctequery.GetSelectStmt()
	q := b.newQuery(s)
	inner := &scope{parent: s, q: q, ctes: s.ctes}
	if err := b.with(inner, sel.WithClause); err != nil {
		return nil, err
	}
	left, err := b.selectStmt(sel.Larg, inner)
	if err != nil {
		return nil, err
	}
	op := &logical.SetOp{Kind: logical.Union, All: sel.All, Left: left}
	q.out.SetOp = op
	visible := VisibleTargets(left)
	for _, t := range visible {
		id := b.newColumn(q)
		q.out.Targets = append(q.out.Targets, logical.Target{ID: id, Name: t.Name,
			Expr: &expr.Column{Typing: expr.Typing{T: t.Expr.Type(), M: t.Expr.Mod(), C: t.Expr.Collation()}, ID: id, Name: t.Name}})
	}
	cte := &logical.CTE{Name: n.Ctename, Query: q.out, Recursive: true}
	if err := b.cteColumns(cte, n, q.out.Targets); err != nil {
		return nil, err
	}
	trail, wrong := b.trail(q, n, cte, left) // errors in the query itself are reported first
	inner.ctes = append(inner.ctes[:len(inner.ctes):len(inner.ctes)], cte)
	right, err := b.side(inner, sel.Rarg)
	if err = cmp.Or(err, wrong); err != nil {
		return nil, err
	}
	other := VisibleTargets(right)
	if len(other) != len(visible) {
		return nil, b.Errorf(n.Location, pgerr.SyntaxError, "each UNION query must have the same number of columns")
	}
	for i := range visible {
		if err := b.sameOverall(n.Ctename, i, visible[i].Expr, other[i].Expr, targetAt(sel.Larg, i), targetAt(sel.Rarg, i)); err != nil {
			return nil, err
		}
	}
	if right, err = b.coerceOutput(q, right, visible); err != nil {
		return nil, err
	}
	op.Right = right
	if trail != nil {
		if err := b.follow(q, cte, trail, right); err != nil {
			return nil, err
		}
	}
	b.labelSetOperation(q.out)
	b.finish(q)
	return cte, nil
}

// sameOverall checks that a recursive query's column has the same overall type as in its non-recursive term, with which the
// recursive term was bound.
func (b *Binder) sameOverall(name string, column int, first, second expr.Expr, firstAt, secondAt int32) error {
	pair := []expr.Expr{first, second}
	t, err := b.commonType(pair, "UNION", []int32{-1, -1})
	if err != nil {
		return err
	}
	if mod := commonMod(pair, t); t != first.Type() || mod != first.Mod() {
		return b.Errorf(firstAt, pgerr.DatatypeMismatch, "recursive query \"%s\" column %d has type %s in non-recursive term but type %s overall",
			name, column+1, b.FormatTypeMod(first.Type(), first.Mod()), b.FormatTypeMod(t, mod)).
			WithHint("Cast the output of the non-recursive term to the correct type.")
	}
	if !t.Collatable() {
		return nil
	}
	c, err := b.combine(pair, secondAt)
	if err != nil {
		return err
	}
	if c != b.OwnCollation(first.Collation()) && c != 0 {
		return b.Errorf(firstAt, pgerr.CollationMismatch, "recursive query \"%s\" column %d has collation \"%s\" in non-recursive term but collation \"%s\" overall",
			name, column+1, b.CollationName(first.Collation()), b.CollationName(c)).
			WithHint("Use the COLLATE clause to set the collation of the non-recursive term.")
	}
	return nil
}

// targetAt returns the location of an output column of a SELECT.
func targetAt(n *pg.SelectStmt, column int) int32 {
	if column >= len(n.TargetList) {
		return -1
	}
	e := n.TargetList[column].GetResTarget().Val
	if c := e.GetCollateClause(); c != nil {
		return c.Location
	}
	return Location(e)
}
