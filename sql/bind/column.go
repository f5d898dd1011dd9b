package bind

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

func (b *Binder) columnRef(s *scope, n *pg.ColumnRef) (expr.Expr, error) {
	if s.columnless {
		return nil, b.Errorf(n.Location, pgerr.FeatureNotSupported, "cannot use column reference in DEFAULT expression")
	}
	last := n.Fields[len(n.Fields)-1]
	if last.GetAStar() != nil {
		if len(n.Fields) == 1 {
			return nil, b.Errorf(n.Location, pgerr.SyntaxError, "row expansion via \"*\" is not supported here")
		}
		// t.* outside a target list is the whole row.
		return b.wholeRow(s, Names(n.Fields[:len(n.Fields)-1]), n.Location)
	}
	parts := Names(n.Fields)
	switch len(parts) {
	case 1:
		name := parts[0]
		if e, err := b.column(s, name, n.Location); e != nil || err != nil {
			return e, err
		}
		if b.stored {
			if e, err := b.storedWholeRow(s, name); e != nil || err != nil {
				return e, err
			}
		}
		item, level, err := b.relation(s, 0, name, n.Location)
		if err != nil && !pgerr.Is(err, pgerr.UndefinedTable) {
			return nil, err
		}
		if item != nil {
			return b.rowOf(s, level, item, n.Location)
		}
		if item := s.outOfReach(name); item != nil {
			e := b.Errorf(n.Location, pgerr.UndefinedColumn, "column \"%s\" does not exist", name)
			if item.name != "" {
				e.WithHint("There is a column named \"%s\" in table \"%s\", but it cannot be referenced from this part of the query.", name, item.name)
			}
			return nil, e
		}
		return nil, b.missingColumn(s, "", name, n.Location)
	case 2:
		item, level, err := b.relation(s, 0, parts[0], n.Location)
		if err != nil {
			return nil, err
		}
		if item == nil {
			return nil, b.missingTable(s, parts[0], n.Location)
		}
		if b.stored && parts[1] == token.WholeRow {
			return b.rowOf(s, level, item, n.Location)
		}
		e, err := b.field(s, level, item, parts[1], n.Location)
		if e != nil || err != nil {
			return e, err
		}
		row := &pg.Node{Node: &pg.Node_ColumnRef{ColumnRef: &pg.ColumnRef{Fields: n.Fields[:1], Location: n.Location}}}
		if whole, err := b.expr(s, row); err == nil {
			if e, err := b.computed(s, whole, row, parts[1], b.mark(s)); e != nil || err != nil {
				return e, err
			}
		}
		return nil, b.missingColumn(s, parts[0], parts[1], n.Location)
	case 3, 4:
		if len(parts) == 4 {
			if parts[0] != b.Database {
				return nil, b.Errorf(n.Location, pgerr.FeatureNotSupported, "cross-database references are not implemented: %s", strings.Join(parts, "."))
			}
			parts = parts[1:]
		}
		schema := b.FindSchema(parts[0])
		item, level, err := b.relation(s, schema, parts[1], n.Location)
		if err != nil {
			return nil, err
		}
		if item == nil || schema == 0 {
			for level := s; level != nil; level = level.parent {
				if slices.ContainsFunc(level.items, func(i *source) bool { return i.name == parts[1] }) { // of another schema
					return nil, b.entryError(pgerr.UndefinedTable, parts[1], n.Location)
				}
			}
			return nil, b.missingTable(s, parts[1], n.Location)
		}
		e, err := b.field(s, level, item, parts[2], n.Location)
		if e != nil || err != nil {
			return e, err
		}
		return nil, b.missingColumn(s, parts[0]+"."+parts[1], parts[2], n.Location)
	}
	return nil, b.Errorf(n.Location, pgerr.SyntaxError, "improper qualified name (too many dotted names): %s", strings.Join(parts, "."))
}

