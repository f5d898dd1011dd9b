package session

import (
	"math"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/kv"
	"datapunk/sql/logical"
)

type sinceKey struct{}

// behind is the snapshot of a transaction that keeps one from before some table or index
// was filled (desc.Relation.Since), for which other plans are needed than for all others;
// 0 if it is not so old.
func (s *Session) behind(snapshot catalog.Snapshot) uint64 {
	if s.txn == nil || s.newest || s.txn.Options().Isolation == kv.ReadCommitted {
		return 0
	}
	if b := &s.standby; b.Coordinates { // a follower's descriptors have no Since
		if b.AtSnapshot == nil {
			b.AtSnapshot = snapshot
		}
		if b.AtSnapshot.Version() == snapshot.Version() {
			return 0
		}
		return s.keptSnapshot()
	}
	newest := snapshot.Memo(sinceKey{}, func() any {
		newest := uint64(0)
		for o := range snapshot.All(desc.ClassRelation) {
			newest = max(newest, o.(*desc.Relation).Since)
		}
		return newest
	}).(uint64)
	if newest == 0 {
		return 0
	}
	if at := s.keptSnapshot(); at < newest {
		return at
	}
	return 0
}

// keptSnapshot is the moment that a transaction reads which keeps its snapshot. It takes the snapshot if there is none yet.
func (s *Session) keptSnapshot() uint64 {
	view, err := s.txn.View(s.engine.Context)
	if err != nil {
		return math.MaxUint64 // the statement's own view will tell
	}
	defer view.Close()
	return uint64(view.Snapshot())
}

// withLeaving keeps for a transaction the partitions that its snapshot had, while they are detached concurrently.
func (s *Session) withLeaving(latest catalog.Snapshot) catalog.Snapshot {
	if !s.queried || s.txn == nil || s.newest || s.txn.Options().Isolation == kv.ReadCommitted {
		return latest
	}
	return s.engine.Catalog.WithLeaving(latest, s.keptSnapshot)
}

// writable refuses to lock or change rows that the transaction reads where they are no more.
func (s *Session) writable(snapshot catalog.Snapshot, uses []logical.Use) error {
	at := s.behind(snapshot)
	if at != 0 && s.standby.Coordinates {
		return s.standby.CheckSameStorage(snapshot, uses)
	}
	for _, u := range uses {
		if r := snapshot.Relation(u.Relation); at != 0 && r != nil && u.Mode > uint8(kv.AccessShare) && r.At(at) != r {
			return kv.ErrWriteConflict
		}
	}
	return nil
}
