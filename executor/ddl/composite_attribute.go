package ddl

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/logical"
)

// Expressions of any table may refer to a field of a row value, as in (f()).a. When the field changes its type, CHECK
// constraints, indexes and statistics objects are bound again. Most other dependents block the change.

// checkAttributeUsers rejects changing the type of a row type's field if an object that cannot be adapted refers to the
// field, such as a function, a view or a partition key.
func (x alterDDL) checkAttributeUsers(r *desc.Relation, column int16) error {
	snapshot := x.Writer.Snapshot()
	on := desc.ID{Class: desc.ClassRelation, OID: r.OID, Sub: column}
	name := r.Columns[column-1].Name
	refuse := func(by, user string) error {
		return pgerr.Newf(pgerr.FeatureNotSupported, "cannot alter type of a column used %s", by).
			WithDetail("%s depends on column \"%s\"", user, name)
	}
	for _, id := range snapshot.Dependents(on) {
		switch o := snapshot.Get(id.Class, id.OID).(type) {
		case *desc.Function:
			return refuse("by a function or procedure", x.describe(dropTarget{id: id}))
		case *desc.TriggerDef:
			if (mentionsObject(o.When, on) || slices.Contains(o.Depends, desc.Need{On: on})) && !x.rebuilds().isRebuilt(o.ID()) {
				return refuse("in a trigger definition", x.describe(dropTarget{id: id}))
			}
		case *desc.Type:
			return pgerr.Unsupported("altering the type of an attribute that a domain uses")
		case *desc.Relation:
			if o.View != nil && !x.rebuilds().isRebuilt(o.ID()) {
				return refuse("by a view or rule", "rule _RETURN on "+x.describe(dropTarget{id: id}))
			}
			if parts := x.rebuilds().partsRefusing(o, on); len(parts) > 0 {
				by := "by a view or rule"
				if parts[0].id.Class == desc.ClassPolicy {
					by = "in a policy definition"
				}
				return refuse(by, x.describe(parts[0]))
			}
			if o.Partition != nil && slices.ContainsFunc(o.Partition.Keys, func(k desc.PartitionKey) bool { return mentionsObject(k.Expr, on) }) {
				return pgerr.Unsupported("altering the type of an attribute that a partition key uses")
			}
			if i := slices.IndexFunc(o.Columns, func(c desc.Column) bool { return !c.Dropped && mentionsObject(c.Default, on) }); i >= 0 {
				return pgerr.New(pgerr.FeatureNotSupported, "cannot alter type of a column used by a generated column").
					WithDetail("Column \"%s\" is used by generated column \"%s\".", name, o.Columns[i].Name)
			}
		}
	}
	return nil
}

// rebindAttributeUsers adapts the CHECK constraints, indexes and statistics objects of other tables that refer to the
// field on of a row type, after the field's type has changed. before is the catalog before the change.
func (x alterDDL) rebindAttributeUsers(on desc.ID, before catalog.Snapshot) error {
	mentions := func(stored string) bool { return mentionsObject(stored, on) }
	var tables []*desc.Relation
	for _, id := range before.Dependents(on) {
		var t *desc.Relation
		switch o := before.Get(id.Class, id.OID).(type) {
		case *desc.StatisticsObject:
			t = before.Relation(o.Relation)
		case *desc.Relation:
			if t = o; o.Index != nil {
				t = before.Relation(o.Index.Table)
			}
		}
		if t != nil && t.OID != on.OID && t.Kind != desc.SequenceKind && !slices.Contains(tables, t) {
			tables = append(tables, t)
		}
	}
	for _, old := range tables {
		if err := x.rebindTable(old, before, mentions); err != nil {
			return err
		}
	}
	return nil
}

// rebindTable does the work of rebindAttributeUsers for one table. It resolves again the stored expressions for which
// mentions returns true, and then validates the CHECK constraints and rebuilds the indexes that contain them.
func (x alterDDL) rebindTable(old *desc.Relation, before catalog.Snapshot, mentions func(stored string) bool) error {
	if err := x.lock(old.OID, kv.AccessExclusive); err != nil {
		return err
	}
	r := old.Clone()
	if err := x.rebindExpressions(old, r, &logical.SetType{}, before, mentions); err != nil {
		return err
	}
	if err := x.Writer.Put(x.Context, r); err != nil {
		return err
	}
	for i := range r.Checks {
		if mentions(r.Checks[i].Expr) {
			if err := x.backfill().ValidateCheck(r, &r.Checks[i]); err != nil {
				return err
			}
		}
	}
	for _, oid := range r.Indexes {
		i := x.Writer.Snapshot().Relation(oid).Index
		if mentions(i.Predicate) || slices.ContainsFunc(i.Keys, func(k desc.IndexKey) bool { return mentions(k.Expr) }) {
			if _, err := x.indexes().reindex(r.OID, oid); err != nil {
				return err
			}
		}
	}
	return nil
}
