package ddl

import (
	"cmp"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/logical"

	pg "github.com/pganalyze/pg_query_go/v6"
)

func (b *Binder) createComposite(n *pg.CompositeTypeStmt) (logical.Utility, error) {
	c := &logical.CreateComposite{Name: n.Typevar.Relname}
	var err error
	if c.Schema, c.Temp, err = b.typeSchema(n.Typevar); err != nil {
		return nil, err
	}
	if err := checkColumnCount(len(n.Coldeflist)); err != nil {
		return nil, err
	}
	t := &alteration{b: b, rel: &desc.Relation{Name: c.Name}}
	for _, e := range n.Coldeflist {
		d := e.GetColumnDef()
		if _, _, err := t.column(d.Colname); err == nil {
			return nil, pgerr.Newf(pgerr.DuplicateColumn, "column \"%s\" specified more than once", d.Colname)
		}
		if err := t.attribute(d); err != nil {
			return nil, err
		}
	}
	c.Columns = t.columns
	return c, nil
}

// attribute adds an attribute to a composite type. It has only a type and a collation.
func (t *alteration) attribute(d *pg.ColumnDef) error {
	c, serial, err := t.b.columnDef(d, len(t.columns))
	if err = cmp.Or(err, checkColumnCount(len(t.columns)+1)); err != nil {
		return err
	}
	if serial != nil {
		return t.b.Errorf(d.TypeName.Location, pgerr.UndefinedObject, "type \"%s\" does not exist", bind.Names(d.TypeName.Names)[0])
	}
	t.columns = append(t.columns, *c)
	return nil
}

// alterComposite binds ALTER TYPE with actions on attributes.
func (b *Binder) alterComposite(n *pg.AlterTableStmt) (logical.Utility, error) {
	a := &logical.Alter{What: "TYPE"}
	rel, _, err := b.alterTarget(n.Relation, false)
	if err != nil {
		return withoutPosition(nil, err)
	}
	if rel.Kind != desc.CompositeRel {
		return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a composite type", rel.Name)
	}
	a.Bound = rel
	t := &alteration{b: b, rel: rel, columns: append([]desc.Column(nil), rel.Columns...)}
	for _, c := range orderActions(n.Cmds, nil) {
		list, err := t.attributeAction(c)
		if err != nil {
			return nil, err
		}
		a.Actions = append(a.Actions, list...)
		if err := b.typed(a, c); err != nil {
			return nil, err
		}
	}
	return a, nil
}

func (t *alteration) attributeAction(c *pg.AlterTableCmd) ([]logical.Action, error) {
	switch c.Subtype {
	case pg.AlterTableType_AT_AddColumn:
		d := c.Def.GetColumnDef()
		if _, _, err := t.column(d.Colname); err == nil {
			return nil, pgerr.Newf(pgerr.DuplicateColumn, "column \"%s\" of relation \"%s\" already exists", d.Colname, t.rel.Name)
		}
		if err := t.attribute(d); err != nil {
			return nil, err
		}
		return one(&logical.AddColumn{Column: t.columns[len(t.columns)-1]}), nil
	case pg.AlterTableType_AT_DropColumn:
		return t.action(c)
	case pg.AlterTableType_AT_AlterColumnType:
		n, col, err := t.column(c.Name)
		if err != nil {
			return nil, err
		}
		made, _, err := t.b.columnDef(&pg.ColumnDef{Colname: c.Name, TypeName: c.Def.GetColumnDef().TypeName, CollClause: c.Def.GetColumnDef().CollClause}, int(n-1))
		if err != nil {
			pgerr.Of(err).Position = 0
			return nil, err
		}
		*col = *made
		return one(&logical.SetType{Column: n, Type: made.Type, Mod: made.Mod, Collation: made.Collation}), nil
	}
	return nil, pgerr.Unsupported("ALTER TYPE action %s", actionName(c))
}
