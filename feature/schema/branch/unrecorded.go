package branch

import "datapunk/kv"

const mergeUnverified = "datapunk.merge_unverified"

// checkUnrecorded records a conflict if one side has written to a column that the other may have converted before conversions were recorded.
func (m *merge) checkUnrecorded(base *tableState, i int, changer, writer descendant) error {
	if m.base.commit.RecordsConversions || m.r.s.Setting(mergeUnverified) == "on" {
		return nil
	}
	moved, rewritten := m.storageChanges(changer)
	if !moved {
		return nil
	}
	suspect := false
	err := writer.eachChange(m.base, writer.column(i).Name, func(p *tablePair, k int, c change) bool {
		suspect = c.old == nil || c.new != nil && c.new[k] != c.old.at(p.source[k]) || p.identifiesBy(k)
		return !suspect
	})
	// A conversion that came by a merge has only changed rows.
	if err == nil && suspect && !rewritten && changer.typeAt(changer.positions[i]).same(base.typeAt(i)) {
		suspect, err = changer.hasOtherValues(base, i)
	}
	if suspect {
		m.addConflictBecause("table "+displayName(base.state.catalog, base.Desc),
			"one may have converted a column before the upgrade, and the other has written rows (set "+mergeUnverified+" to on if their values mean the same)")
	}
	return err
}

// storageChanges reports whether a table or one of its partitions has another storage than in the base, and whether the two
// lack a common ancestor, as after every conversion.
func (m *merge) storageChanges(d descendant) (moved, rewritten bool) {
	for _, member := range d.Desc.InheritanceTree(d.state.catalog) {
		if old := counterpart(member, d.state.catalog, m.base.catalog); withRows(member) != nil && old != nil && old.Storage != member.Storage {
			root := m.r.txn.Forks().Root
			moved, rewritten = true, rewritten || root(kv.StorageID(member.Storage)) != root(kv.StorageID(old.Storage))
		}
	}
	return moved, rewritten
}
