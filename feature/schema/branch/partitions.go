package branch

import (
	"cmp"

	"datapunk/catalog/desc"
	"datapunk/types"
)

// The statements of a merge name the partitions that theirs has. Ours may have gained or lost some.

// lostPartition reports whether ours has dropped or detached a partition that theirs has kept, or one of its ancestors.
func (m *merge) lostPartition(oid types.OID) bool {
	theirs := cmp.Or(m.theirs.catalog.Relation(oid), counterpart(m.base.catalog.Relation(oid), m.base.catalog, m.theirs.catalog))
	base := counterpart(theirs, m.theirs.catalog, m.base.catalog)
	if base == nil || base.Bound == nil || theirs.Bound == nil {
		return false
	}
	ours := counterpart(base, m.base.catalog, m.ours.catalog)
	return ours == nil || ours.Bound == nil || m.lostPartition(theirs.Parents[0])
}

// completeIndexes extends the partitioned indexes that theirs has created or completed to the partitions that only ours has.
func (m *merge) completeIndexes() error {
	if len(m.steps) == 0 {
		return nil
	}
	for o := range m.theirs.catalog.All(desc.ClassRelation) {
		theirs := o.(*desc.Relation)
		if theirs.Index == nil || theirs.Index.Invalid || m.theirs.catalog.Relation(theirs.Index.Table).Partition == nil {
			continue
		}
		now := m.r.x.Writer.Snapshot()
		index := counterpart(theirs, m.theirs.catalog, now)
		if index == nil || !index.Index.Invalid || now.Relation(index.Index.Table).Partition == nil {
			continue
		}
		if base := counterpart(theirs, m.theirs.catalog, m.base.catalog); m.ours.catalog.Relation(index.OID) != nil && (base == nil || !base.Index.Invalid) {
			continue // ours has left it incomplete
		}
		if err := m.r.s.AsTableOwner(index.Owner, func() error { return m.r.x.CompleteIndex(index.OID) }); err != nil {
			return err
		}
		if index.Index.Unique && m.r.x.Writer.Snapshot().Relation(index.OID).Index.Invalid {
			return errState("cannot merge because index %s would not hold in all partitions", displayName(now, index))
		}
	}
	return nil
}
