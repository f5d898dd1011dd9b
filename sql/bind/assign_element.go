package bind

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// part is the part of a column that is assigned to, such as a[i], a[i:j] or (c).f, nested to any depth.
type part struct {
	path  []*pg.Node
	where int32
	name  string // of the column or field that holds the part
	field bool   // the part is a field
	t     *types.Type
	mod   int32
}

// partOf finds the type of a part.
func (b *Binder) partOf(c *desc.Column, path []*pg.Node, where int32) (*part, error) {
	p := &part{path: path, where: where, name: c.Name, t: b.Catalog.Type(c.Type), mod: c.Mod}
	for len(path) > 0 {
		t, mod := p.t, p.mod
		if t.Kind == types.Domain {
			t, mod = underDomains(t)
		}
		if name := path[0].GetString_().GetSval(); name != "" {
			i := b.fieldCalled(t, name)
			switch {
			case t.Kind != types.Composite:
				return nil, b.Errorf(where, pgerr.DatatypeMismatch, "cannot assign to field \"%s\" of column \"%s\" because its type %s is not a composite type", name, p.name, b.FormatType(p.t))
			case i < 0:
				return nil, b.Errorf(where, pgerr.UndefinedColumn, "cannot assign to field \"%s\" of column \"%s\" because there is no such column in data type %s", name, p.name, b.FormatType(p.t))
			}
			p.name, p.field, p.t, p.mod, path = t.Fields[i].Name, true, t.Fields[i].Type, t.Fields[i].Mod, path[1:]
			continue
		}
		if t == types.JSONB {
			p.t, p.mod, p.field = types.JSONB, -1, false
			path = path[len(subscripts(path)):]
			continue
		}
		if f := t.Root().Form; f != nil && f.Store != nil {
			p.t, p.mod, p.field = types.Text, -1, false
			path = path[len(subscripts(path)):]
			continue
		}
		switch {
		case t.IsVector():
			return nil, b.Errorf(where, pgerr.CannotCoerce, "cannot cast type %s to %s", b.FormatType(b.Catalog.Type(t.Elem.Array)), b.FormatType(t))
		case !t.IsArray() && !t.FixedArray():
			return nil, b.Errorf(where, pgerr.DatatypeMismatch, "cannot subscript type %s because it does not support subscripting", b.FormatType(p.t))
		}
		subs := subscripts(path)
		path = path[len(subs):]
		p.field, p.t, p.mod = false, t.Elem, mod
		if slices.ContainsFunc(subs, func(i *pg.A_Indices) bool { return i.IsSlice }) {
			p.t = t
		}
	}
	return p, nil
}

// partDefault refuses DEFAULT for a part of a column.
func (b *Binder) partDefault(path []*pg.Node, where int32) error {
	if path[0].GetAIndices() != nil {
		return b.Errorf(where, pgerr.FeatureNotSupported, "cannot set an array element to DEFAULT")
	}
	return b.Errorf(where, pgerr.FeatureNotSupported, "cannot set a subfield to DEFAULT")
}

// fieldCalled is like fieldNamed, but also accepts a token of a stored statement.
func (b *Binder) fieldCalled(t *types.Type, name string) int {
	return slices.IndexFunc(t.Fields, func(f types.Field) bool {
		return f.Name == name || b.stored && name == token.AttributeName(t.Rel, f.Number)
	})
}

// steps decomposes the result of storePart into the path to the assigned part and its value.
func (b *Binder) steps(e expr.Expr, path []*pg.Node) (list []logical.Step, part expr.Expr) {
	for len(path) > 0 {
		for c, ok := e.(*expr.Cast); ok && c.Method == expr.ToDomain; c, ok = e.(*expr.Cast) {
			e = c.Arg
		}
		if row, ok := e.(*expr.Row); ok {
			i := b.fieldCalled(row.T, path[0].GetString_().GetSval())
			list, e, path = append(list, logical.Step{Row: row.T, Field: i}), row.Fields[i], path[1:]
			continue
		}
		x := e.(*expr.Subscript)
		list, e, path = append(list, logical.Step{Lower: x.Lower, Upper: x.Upper, Slice: x.Slice}), x.Assign, path[len(subscripts(path)):]
	}
	return list, e
}

func fieldNamed(t *types.Type, name string) int {
	return slices.IndexFunc(t.Fields, func(f types.Field) bool { return f.Name == name })
}

// subscripts returns the leading subscripts of a path.
func subscripts(path []*pg.Node) []*pg.A_Indices {
	var list []*pg.A_Indices
	for _, n := range path {
		x := n.GetAIndices()
		if x == nil {
			break
		}
		list = append(list, x)
	}
	return list
}