// wholeRow binds a whole-row reference, t.* or t.
func (b *Binder) wholeRow(s *scope, parts []string, location int32) (expr.Expr, error) {
	schema := types.OID(0)
	if len(parts) > 1 {
		schema = b.FindSchema(parts[len(parts)-2])
	}
	item, level, err := b.relation(s, schema, parts[len(parts)-1], location)
	if err != nil {
		return nil, err
	}
	if item == nil {
		return nil, b.missingTable(s, strings.Join(parts, "."), location)
	}
	return b.rowOf(s, level, item, location)
}

// rowOf returns the row value of a FROM item: a composite for a table, the scalar itself for a scalar function, and otherwise a
// record.
func (ct *columnTable) rowOf(s, level *scope, item *source, location int32) (expr.Expr, error) {
	if f, ok := item.item.(*logical.FunctionRef); ok && len(f.Calls) == 1 && f.Calls[0].Columns == 1 && !f.Ordinality {
		if e := f.Calls[0].Expr; e.Type().BaseType().Kind != types.Composite && e.Type() != types.Record {
			return ct.columnExpr(level, s, item, &item.cols[0]), nil
		}
	}
	r := &expr.Row{Typing: expr.Of(types.Record), Whole: true, Item: item.name}
	for i := range item.cols {
		c := &item.cols[i]
		if c.Hidden && c.Number < 0 || c.Shadow {
			continue
		}
		r.Fields = append(r.Fields, ct.columnExpr(level, s, item, c))
		r.Names = append(r.Names, c.Name)
	}
	rel := (*desc.Relation)(nil)
	switch f := item.item.(type) {
	case *logical.TableRef:
		rel = f.Relation
	case *logical.SubqueryRef:
		rel = f.View
	case nil: // the table of a columnScope
		ct.typeWholeRow(r, ct.Catalog.RelationNamed(item.schema, item.name))
	}
	if rel != nil && rel.Kind == desc.SequenceKind {
		return nil, pgerr.Newf(pgerr.WrongObjectType, "relation \"%s\" does not have a composite type", rel.Name)
	}
	if rel != nil && rel.RowType != 0 {
		if t := ct.Catalog.Type(rel.RowType); t != nil {
			r.Typing = expr.Of(t)
		}
	}
	switch f := item.item.(type) {
	case *logical.SubqueryRef:
		if f.Row != nil {
			r.Typing = expr.Of(f.Row)
		}
	case *logical.FunctionRef:
		if t := f.Calls[0].Expr.Type(); len(f.Calls) == 1 && !f.Ordinality && t.BaseType().Kind == types.Composite {
			r.Typing = expr.Of(t)
		}
	}
	if item.exists != nil {
		r.Of = item.exists
		ct.noteOuter(r.Of, s)
	}
	if item.maybe {
		r.Of = ct.markOf(s, level, item)
	}
	return r, nil
}

// markOf returns a column that is null only where an outer join has null-extended the item.
func (ct *columnTable) markOf(s, level *scope, item *source) expr.Expr {
	var mark *logical.Mark
	switch f := item.item.(type) {
	case *logical.TableRef:
		for _, c := range f.Cols {
			if c.Number == systemColumns[0].Number {
				return ct.columnExpr(s, s, item, &c)
			}
		}
	case *logical.SubqueryRef:
		mark = &f.Mark
	case *logical.CTERef:
		mark = &f.Mark
	case *logical.FunctionRef:
		mark = &f.Mark
	case *logical.ValuesRef:
		mark = &f.Mark
	}
	if mark == nil {
		return nil
	}
	if *mark == 0 {
		*mark = logical.Mark(ct.newColumn(level.q))
	}
	c := &expr.Column{Typing: expr.Bool(), ID: expr.ColumnID(*mark), Name: "mark"}
	ct.noteOuter(c, s)
	return c
}

