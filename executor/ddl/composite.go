package ddl

import (
	"cmp"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/executor/backfill"
	"datapunk/executor/table"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

func (x alterDDL) createComposite(u *logical.CreateComposite) error {
	schema, err := x.creationSchema(u.Schema, u.Temp)
	if err != nil {
		return err
	}
	if err := x.claimTypeName(schema, u.Name); err != nil {
		return err
	}
	if err := x.claimRelationName(schema, u.Name); err != nil {
		return err
	}
	if err := x.useTypes(u.Columns); err != nil {
		return err
	}
	r := &desc.Relation{Name: u.Name, Schema: schema, Owner: x.User, Kind: desc.CompositeRel, Persistence: desc.Permanent, Columns: u.Columns}
	for _, oid := range []*types.OID{&r.OID, &r.RowType, &r.RowArray} {
		var err error
		if *oid, err = x.Writer.NewOID(x.Context); err != nil {
			return err
		}
	}
	return x.Writer.Put(x.Context, r)
}

// attributeAction runs ADD ATTRIBUTE or ALTER ATTRIBUTE on a composite type.
func (x alterDDL) attributeAction(r *desc.Relation, a logical.Action) error {
	changed := r.Clone()
	switch a := a.(type) {
	case *logical.AddColumn:
		if err := x.useTypes([]desc.Column{a.Column}); err != nil {
			return err
		}
		if err := x.checkNotRecursive(r, a.Column.Type); err != nil {
			return err
		}
		changed.Columns = append(changed.Columns, a.Column)
	case *logical.SetType:
		if err := x.useTypes([]desc.Column{{Type: a.Type}}); err != nil {
			return err
		}
		if err := x.checkRowTypeUnused(r); err != nil {
			return err
		}
		if err := x.checkAttributeUsers(r, a.Column); err != nil {
			return err
		}
		c := &changed.Columns[a.Column-1]
		c.Type, c.Mod, c.Collation = a.Type, a.Mod, a.Collation
	default:
		return pgerr.Internal("ALTER TYPE with %T", a)
	}
	before := x.Writer.Snapshot()
	if err := x.Writer.Put(x.Context, changed); err != nil {
		return err
	}
	if a, ok := a.(*logical.SetType); ok {
		return x.rebindAttributeUsers(desc.ID{Class: desc.ClassRelation, OID: r.OID, Sub: a.Column}, before)
	}
	return x.convertRowTypeUsers(r)
}

// checkNotRecursive rejects a column whose type contains the relation's own row type.
func (x alterDDL) checkNotRecursive(r *desc.Relation, column types.OID) error {
	if t := x.Writer.Snapshot().Type(column); r.RowType != 0 && (derivesFrom(t, r.RowType) || containsType(t, r.RowType)) {
		return pgerr.Newf(pgerr.InvalidTableDefinition, "composite type %s cannot be made a member of itself", x.typeNamed(r.RowType))
	}
	return nil
}

// convertRowTypeUsers adapts the tables that store values of a relation's row type, after a column was added or
// dropped. old is the relation before the change. Readers adapt the stored values, so a table is normally rewritten only
// if it has an index on such values.
func (x alterDDL) convertRowTypeUsers(old *desc.Relation) error {
	var tables []types.OID
	if err := x.eachColumnOfType(old.RowType, func(t *desc.Relation, _ *desc.Column) error {
		if t.Source == nil && !slices.Contains(tables, t.OID) {
			tables = append(tables, t.OID)
		}
		return nil
	}); err != nil {
		return err
	}
	now := x.Writer.Snapshot().Relation(old.OID)
	s := &table.RecordConverter{Row: old.RowType, Find: x.Writer.Snapshot().Type}
	var before, after []int // the positions of the columns that are fields of the row type, before and after the change
	for i := range now.Columns {
		if i < len(old.Columns) && old.Columns[i].InRowType() {
			before = append(before, i)
		}
		if now.Columns[i].InRowType() {
			after, s.Places = append(after, i), append(s.Places, -1)
			if at := len(before) - 1; at >= 0 && before[at] == i {
				s.Places[len(after)-1] = at
			}
		}
	}
	if slices.Equal(before, after) {
		// The row type is unchanged, since only a migration's hidden shadow column was added or dropped.
		return nil
	}
	appended := len(after) > len(before) && slices.Equal(before, after[:len(before)])
	dropped := slices.IndexFunc(before, func(i int) bool { return now.Columns[i].Dropped })
	skippable := dropped >= 0 && slices.Equal(after, slices.Concat(before[:dropped], before[dropped+1:])) &&
		decodableWhenDropped(x.Writer.Snapshot().Type(old.Columns[before[dropped]].Type))
	unconverted := x.Writer.Snapshot()
	for _, oid := range tables {
		if appended || skippable {
			if done, err := x.keepStoredRecords(oid, old.RowType, dropped); err != nil {
				return err
			} else if done {
				continue
			}
		}
		if err := x.lock(oid, kv.AccessExclusive); err != nil {
			return err
		}
		if t := x.Writer.Snapshot().Relation(oid); t != nil {
			if err := x.backfill().Rewrite(t, t.Clone(), &backfill.Changes{Reshape: s}, nil); err != nil {
				return err
			}
		}
	}
	for _, oid := range tables {
		if unconverted.Relation(oid) == nil || x.Writer.Snapshot().Relation(oid) == nil {
			continue
		}
		if err := x.indexes().validateRebuiltGlobals(unconverted, oid); err != nil {
			return err
		}
	}
	return nil
}

// decodableWhenDropped reports whether a record with a field of type t can be decoded even after t has been dropped.
// The record must name a built-in type with the same physical layout (package record).
func decodableWhenDropped(t *types.Type) bool {
	return t != nil && (types.Builtin(t.OID) != nil || t.Schema != types.PgCatalog && t.Shape().Phys == t.Phys)
}

// keepStoredRecords avoids rewriting a table after a change of a row type that it stores. dropped is the position that
// a dropped attribute had among the type's fields, or -1 if an attribute was appended. It marks the affected columns, so
// that readers adapt old values (desc.Column.ShortRecords and DroppedFields). It reports false if an index depends on
// whole values of the type, in which case the table must be rewritten after all. A new attribute only has to keep
// out index builds. A dropped one also waits for the table's users: the values that a running statement holds have
// their fields by position, and a routine that it calls would see the new type.
func (x alterDDL) keepStoredRecords(oid, row types.OID, dropped int) (done bool, err error) {
	mode := kv.ShareUpdateExclusive
	if dropped >= 0 {
		mode = kv.AccessExclusive
	}
	if err := x.lock(oid, mode); err != nil {
		return false, err
	}
	snapshot := x.Writer.Snapshot()
	r := snapshot.Relation(oid)
	if r == nil {
		return true, nil
	}
	contains := func(t *types.Type) bool { return derivesFrom(t, row) || containsType(t, row) }
	for _, index := range r.Indexes {
		if uses, err := x.indexUsesValues(r, snapshot.Relation(index).Index, contains); uses || err != nil {
			return false, err
		}
	}
	return true, x.changeRelation(oid, func(r *desc.Relation) {
		for i := range r.Columns {
			if c := &r.Columns[i]; !c.Dropped && contains(snapshot.Type(c.Type)) {
				if c.ShortRecords = true; dropped >= 0 {
					c.DroppedFields = withDroppedField(c.DroppedFields, row, dropped)
				}
			}
		}
	})
}

// withDroppedField returns a copy of list that also has the stored field of an attribute of type row. position counts
// only the attributes that are not in list.
func withDroppedField(list []desc.DroppedField, row types.OID, position int) []desc.DroppedField {
	at := 0
	for ; at < len(list) && list[at].Position <= position; at++ {
		if list[at].Type == row {
			position++
		}
	}
	return slices.Insert(slices.Clone(list), at, desc.DroppedField{Type: row, Position: position})
}

// indexUsesValues reports whether an index uses whole values of the selected types, and not only their fields.
func (x alterDDL) indexUsesValues(r *desc.Relation, def *desc.IndexDef, selected func(*types.Type) bool) (uses bool, err error) {
	texts := []string{def.Predicate}
	for _, k := range def.Keys {
		texts = append(texts, cmp.Or(k.Expr, token.ColumnText(k.Column)))
	}
	for _, n := range def.Include {
		texts = append(texts, token.ColumnText(n))
	}
	var visit func(e expr.Expr) bool
	visit = func(e expr.Expr) bool {
		uses = uses || selected(e.Type())
		field, selects := e.(*expr.Field)
		if !selects {
			return !uses
		}
		for selects {
			e = field.Arg
			field, selects = e.(*expr.Field)
		}
		if _, stored := e.(*expr.Column); !stored {
			expr.Walk(e, visit)
		}
		return false
	}
	for _, text := range texts {
		if text == "" {
			continue
		}
		e, _, err := x.inheritance().bindStored(text, r)
		if err != nil {
			return false, err
		}
		expr.Walk(e, visit)
	}
	return uses || def.HasWholeRow(), nil
}