// insertParts returns the parts that a column list names, with nil for a whole column.
func (b *Binder) insertParts(rel *desc.Relation, columns []int16, paths [][]*pg.Node, where []int32) ([]*part, error) {
	out := make([]*part, len(columns))
	for i, path := range paths {
		if len(path) == 0 {
			continue
		}
		var err error
		if out[i], err = b.partOf(&rel.Columns[columns[i]-1], path, where[i]); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// assignPart is like assign for a column or a part of one. Subscripts are bound when the part is stored. If the value has the
// wrong type, errors in the subscripts are reported first.
func (b *Binder) assignPart(s *scope, e expr.Expr, rel *desc.Relation, column int16, p *part, at int32) (expr.Expr, error) {
	if p == nil {
		return b.assign(e, rel, column, at)
	}
	e, err := b.fitPart(e, p, at)
	if err == nil {
		return e, nil
	}
	for _, n := range p.path {
		for _, i := range []*pg.Node{n.GetAIndices().GetLidx(), n.GetAIndices().GetUidx()} {
			if i == nil {
				continue
			}
			if _, err := b.expr(s, i); err != nil {
				return nil, err
			}
		}
	}
	return nil, err
}

func (b *Binder) fitPart(e expr.Expr, p *part, at int32) (expr.Expr, error) {
	if !b.CanCoerce(e.Type(), p.t, types.Assignment) {
		text := "subscripted assignment to \"%s\" requires type %s but expression is of type %s"
		if p.field {
			text = "subfield \"%s\" is of type %s but expression is of type %s"
		}
		return nil, b.Errorf(p.where, pgerr.DatatypeMismatch, text, p.name, b.FormatType(p.t), b.FormatType(e.Type())).
			WithHint("You will need to rewrite or cast the expression.")
	}
	return b.Coerce(e, p.t, p.mod, types.Assignment, at)
}

// storePart returns a copy of a value in which the part at the end of a path is replaced.
func (b *Binder) storePart(s *scope, whole expr.Expr, path []*pg.Node, value expr.Expr, where int32) (expr.Expr, error) {
	if len(path) == 0 {
		return value, nil
	}
	t, mod := whole.Type(), whole.Mod()
	if t.Kind == types.Domain {
		root, m := underDomains(t)
		var under expr.Expr = &expr.Cast{Typing: expr.Typing{T: root, M: m, C: whole.Collation()}, Arg: whole, Method: expr.Relabel, Form: expr.Implied}
		if c, ok := whole.(*expr.Cast); ok && c.Method == expr.ToDomain && c.Form == expr.Implied {
			under = c.Arg // another part was stored before this one: the domain checks both together
		}
		e, err := b.storePart(s, under, path, value, where)
		if err != nil {
			return nil, err
		}
		return &expr.Cast{Typing: expr.Typing{T: t, M: -1, C: whole.Collation()}, Arg: e, Method: expr.ToDomain, Form: expr.Implied}, nil
	}
	if name := path[0].GetString_().GetSval(); name != "" {
		row, at := &expr.Row{Typing: expr.Of(t), Form: expr.Implied}, b.fieldCalled(t, name)
		for i, f := range t.Fields {
			var e expr.Expr = &expr.Field{Typing: expr.Typing{T: f.Type, M: f.Mod, C: f.Type.Collation}, Arg: whole, Index: i, Name: f.Name}
			if i == at {
				var err error
				if e, err = b.storePart(s, e, path[1:], value, where); err != nil {
					return nil, err
				}
			}
			row.Fields, row.Names = append(row.Fields, e), append(row.Names, f.Name)
		}
		return row, nil
	}
	subs := subscripts(path)
	e, err := b.subscript(s, whole, subs, where)
	if err != nil {
		return nil, err
	}
	if value, err = b.storePart(s, e, path[len(subs):], value, where); err != nil {
		return nil, err
	}
	out := *e.(*expr.Subscript)
	out.Assign, out.Typing = value, expr.Typing{T: t, M: mod, C: whole.Collation()}
	return &out, nil
}

// assignElement binds SET a[i] = v and SET c.f = v: the column with that part replaced.
func (b *Binder) assignElement(s *scope, rel *desc.Relation, number int16, r *pg.ResTarget, value expr.Expr, out []logical.Assign, before int) (expr.Expr, error) {
	p, err := b.partOf(&rel.Columns[number-1], r.Indirection, r.Location)
	if err != nil {
		return nil, err
	}
	var whole expr.Expr
	name := rel.Columns[number-1].Name
	if v := b.through[rel]; b.stored && v != nil {
		n, _ := v.view.Column(name)
		name = token.ColumnName(n)
	} else if b.stored {
		name = token.ColumnName(number)
	}
	if before >= 0 {
		whole = out[before].Expr
	} else if whole, err = b.field(s, s, s.items[0], name, r.Location); err != nil { // the target table's column, even if another table has one of this name
		return nil, err
	}
	if value, err = b.assignPart(s, value, rel, number, p, Location(r.Val)); err != nil {
		return nil, err
	}
	return b.storePart(s, whole, p.path, value, r.Location)
}
