package ddl

import (
	"cmp"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// AddedSequences returns the table of an ALTER TABLE and, as a table definition, the added columns that need sequences; nil if there
// are none or the statement is invalid.
func (b *Binder) AddedSequences(n *pg.AlterTableStmt) (*desc.Relation, *logical.CreateTable) {
	adds := func(c *pg.AlterTableCmd) bool {
		return c.Subtype == pg.AlterTableType_AT_AddColumn && c.Def.GetColumnDef() != nil
	}
	cmds := orderActions(n.Cmds, nil)
	if n.Objtype != pg.ObjectType_OBJECT_TABLE && n.Objtype != pg.ObjectType_OBJECT_FOREIGN_TABLE || !slices.ContainsFunc(cmds, adds) {
		return nil, nil
	}
	rel, missing, err := b.alterTarget(n.Relation, n.MissingOk)
	if err != nil || missing != "" || !rel.IsTable() || b.checkOwner(rel) != nil {
		return nil, nil
	}
	made := &logical.CreateTable{Schema: rel.Schema, Name: rel.Name}
	exists := map[string]bool{}
	for i := range rel.Columns {
		exists[rel.Columns[i].Name] = !rel.Columns[i].Dropped
	}
	for _, c := range cmds {
		if c.Subtype == pg.AlterTableType_AT_DropColumn {
			delete(exists, c.Name)
		}
		d := c.Def.GetColumnDef()
		if !adds(c) || exists[d.Colname] {
			continue
		}
		exists[d.Colname] = true
		col, serial, err := b.columnDef(d, len(made.Columns))
		if err != nil || checkColumnCount(len(rel.Columns)+len(made.Columns)+1) != nil {
			return nil, nil
		}
		if made.Columns = append(made.Columns, *col); serial != nil {
			made.Serial = append(made.Serial, *serial)
		}
		for _, k := range d.Constraints {
			if k := k.GetConstraint(); k.Contype == pg.ConstrType_CONSTR_IDENTITY && b.identity(made, len(made.Columns)-1, k) != nil {
				return nil, nil
			}
		}
	}
	return rel, made
}

func (t *alteration) addColumn(c *pg.AlterTableCmd) ([]logical.Action, error) {
	b, d := t.b, c.Def.GetColumnDef()
	if t.rel.Bound != nil {
		return nil, pgerr.New(pgerr.WrongObjectType, "cannot add column to a partition")
	}
	if _, _, err := t.column(d.Colname); err == nil {
		if c.MissingOk {
			b.Noticef(pgerr.DuplicateColumn, "column \"%s\" of relation \"%s\" already exists, skipping", d.Colname, t.rel.Name)
			return nil, nil
		}
		return nil, pgerr.Newf(pgerr.DuplicateColumn, "column \"%s\" of relation \"%s\" already exists", d.Colname, t.rel.Name)
	}
	// Bind it as the only new column of a table that has all the others.
	place := len(t.columns)
	col, serial, err := b.columnDef(d, place)
	if err = cmp.Or(err, checkColumnCount(place+1)); err != nil {
		return nil, err
	}
	made := &logical.CreateTable{Name: t.rel.Name, Columns: append(t.columns, *col)}
	if serial != nil {
		made.Serial = append(made.Serial, *serial)
	}
	var scope *bind.TableScope
	if len(d.Constraints) > 0 {
		scope = b.TableScope(t.rel.Schema, t.rel.Name, made.Columns)
	}
	if err := b.constraintAttributes(d.Constraints); err != nil {
		return nil, err
	}
	if d.Fdwoptions != nil {
		if err := alterColumnOptions(&made.Columns[place], d.Fdwoptions); err != nil {
			return nil, err
		}
	}
	for _, k := range d.Constraints {
		if err := b.columnConstraint(scope, made, place, k.GetConstraint()); err != nil {
			return nil, err
		}
	}
	if made.Columns[place].NotNullDef.NoInherit {
		if err := checkNoInherit(made, place, t.rel.Partition != nil); err != nil {
			return nil, err
		}
	}
	t.columns = made.Columns
	a := &logical.AddColumn{Column: made.Columns[place], Constraints: made.Constraints}
	if len(made.Serial) > 0 {
		a.Serial = &made.Serial[0]
	}
	a.Column.NotNull = a.Column.NotNull || slices.ContainsFunc(a.Constraints, func(c logical.Constraint) bool { return c.Kind == 'p' })
	a.Volatile = a.Serial != nil || a.Column.Generated
	if !a.Volatile && a.Column.Default != "" {
		e, err := b.Stored(a.Column.Default, nil)
		if err != nil {
			return nil, err
		}
		a.Volatile = expr.Calls(e, func(f *function.Func) bool { return f.Volatility == function.Volatile })
	}
	return one(a), nil
}