func (b *Binder) fieldOf(e expr.Expr, name string, location int32) (expr.Expr, error) {
	t := e.Type().BaseType()
	whole, _ := e.(*expr.Row)
	if whole != nil && whole.Whole { // of a table: it is the column
		if i := slices.Index(whole.Names, name); i >= 0 {
			return whole.Fields[i], nil
		}
	}
	for i, f := range t.Fields {
		if f.Name == name || b.stored && name == token.AttributeName(t.Rel, f.Number) {
			if whole != nil && whole.Whole && len(whole.Fields) == len(t.Fields) {
				return whole.Fields[i], nil
			}
			return &expr.Field{Typing: expr.Typing{T: f.Type, M: f.Mod, C: f.Collation()}, Arg: e, Index: i, Name: f.Name}, nil
		}
	}
	if r, ok := e.(*expr.Row); ok {
		for i, n := range r.Names {
			if n == name {
				return r.Fields[i], nil
			}
		}
		for i, f := range r.Fields {
			if len(r.Names) == 0 && name == "f"+strconv.Itoa(i+1) {
				return f, nil
			}
		}
	}
	if whole != nil && whole.Item != "" {
		return nil, b.Errorf(location, pgerr.UndefinedColumn, "column %s.%s does not exist", whole.Item, name)
	}
	if t == types.Record {
		if f := b.recordField(e, name); f != nil {
			return f, nil
		}
		return nil, b.Errorf(location, pgerr.UndefinedColumn, "could not identify column \"%s\" in record data type", name)
	}
	if t.Kind != types.Composite {
		return nil, b.Errorf(location, pgerr.WrongObjectType, "column notation .%s applied to type %s, which is not a composite type", name, b.FormatType(e.Type()))
	}
	return nil, b.Errorf(location, pgerr.UndefinedColumn, "column \"%s\" not found in data type %s", name, b.FormatType(e.Type()))
}

// computed binds row.f as the call f(row), or returns nil if there is no such function. node is the parse node of the row.
func (b *Binder) computed(s *scope, row expr.Expr, node *pg.Node, name string, before mark) (expr.Expr, error) {
	if b.stored || len(b.LookupFunctions(name)) == 0 {
		return nil, nil
	}
	f := &pg.Node{Node: &pg.Node_String_{String_: &pg.String{Sval: name}}}
	call := &pg.FuncCall{Funcname: []*pg.Node{f}, Args: []*pg.Node{node}, Location: Location(node)}
	e, err := b.callWith(s, call, []expr.Expr{row}, []string{""}, before)
	if said, ok := err.(*pgerr.Error); ok && (said.Code == pgerr.UndefinedFunction || said.Code == pgerr.AmbiguousFunction) {
		return nil, nil
	}
	return e, err
}

// indirection binds a value with the fields and subscripts that follow it.
func (b *Binder) indirection(s *scope, arg *pg.Node, list []*pg.Node) (expr.Expr, error) {
	before, location := b.mark(s), Location(arg)
	e, err := b.expr(s, arg)
	if err != nil {
		return nil, err
	}
	for i := 0; i < len(list); {
		switch n := list[i].Node.(type) {
		case *pg.Node_String_:
			field, missing := b.fieldOf(e, n.String_.Sval, location)
			if missing != nil {
				if field, err = b.computed(s, e, arg, n.String_.Sval, before); field == nil || err != nil {
					return nil, cmp.Or(err, missing)
				}
			}
			e = field
			i++
		case *pg.Node_AStar:
			return nil, b.Errorf(location, pgerr.SyntaxError, "row expansion via \"*\" is not supported here")
		default:
			var subs []*pg.A_Indices
			for i < len(list) && list[i].GetAIndices() != nil {
				subs = append(subs, list[i].GetAIndices())
				i++
			}
			var err error
			if e, err = b.subscript(s, e, subs, location); err != nil {
				return nil, err
			}
		}
	}
	return e, nil
}
