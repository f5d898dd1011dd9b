package ddl

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
)

// invalidatePartitions is called when an identity column of the partitioned table r changes. It locks the partitions
// and stores their descriptors again unchanged, to invalidate the cached plans that insert into them.
func (x alterDDL) invalidatePartitions(r *desc.Relation) error {
	if r.Partition == nil {
		return nil
	}
	if err := x.lockPartitionTree(r.OID); err != nil {
		return err
	}
	for _, p := range r.InheritanceTree(x.Writer.Snapshot())[1:] {
		if err := x.changeRelation(p.OID, func(*desc.Relation) {}); err != nil {
			return err
		}
	}
	return nil
}

// checkAttachedIdentity rejects an identity column in a table that becomes a partition.
func (x alterDDL) checkAttachedIdentity(r *desc.Relation, c *desc.Column) error {
	if c.Identity == 0 {
		return nil
	}
	e := pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "table \"%s\" being attached contains an identity column \"%s\"", r.Name, c.Name)
	return x.rejectSince(compat.PartitionIdentity, e.WithDetail("The new partition may not contain an identity column."))
}

// checkIdentitySequenceDrop rejects dropping the sequence of an identity column without its table.
func (x alterDDL) checkIdentitySequenceDrop(r *desc.Relation, dropped []desc.ID) error {
	if r.Owned == nil {
		return nil
	}
	table := x.Writer.Snapshot().Relation(r.Owned.OID)
	if !r.IsIdentitySequenceOf(table) || slices.Contains(dropped, table.ID()) {
		return nil
	}
	column := "column " + table.Columns[r.Owned.Sub-1].Name + " of table " + table.Name
	return pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot drop sequence %s because %s requires it", r.Name, column).
		WithHint("You can drop %s instead.", column)
}
