package gc

import (
	"maps"
	"sync"

	"datapunk/kv"
)

// tombstoneHolds maps storages to the timestamp after which their tombstones must be retained. A copy of a table as of
// that time, such as its column segments, needs them to find deleted rows (kv.ScanOptions.Since).
type tombstoneHolds struct {
	sync.RWMutex
	since map[kv.StorageID]kv.Timestamp
}

// has reports whether the tombstone of a key with a timestamp must stay.
func (k *tombstoneHolds) has(key []byte, at kv.Timestamp) bool {
	k.RLock()
	defer k.RUnlock()
	since, ok := k.since[kv.StorageOf(key)]
	return ok && at > since
}

// holds reports whether any tombstones of a storage are held.
func (k *tombstoneHolds) holds(id kv.StorageID) bool {
	k.RLock()
	defer k.RUnlock()
	_, ok := k.since[id]
	return ok
}

// Requeue schedules another garbage collection of a storage, after a pin, fork or tombstone hold has stopped retaining
// old versions. It covers the keys written at timestamps in (from, to].
func (g *Collector) Requeue(id kv.StorageID, from, to kv.Timestamp) {
	g.vacuumed.forget(id)
	g.spans.wake(id)
	g.spans.add(Span{Span: id.Span(), From: from + 1, To: to, At: to})
}

// HeldTombstones returns the storages whose tombstones are retained, each with the timestamp passed to HoldTombstones.
// It implements kv.DB.Remembered.
func (g *Collector) HeldTombstones() map[kv.StorageID]kv.Timestamp {
	g.tombstones.RLock()
	defer g.tombstones.RUnlock()
	return maps.Clone(g.tombstones.since)
}

// HoldTombstones keeps garbage collection from removing a storage's tombstones that are later than since, so that scans
// for changes can find deleted rows. It replaces an earlier hold on the storage.
func (g *Collector) HoldTombstones(id kv.StorageID, since kv.Timestamp) {
	g.tombstones.Lock()
	before, had := g.tombstones.since[id]
	g.tombstones.since[id] = since
	g.tombstones.Unlock()
	if had && before < since {
		g.Requeue(id, before, since)
	}
}

// ReleaseTombstones undoes HoldTombstones for a storage, and reports whether it had a hold.
func (g *Collector) ReleaseTombstones(id kv.StorageID) bool {
	g.tombstones.Lock()
	since, had := g.tombstones.since[id]
	delete(g.tombstones.since, id)
	g.tombstones.Unlock()
	if had {
		g.Requeue(id, since, g.Oracle.NewestApplied())
	}
	return had
}
