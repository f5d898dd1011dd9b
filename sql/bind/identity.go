package bind

import (
	"cmp"

	"datapunk/catalog/desc"
	"datapunk/internal/compat"
)

// sharedIdentity returns the ancestor's identity column that supplies the default of a partition's column n, or nil.
// rel may be a table as a view presents it.
func (b *Binder) sharedIdentity(rel *desc.Relation, n int16) *desc.Column {
	if rel.Bound == nil || rel.Columns[n-1].Default != "" {
		return nil
	}
	if v := b.through[rel]; v != nil {
		rel = v.old.table.Relation
	}
	shared := rel.SharedIdentity(n, b.Catalog.Relation)
	if shared == nil || compat.PartitionIdentity.In(b.Catalog.Level()) {
		return shared
	}
	// In PostgreSQL 15 the default is null. That is an error unless a trigger replaces it, and such a trigger must still see the null.
	for _, member := range rel.InheritanceTree(b.Catalog) {
		for _, oid := range member.Triggers {
			if b.Catalog.Get(desc.ClassTrigger, oid).(*desc.TriggerDef).On(desc.Before | desc.ForRow | desc.OnInsert) {
				return nil
			}
		}
	}
	return shared
}

// IdentityOf returns the column whose Identity and Sequence apply to column n of rel: that column, or the one that it shares.
func (b *Binder) IdentityOf(rel *desc.Relation, n int16) *desc.Column {
	if compat.PartitionIdentity.In(b.Catalog.Level()) {
		return cmp.Or(b.sharedIdentity(rel, n), &rel.Columns[n-1])
	}
	return &rel.Columns[n-1]
}
