package bind

import (
	"cmp"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/deparse"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/format"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// mayRetype looks at the types that columns get before anything is done, and so at the columns as they are. It gives the names of
// the other columns that the new values are made of.
func (b *Binder) mayRetype(a *logical.Alter, nodes []*pg.Node) (read []string, err error) {
	var changed []string
	for _, n := range nodes {
		c := n.GetAlterTableCmd()
		if c.Subtype != pg.AlterTableType_AT_AlterColumnType {
			continue
		}
		t := &alteration{b: b, rel: a.Bound, columns: slices.Clone(a.Bound.Columns), only: a.Only}
		if err := cmp.Or(permitted(t.rel, c.Subtype), t.keepsType(c)); err != nil {
			return nil, err
		}
		r, err := t.retype(c)
		if err != nil {
			return nil, err
		}
		ids := map[expr.ColumnID]bool{}
		expr.Columns(r.value, ids)
		for _, col := range r.scope.items[0].cols {
			if ids[col.ID] {
				read = append(read, col.Name)
			}
		}
		changed = append(changed, c.Name)
	}
	return slices.DeleteFunc(read, func(name string) bool { return slices.Contains(changed, name) }), nil
}

// retyping is what ALTER COLUMN … TYPE makes of a column.
type retyping struct {
	*logical.SetType
	column *desc.Column
	to     *types.Type
	scope  *scope
	value  expr.Expr // before it is cast
}

// retype binds ALTER COLUMN … TYPE as far as it can be refused without a look at what the column has besides.
func (t *alteration) retype(c *pg.AlterTableCmd) (*retyping, error) {
	b, d := t.b, c.Def.GetColumnDef()
	s := b.columnScope(t.rel.Schema, t.rel.Name, t.rel.Columns) // as they are before the statement
	s.q.clause = inTransform
	var e expr.Expr
	if d.RawDefault != nil {
		var err error
		if e, err = b.expr(s, d.RawDefault); err != nil {
			return nil, err
		}
	}
	n, col, err := t.column(c.Name)
	if err != nil {
		return nil, err
	}
	if col.Generated && d.RawDefault != nil {
		return nil, pgerr.New(pgerr.InvalidColumnDefinition, "cannot specify USING when altering type of generated column").
			WithDetail("Column \"%s\" is a generated column.", col.Name)
	}
	to, mod, err := b.TypeName(d.TypeName)
	if err != nil {
		pgerr.Of(err).Position = 0
		return nil, err
	}
	if to.Kind == types.Pseudo {
		return nil, pgerr.Newf(pgerr.InvalidTableDefinition, "column \"%s\" has pseudo-type %s", col.Name, b.typeName(to))
	}
	a := &logical.SetType{Column: n, Type: to.OID, Mod: mod, Collation: to.Collation, Explicit: d.RawDefault != nil}
	if d.CollClause != nil {
		if a.Collation, err = b.Collation(names(d.CollClause.Collname), d.CollClause.Location); err != nil {
			return nil, err
		}
	}
	if d.RawDefault == nil {
		if e, err = b.column(s, col.Name, -1); err != nil {
			return nil, err
		}
	} else if !t.only && len(t.rel.Children) > 0 && wholeRow(e) {
		return nil, pgerr.New(pgerr.FeatureNotSupported, "cannot convert whole-row table reference").
			WithDetail("USING expression contains a whole-row table reference.")
	}
	r := &retyping{SetType: a, column: col, to: to, scope: s, value: e}
	if t.rel.Source != nil { // there are no values to convert
		return r, nil
	}
	if !b.canCoerce(e.Type(), to, types.Assignment) {
		if d.RawDefault != nil {
			return nil, pgerr.Newf(pgerr.DatatypeMismatch, "result of USING clause for column \"%s\" cannot be cast automatically to type %s", col.Name, b.typeName(to)).
				WithHint("You might need to add an explicit cast.")
		}
		x := pgerr.Newf(pgerr.DatatypeMismatch, "column \"%s\" cannot be cast automatically to type %s", col.Name, b.typeName(to))
		if col.Generated {
			return nil, x
		}
		using := b.typeName(to)
		if d.TypeName != nil {
			using = b.typeNameMod(to, mod)
		}
		return nil, x.WithHint("You might need to specify \"USING %s::%s\".", format.QuoteIdent(col.Name), using)
	}
	return r, nil
}

func (t *alteration) setType(c *pg.AlterTableCmd) ([]logical.Action, error) {
	b, d := t.b, c.Def.GetColumnDef()
	if n, col, _ := t.column(c.Name); n > 0 && int(n) <= len(t.rel.Columns) {
		if old := &t.rel.Columns[n-1]; old.Type != col.Type || old.Mod != col.Mod {
			return nil, pgerr.Newf(pgerr.FeatureNotSupported, "cannot alter type of column \"%s\" twice", c.Name)
		}
	}
	r, err := t.retype(c)
	if err != nil {
		return nil, err
	}
	a, col, to, s := r.SetType, r.column, r.to, r.scope
	if t.rel.Source != nil {
		return one(a), nil
	}
	e, err := b.coerce(r.value, to, a.Mod, types.Assignment, -1)
	if err != nil {
		return nil, err
	}
	if _, same := e.(*expr.Column); !same || d.RawDefault != nil {
		if a.Using, _, err = b.store(s, e); err != nil {
			return nil, err
		}
	}
	if col.Default, err = b.DefaultAs(col, to, a.Mod); err != nil {
		return nil, err
	}
	col.Type, col.Mod, col.Collation = to.OID, a.Mod, a.Collation
	also, err := t.retyped(a.Column, col, d.TypeName)
	return append(one(a), also...), err
}

// DefaultAs is a column's default, cast to the column's new type.
func (b *Binder) DefaultAs(col *desc.Column, to *types.Type, mod int32) (stored string, err error) {
	if col.Default == "" || col.Generated {
		return col.Default, nil
	}
	old, err := b.Stored(col.Default, nil)
	if err != nil {
		return "", err
	}
	if !b.canCoerce(old.Type(), to, types.Assignment) {
		return "", pgerr.Newf(pgerr.DatatypeMismatch, "default for column \"%s\" cannot be cast automatically to type %s", col.Name, b.typeName(to))
	}
	if old, err = b.coerce(old, to, mod, types.Assignment, -1); err != nil {
		return "", err
	}
	return deparse.Stored(old, func(expr.ColumnID) (int16, bool) { return 0, false })
}
