package ddl

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
)

// validateGlobal checks that no key occurs in two partitions, if the index is a global index (unique across partitions
// without containing the partition key) or a partition of one.
func (x indexDDL) validateGlobal(oid types.OID) error {
	global := partition.GlobalIndex(x.Writer.Snapshot(), x.Writer.Snapshot().Relation(oid))
	if global == nil {
		return nil
	}
	if err := x.lock(global.Index.Table, kv.ExclusiveMode); err != nil {
		return err
	}
	return x.backfill().ValidateGlobal(x.Writer.Snapshot().Relation(global.OID))
}

// validateRebuiltGlobals checks the global indexes of a table that a type change has rebuilt, since it may have made
// keys of different partitions equal. before is the catalog before the change.
func (x indexDDL) validateRebuiltGlobals(before catalog.Snapshot, table types.OID) error {
	for _, oid := range before.Relation(table).Indexes {
		c := x.Writer.Snapshot()
		index := c.Relation(oid)
		rebuilt := func(leaf *desc.Relation) bool {
			old := before.Relation(leaf.OID)
			return old == nil || old.Storage != leaf.Storage
		}
		if index != nil && partition.IsGlobal(c.Relation(table), index.Index) && slices.ContainsFunc(partition.LeafIndexes(c, index), rebuilt) {
			if err := x.validateGlobal(oid); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkReferable rejects a foreign key to a global index, that is, a unique index that lacks the partition key. A check
// could not tell from the key in which partition to look.
func (x indexDDL) checkReferable(target *desc.Relation, index types.OID) error {
	c := x.Writer.Snapshot()
	if i := c.Relation(index); i != nil && partition.IsGlobal(target, i.Index) {
		return pgerr.Unsupported("a foreign key to a unique key of \"%s\" that lacks the partition key", target.Name)
	}
	return nil
}
