package ddl

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/types"
	"datapunk/types/keycodec"
)

// checkUniqueKey rejects a unique key of a type whose equal values may have different key encodings.
func (x indexDDL) checkUniqueKey(unique bool, k *desc.IndexKey) error {
	t := x.Writer.Snapshot().Type(k.Type)
	if !unique || k.Function != 0 || t.Root().Fields == nil && !t.Root().IsArray() {
		return nil
	} else if !keycodec.KeepsEquality(t) {
		return pgerr.Unsupported("a unique index on a composite type with a field of a nondeterministic collation").WithHint("Use the fields as keys.")
	} else if b := x.backfill().Binder(); b.PartsCompareByClass(t) {
		return b.ErrByClass("a unique index", t)
	}
	return nil
}

// recheckKeys runs after the columns of some relations have changed, and with them their row types. It returns an error
// if an existing index or partition key over such a row type is no longer allowed, because a field now has an
// unsuitable collation. Keys that were already unsuitable, having been accepted by an older release, are ignored.
func (x indexDDL) recheckKeys(before catalog.Snapshot, changed ...*desc.Relation) error {
	after := x.Writer.Snapshot()
	gainsCollation := func(typ types.OID) bool {
		from, to := before.Type(typ), after.Type(typ)
		return from != nil && to != nil &&
			(keycodec.KeepsOrder(from) && !keycodec.KeepsOrder(to) || keycodec.KeepsEquality(from) && !keycodec.KeepsEquality(to))
	}
	if !slices.ContainsFunc(changed, func(r *desc.Relation) bool { return r.RowType != 0 && gainsCollation(r.RowType) }) {
		return nil
	}
	for o := range after.All(desc.ClassRelation) { // an expression key may have no dependency on its type
		r := o.(*desc.Relation)
		if e, ok := x.checkKeyTypes(r, gainsCollation).(*pgerr.Error); ok {
			return e.WithDetail("The key of \"%s\" contains the altered type.", r.Name)
		}
	}
	return nil
}

// checkKeyTypes checks that the key types of an index or partitioned table are allowed as such keys. It considers only
// the types for which selected returns true.
func (x indexDDL) checkKeyTypes(r *desc.Relation, selected func(types.OID) bool) (err error) {
	snapshot := x.Writer.Snapshot()
	if r.Index != nil {
		usesIndex := func(u desc.Unique) bool { return u.Index == r.OID }
		for _, k := range r.Index.Keys {
			if err == nil && selected(k.Type) {
				err = x.checkUniqueKey(r.Index.Unique || slices.ContainsFunc(snapshot.Relation(r.Index.Table).Uniques, usesIndex), &k)
			}
		}
	} else if r.Partition != nil {
		for _, k := range r.Partition.Keys {
			if err == nil && selected(k.Type) {
				err = ddlbind.CheckPartitionKey(snapshot.Type(k.Type), r.Partition.Strategy == 'r')
			}
		}
	}
	return err
}
