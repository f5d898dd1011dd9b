package lock

import (
	"slices"

	"datapunk/kv"
)

// Transfer keeps conflicts detectable when a table moves to other storages, like PostgreSQL's
// TransferPredicateLocksToHeapRelation. Each list has the storage of the rows, and then those of indexes. Since the keys
// change, whoever has read or written a part of the table counts as having read or written all of it.
func (s *Serials) Transfer(from, to []kv.StorageID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	rows := to[0].Span()
	for x := range s.unseenAt(0) {
		if x.successors == nil {
			x.successors = map[uint32]uint32{}
		}
		for _, id := range from {
			x.successors[uint32(id)] = uint32(to[0])
			if len(x.reads[uint32(id)]) > 0 || slices.ContainsFunc(x.filtered, func(r filteredRead) bool { return r.storage == uint32(id) }) {
				x.noteRead(rows.Start, rows.End, nil)
			}
		}
		if len(x.writes[uint32(from[0])]) == 0 {
			continue
		}
		for _, id := range to {
			x.writes[uint32(id)], x.imprecise = spans{id.Span()}, true
		}
	}
}
