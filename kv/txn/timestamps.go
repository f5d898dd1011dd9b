package txn

import (
	"datapunk/kv"
	"datapunk/kv/mvcc"
)

// Timestamps has the operations by which the stores of a sharded database keep their commit timestamps in one common
// order, using a shared timestamp oracle. commit.Pipeline implements and documents the methods.
type Timestamps interface {
	FollowOracle()
	Allot(least kv.Timestamp, n int) kv.Timestamp
	Advance(kv.Timestamp)
	CloseTimestamp() (kv.Timestamp, error)
	LastCommit() (kv.Timestamp, kv.Position)
	Mark() (kv.Position, kv.Timestamp)
	Exact(kv.Timestamp) bool
}

// Timestamps returns the store's timestamp operations.
func (db *DB) Timestamps() Timestamps { return db.pipeline }

// Applied returns the timestamp of the newest commit applied to the store, which may not be durable yet.
func (db *DB) Applied() kv.Timestamp { return db.pipeline.Oracle.NewestApplied() }

// Retention holds back the GC horizon on behalf of readers that have no transaction in this store, so that the old row
// versions which they need are kept.
type Retention struct {
	slots *mvcc.Slots
	slot  *mvcc.Slot
}

// NewRetention returns an empty Retention, which is valid until the store closes.
func (db *DB) NewRetention() Retention { return Retention{db.pipeline.Slots, db.pipeline.Slots.Add()} }

// Retain protects the snapshots from oldest on, except those already behind the GC horizon.
func (r Retention) Retain(oldest kv.Timestamp) {
	r.slots.Retain(r.slot, max(oldest, r.slot.Snapshot()))
}

// Release stops protecting snapshots.
func (r Retention) Release() { r.slots.Leave(r.slot) }
