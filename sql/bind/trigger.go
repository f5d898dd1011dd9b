package bind

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/internal/pgerr"
	"datapunk/sql/deparse"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// TriggerColumns returns the columns that a trigger's WHEN condition can reference: those of the new row and then those of the
// old row, each followed by tableoid.
func TriggerColumns(rel *desc.Relation, typeOf func(types.OID) *types.Type) []logical.Col {
	fresh := StoredColumns(rel, typeOf)
	table := systemColumns[0]
	table.ID, table.Number, table.Hidden = firstStored+expr.ColumnID(len(fresh)), desc.TableColumn, false
	table.Of = rel.OID
	fresh = append(fresh, table)
	old := slices.Clone(fresh)
	for i := range old {
		old[i].ID += expr.ColumnID(len(fresh))
		old[i].Number += desc.OldColumn
	}
	return append(fresh, old...)
}

// StoreTriggerCondition binds the condition of a trigger to stored form.
func (b *Binder) StoreTriggerCondition(rel *desc.Relation, t *desc.TriggerDef, node *pg.Node) error {
	cols := TriggerColumns(rel, b.Catalog.Type)
	q := &query{out: &logical.Query{}, outer: map[expr.ColumnID]bool{}, clause: inTriggerWhen}
	s := &scope{q: q, noOuter: true}
	row := b.Catalog.Type(rel.RowType)
	for i, name := range []string{"new", "old"} {
		each := len(cols) / 2
		list := slices.DeleteFunc(slices.Clone(cols[i*each:][:each]), func(c logical.Col) bool {
			n := c.Number % desc.OldColumn
			return n != desc.TableColumn && !rel.Columns[n-1].InRowType()
		})
		last := &list[len(list)-1]
		last.Number, last.Hidden = systemColumns[0].Number, true
		s.items = append(s.items, &source{name: name, cols: list, item: &logical.SubqueryRef{Row: row}, named: true, reach: true})
	}
	e, err := b.expr(s, node)
	if err == nil {
		e, err = b.toBool(e, "WHEN", Location(node))
	}
	if err != nil {
		return err
	}
	if expr.HasSubquery(e) {
		return b.Errorf(Location(node), pgerr.FeatureNotSupported, "cannot use subquery in trigger WHEN condition")
	}
	if err := b.whenColumns(rel, t, e, cols[0].ID); err != nil {
		return err
	}
	text, err := deparse.Stored(e, func(id expr.ColumnID) (int16, bool) { return cols[id-cols[0].ID].Number, true })
	t.When = token.KeepRows(text, rel.RowType)
	for _, n := range token.Columns(text) {
		on := desc.Need{On: desc.ID{Class: desc.ClassRelation, OID: rel.OID, Sub: n % desc.OldColumn}}
		if on.On.Sub > 0 && int(on.On.Sub) <= len(rel.Columns) && !slices.Contains(t.Depends, on) {
			t.Depends = append(t.Depends, on)
		}
	}
	return err
}

// whenColumns rejects references to OLD and NEW that the kind of trigger does not allow.
func (b *Binder) whenColumns(rel *desc.Relation, t *desc.TriggerDef, e expr.Expr, first expr.ColumnID) (err error) {
	expr.Walk(e, func(e expr.Expr) bool {
		c, ok := e.(*expr.Column)
		if !ok || err != nil {
			return err == nil
		}
		i := int(c.ID - first)
		old := i > len(rel.Columns)
		at := c.Position - 1
		switch {
		case t.Type&desc.ForRow == 0:
			err = b.Errorf(at, pgerr.InvalidObjectDefinition, "statement trigger's WHEN condition cannot reference column values")
		case old && t.Type&desc.OnInsert != 0:
			err = b.Errorf(at, pgerr.InvalidObjectDefinition, "INSERT trigger's WHEN condition cannot reference OLD values")
		case !old && t.Type&desc.OnDelete != 0:
			err = b.Errorf(at, pgerr.InvalidObjectDefinition, "DELETE trigger's WHEN condition cannot reference NEW values")
		case !old && t.Type&desc.Before != 0 && i == len(rel.Columns):
			err = b.Errorf(at, pgerr.FeatureNotSupported, "BEFORE trigger's WHEN condition cannot reference NEW system columns")
		case !old && t.Type&desc.Before != 0 && rel.Columns[i].Generated:
			detail := "Column \"" + rel.Columns[i].Name + "\" is a generated column."
			if c.Position == 0 {
				detail = "A whole-row reference is used and the table contains generated columns."
			}
			err = b.Errorf(at, pgerr.InvalidObjectDefinition, "BEFORE trigger's WHEN condition cannot reference NEW generated columns").WithDetail("%s", detail)
		}
		return err == nil
	})
	return err
}

// isMigrating reports whether a table has the triggers of an online schema migration.
func (b *Binder) isMigrating(rel *desc.Relation) bool {
	return slices.ContainsFunc(rel.Triggers, func(oid types.OID) bool {
		return b.Catalog.Get(desc.ClassTrigger, oid).(*desc.TriggerDef).MaintainsShadows()
	})
}

// insteadOf reports whether a view has an INSTEAD OF trigger for a command.
func (b *Binder) insteadOf(rel *desc.Relation, verb string) bool {
	event := map[string]desc.Fires{"insert into": desc.OnInsert, "copy to": desc.OnInsert, "update": desc.OnUpdate, "delete from": desc.OnDelete}[verb]
	return rel.Kind == desc.ViewKind && event != 0 && slices.ContainsFunc(rel.Triggers, func(oid types.OID) bool {
		return b.Catalog.Get(desc.ClassTrigger, oid).(*desc.TriggerDef).On(desc.ForRow | desc.InsteadOf | event)
	})
}

// transitionRef binds a reference to a transition table, whose rows a function returns.
func (b *Binder) transitionRef(s *scope, f *function.Func, n *pg.RangeVar) (logical.FromItem, error) {
	b.Catalog.Type(f.Return.OID) // makes the plan depend on the table
	call := &expr.Call{Typing: expr.Of(f.Return), Func: f}
	ref := &logical.FunctionRef{Alias: n.Relname}
	var aliases []string
	if n.Alias != nil {
		ref.Alias, ref.Aliased, aliases = n.Alias.Aliasname, true, Names(n.Alias.Colnames)
	}
	for i, c := range f.Return.Fields {
		if i < len(aliases) {
			c.Name = aliases[i]
		}
		ref.Cols = append(ref.Cols, logical.Col{ID: b.newColumn(s.q), Name: c.Name, Type: c.Type, Mod: c.Mod, Collation: c.Collation(), Number: int16(i + 1)})
	}
	ref.Calls = []logical.FunctionCall{{Expr: call, Columns: len(ref.Cols)}}
	s.items = append(s.items, &source{name: ref.Alias, cols: ref.Cols, item: ref, visible: true, named: true, reach: true})
	return ref, nil
}
