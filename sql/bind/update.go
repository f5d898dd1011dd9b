package bind

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// given is a value that SET assigns to a column.
type given struct {
	value     expr.Expr
	isDefault bool // DEFAULT, whose value depends on the column
}

// setSources binds the right-hand sides of SET.
func (b *Binder) setSources(s *scope, nodes []*pg.Node) ([]given, error) {
	out := make([]given, len(nodes))
	var several []expr.Expr // for SET (a, b) = (…), whose targets arrive one by one, each with the source's parse tree
	for i, node := range nodes {
		r := node.GetResTarget()
		m := r.Val.GetMultiAssignRef()
		var err error
		switch {
		case r.Val.GetSetToDefault() != nil:
			out[i].isDefault = true
		case m != nil:
			if m.Colno == 1 {
				several = nil
			}
			out[i], err = b.multiAssign(s, m, &several)
		default:
			out[i].value, err = b.expr(s, r.Val)
		}
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

// setClause binds SET in UPDATE, MERGE and ON CONFLICT DO UPDATE: first all values, and then the target columns.
func (b *Binder) setClause(s *scope, nodes []*pg.Node, rel *desc.Relation) ([]logical.Assign, error) {
	sources, err := b.setSources(s, nodes)
	if err != nil {
		return nil, err
	}
	var out []logical.Assign
	place := func(number int16) int {
		return slices.IndexFunc(out, func(a logical.Assign) bool { return a.Column == number })
	}
	for i, node := range nodes {
		r := node.GetResTarget()
		number, c := b.columnOf(rel, r.Name)
		if number == 0 {
			if slices.ContainsFunc(systemColumns, func(col logical.Col) bool { return col.Name == r.Name }) {
				return nil, b.Errorf(r.Location, pgerr.FeatureNotSupported, "cannot assign to system column \"%s\"", r.Name)
			}
			if v := b.through[rel]; v != nil {
				if err := v.fixedColumn(r.Name, "update"); err != nil {
					return nil, err
				}
			}
			e := b.Errorf(r.Location, pgerr.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", r.Name, rel.Name)
			return nil, e
		}
		needWritten(s.q, number, desc.Update)
		value, isDefault := sources[i].value, sources[i].isDefault
		if isDefault && len(r.Indirection) > 0 {
			return nil, b.partDefault(r.Indirection, r.Location)
		}
		if isDefault {
			if value, err = b.defaultOf(rel, number); err != nil {
				return nil, err
			}
		}
		if c.Generated && !isDefault {
			return nil, pgerr.Newf(pgerr.GeneratedAlways, "column \"%s\" can only be updated to DEFAULT", c.Name).
				WithDetail("Column \"%s\" is a generated column.", c.Name)
		}
		if b.IdentityOf(rel, number).Identity == 'a' && !isDefault && !b.Applying {
			return nil, pgerr.Newf(pgerr.GeneratedAlways, "column \"%s\" can only be updated to DEFAULT", c.Name).
				WithDetail("Column \"%s\" is an identity column defined as GENERATED ALWAYS.", c.Name)
		}
		if isDefault && b.rule { // a stored rule keeps the keyword DEFAULT
			out = append(out, logical.Assign{Column: number, Expr: &expr.Default{Typing: expr.Of(types.Unknown)}})
			continue
		}
		if c.Generated {
			continue
		}
		before := place(number)
		if len(r.Indirection) > 0 && b.rule {
			if value, err = b.assignElement(s, rel, number, r, value, out, -1); err != nil {
				return nil, err
			}
			path, part := b.steps(value, r.Indirection)
			out = append(out, logical.Assign{Column: number, Expr: part, Path: path})
			continue
		}
		if len(r.Indirection) > 0 {
			value, err = b.assignElement(s, rel, number, r, value, out, before)
		} else if before >= 0 {
			if v := b.through[rel]; v != nil && !assigns(nodes[:i], r.Name) {
				return nil, v.assignedTwice(number)
			}
			return nil, assignedTwice(c.Name)
		} else {
			value, err = b.assign(value, rel, number, Location(r.Val))
		}
		if err != nil {
			return nil, err
		}
		if before >= 0 {
			out[before].Expr = value
		} else {
			out = append(out, logical.Assign{Column: number, Expr: value})
		}
	}
	return out, nil
}

// starred reports whether a list item is t.*.
func starred(n *pg.Node) bool {
	c := n.GetColumnRef()
	return c != nil && c.Fields[len(c.Fields)-1].GetAStar() != nil
}

// multiRow returns the value for one column of SET (a, b) = ROW(t.*).
func (b *Binder) multiRow(s *scope, m *pg.MultiAssignRef, several *[]expr.Expr) (given, error) {
	if *several == nil {
		e, err := b.expr(s, m.Source)
		if err != nil {
			return given{}, err
		}
		*several = e.(*expr.Row).Fields
	}
	if len(*several) != int(m.Ncolumns) {
		return given{}, b.Errorf(m.Source.GetRowExpr().Location, pgerr.SyntaxError, "number of columns does not match number of values")
	}
	return given{value: (*several)[m.Colno-1]}, nil
}

// multiAssign returns the value for one column of SET (a, b) = (…).
func (b *Binder) multiAssign(s *scope, m *pg.MultiAssignRef, several *[]expr.Expr) (given, error) {
	if row := m.Source.GetRowExpr(); row != nil {
		if slices.ContainsFunc(row.Args, starred) {
			return b.multiRow(s, m, several)
		}
		if len(row.Args) != int(m.Ncolumns) {
			return given{}, b.Errorf(row.Location, pgerr.SyntaxError, "number of columns does not match number of values")
		}
		a := row.Args[m.Colno-1]
		if a.GetSetToDefault() != nil {
			return given{isDefault: true}, nil
		}
		e, err := b.expr(s, a)
		return given{value: e}, err
	}
	if sub := m.Source.GetSubLink(); sub != nil {
		if *several == nil {
			query, err := b.subquery(s, sub.Subselect)
			if err != nil {
				return given{}, err
			}
			visible := VisibleTargets(query)
			if len(visible) != int(m.Ncolumns) {
				return given{}, b.Errorf(sub.Location, pgerr.SyntaxError, "number of columns does not match number of values")
			}
			e := &expr.Subquery{Typing: expr.Of(types.Record), Kind: expr.MultiColumn, Query: query, Outer: query.Outer, Assigned: true}
			for i, t := range visible {
				*several = append(*several, &expr.Field{Typing: expr.Typing{T: t.Expr.Type(), M: t.Expr.Mod(), C: t.Expr.Collation()}, Arg: e, Index: i, Name: t.Name})
			}
		}
		return given{value: (*several)[m.Colno-1]}, nil
	}
	return given{}, b.Errorf(Location(m.Source), pgerr.FeatureNotSupported, "source for a multiple-column UPDATE item must be a sub-SELECT or ROW() expression")
}

// updateStmt binds UPDATE.
func (b *Binder) updateStmt(n *pg.UpdateStmt, parent *scope) (*logical.Query, error) {
	s, change, err := b.changed(parent, n.WithClause, logical.Update, "update", desc.Update, n.Relation, n.FromClause)
	if err != nil {
		return nil, err
	}
	q, t := s.q, change.Table
	if err = b.whichRows(s, n.WhereClause); err != nil {
		return nil, err
	}
	q.clause = inUpdateSource
	set, err := b.setClause(s, n.TargetList, written(q, t))
	if err != nil {
		return nil, err
	}
	for _, a := range set {
		change.Columns, change.Values, change.Paths = append(change.Columns, a.Column), append(change.Values, a.Expr), append(change.Paths, a.Path)
	}
	change.Named = change.Columns
	if err := b.newRow(q, change); err != nil {
		return nil, err
	}
	if err := b.returning(s, n.Relation, n.ReturningList, change, s.items[1:]); err != nil {
		return nil, err
	}
	if err := b.guard(q, change); err != nil {
		return nil, err
	}
	b.finish(q)
	return q.out, nil
}
