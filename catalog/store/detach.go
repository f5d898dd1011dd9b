package store

import (
	"math"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
)

// leftKey is the memo key of the snapshot that includes the partitions detached since a commit.
type leftKey struct{ since uint64 }

// WithDetachingPartitions implements catalog.Store.
func (s *Store) WithDetachingPartitions(of catalog.Snapshot, at func() uint64) catalog.Snapshot {
	now, ok := of.(*snapshot)
	if !ok || len(now.own.parting) == 0 {
		return of
	}
	moment, first := at(), uint64(math.MaxUint64)
	for _, table := range now.own.parting {
		if table.Left > moment {
			first = min(first, table.Left)
		}
	}
	if first == math.MaxUint64 {
		return of
	}
	return now.Memo(leftKey{first}, func() any {
		then := *now
		then.own, then.version = now.own.clone(), s.draft()
		for _, table := range now.own.parting {
			if table.Left >= first {
				whole := table.Clone()
				whole.Children = append(whole.Children, table.Leaving)
				then.own.put(whole)
			}
		}
		return &then
	}).(*snapshot)
}

// noteParting maintains the list of tables with a partition that is being detached and that old snapshots still see. States
// share the list, so it is never changed in place.
func (st *state) noteParting(was, is *desc.Relation) {
	if was != nil && was.Left != 0 {
		st.parting = slices.DeleteFunc(slices.Clone(st.parting), func(r *desc.Relation) bool { return r == was })
	}
	if is != nil && is.Left != 0 && is.Left != desc.Pending {
		st.parting = append(slices.Clip(st.parting), is)
	}
}
