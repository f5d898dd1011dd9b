package ddl

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// rowTypeOf resolves the composite type of a typed table.
func (b *Binder) rowTypeOf(n *pg.TypeName) (*desc.Relation, error) {
	t, _, err := b.TypeName(n)
	if err != nil {
		pgerr.Of(err).Position = 0
		return nil, err
	}
	if r := b.Catalog.Relation(t.Rel); t.Kind == types.Composite && r.Kind == desc.CompositeRel {
		return r, nil
	}
	return nil, pgerr.Newf(pgerr.WrongObjectType, "type %s is not a composite type", b.FormatType(t))
}

// typedColumns returns the columns that a typed table takes from its type.
func typedColumns(of *desc.Relation) []desc.Column {
	var list []desc.Column
	for _, c := range of.Columns {
		if !c.Dropped {
			list = append(list, desc.Column{Name: c.Name, Type: c.Type, Mod: c.Mod, Collation: c.Collation, Dims: c.Dims})
		}
	}
	return list
}

// typedOptions applies WITH OPTIONS to a column of a typed table.
func (b *Binder) typedOptions(columns []desc.Column, defs []*pg.ColumnDef, d *pg.ColumnDef) error {
	i := slices.IndexFunc(columns, func(c desc.Column) bool { return c.Name == d.Colname })
	switch {
	case i < 0:
		return pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" does not exist", d.Colname)
	case defs[i].Colname != "":
		return pgerr.Newf(pgerr.DuplicateColumn, "column \"%s\" specified more than once", d.Colname)
	}
	defs[i] = d
	return nil
}

// typedTables returns the typed tables of a composite type. Without CASCADE it fails if there are any.
func (b *Binder) typedTables(r *desc.Relation, cascade bool) ([]types.OID, error) {
	var list []types.OID
	for _, id := range b.Catalog.Dependents(desc.ID{Class: desc.ClassType, OID: r.RowType}) {
		if t := b.Catalog.Relation(id.OID); id.Class == desc.ClassRelation && t != nil && t.OfType == r.RowType {
			list = append(list, t.OID)
		}
	}
	if len(list) > 0 && !cascade {
		return nil, pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot alter type \"%s\" because it is the type of a typed table", r.Name).
			WithHint("Use ALTER ... CASCADE to alter the typed tables too.")
	}
	return list, nil
}

// typed binds an action of ALTER TYPE for each typed table of the type.
func (b *Binder) typed(a *logical.Alter, c *pg.AlterTableCmd) error {
	tables, err := b.typedTables(a.Bound, c.Behavior == pg.DropBehavior_DROP_CASCADE)
	if err != nil {
		return err
	}
	for _, oid := range tables {
		i := slices.IndexFunc(a.Typed, func(t *logical.Alter) bool { return t.Bound.OID == oid })
		if i < 0 {
			i = len(a.Typed)
			a.Typed = append(a.Typed, &logical.Alter{What: "TABLE", Bound: b.Catalog.Relation(oid)})
		}
		t := &alteration{b: b, rel: a.Typed[i].Bound, columns: slices.Clone(a.Typed[i].Bound.Columns), typed: true}
		list, err := t.action(c)
		if err != nil {
			return err
		}
		a.Typed[i].Actions = append(a.Typed[i].Actions, list...)
	}
	return nil
}

// checkTypedTable rejects the actions that are not allowed on a typed table.
func (t *alteration) checkTypedTable(c *pg.AlterTableCmd) error {
	what := map[pg.AlterTableType]string{pg.AlterTableType_AT_AddColumn: "add column to", pg.AlterTableType_AT_DropColumn: "drop column from",
		pg.AlterTableType_AT_AlterColumnType: "alter column type of", pg.AlterTableType_AT_AddInherit: "change inheritance of",
		pg.AlterTableType_AT_DropInherit: "change inheritance of"}[c.Subtype]
	if what == "" || t.rel.OfType == 0 || t.typed {
		return nil
	}
	return pgerr.Newf(pgerr.WrongObjectType, "cannot %s typed table", what)
}

// ofType binds ALTER TABLE … OF: the columns must be those of the type.
func (t *alteration) ofType(n *pg.TypeName) (logical.Action, error) {
	of, err := t.b.rowTypeOf(n)
	if err != nil {
		return nil, err
	}
	have := slices.DeleteFunc(slices.Clone(t.columns), func(c desc.Column) bool { return c.Dropped })
	for i, want := range typedColumns(of) {
		switch {
		case i >= len(have):
			return nil, pgerr.Newf(pgerr.DatatypeMismatch, "table is missing column \"%s\"", want.Name)
		case have[i].Name != want.Name:
			return nil, pgerr.Newf(pgerr.DatatypeMismatch, "table has column \"%s\" where type requires \"%s\"", have[i].Name, want.Name)
		case have[i].Type != want.Type || have[i].Mod != want.Mod || have[i].Collation != want.Collation:
			return nil, pgerr.Newf(pgerr.DatatypeMismatch, "table \"%s\" has different type for column \"%s\"", t.rel.Name, want.Name)
		}
	}
	if n := len(typedColumns(of)); n < len(have) {
		return nil, pgerr.Newf(pgerr.DatatypeMismatch, "table has extra column \"%s\"", have[n].Name)
	}
	if len(t.rel.Parents) > 0 {
		return nil, pgerr.New(pgerr.WrongObjectType, "typed tables cannot inherit")
	}
	return &logical.SetMark{OfType: &of.RowType}, nil
}
