package txn

import (
	"context"

	"datapunk/kv"
)

// This file enforces two rules (decision 083): a client learns of a commit only after every new snapshot includes it,
// and gets its rows only once they are as durable as the commit requested.
//
// A client can learn of a commit before the visibility watermark has reached it: an asynchronous commit does not wait
// for the syncs of earlier ones, and locks are released before the sync. So new snapshots are first raised to such a
// commit, above the watermark. They then include commits that a crash could still undo, and a reader of one of their
// rows waits for the watermark.

// acquired is called when the session is granted a lock. dep is the commit timestamp of the lock's previous holder, or
// 0. That commit may not be durable yet, so acquired makes all new snapshots include it, and makes this transaction
// wait for it before it replies to the client.
func (s *session) acquired(dep kv.Timestamp) {
	s.depend(dep)
	s.db.pipeline.Oracle.Announce(dep)
	s.txn.noteRead(dep)
}

// noteRead records that the transaction has read data from the commit at ts. If that commit is not durable yet,
// WaitVisible waits for it before a reply goes to the client. It is safe for concurrent use by the readers of a view.
func (t *txn) noteRead(ts kv.Timestamp) {
	for ts > t.db().Visible() {
		if old := t.seen.Load(); old >= uint64(ts) || t.seen.CompareAndSwap(old, uint64(ts)) {
			return
		}
	}
}

// awaitRead waits until a version that was read above the visibility watermark is durable. A transaction that locks
// rows defers the wait to WaitVisible, so that updates of a contended row can share a sync.
func (t *txn) awaitRead(ctx context.Context, version kv.Timestamp) error {
	if t.locksRows.Load() {
		t.noteRead(version)
		return nil
	}
	return t.db().AwaitVisible(ctx, version)
}

func (t *txn) ReadsDurable() bool { return uint64(t.db().Visible()) >= t.seen.Load() }

func (t *txn) WaitVisible(ctx context.Context) error {
	return t.db().AwaitVisible(ctx, kv.Timestamp(t.seen.Load()))
}

// announceApplied makes new snapshots include all applied commits. It is called before any report from which a client
// could infer that they have ended.
func (db *DB) announceApplied() { db.pipeline.Oracle.Announce(db.Applied()) }

// Fate implements kv.DB. A transaction counts as committed once new snapshots include it.
func (db *DB) Fate(x kv.XID) kv.Fate {
	snapshot := db.pipeline.Oracle.Snapshot()
	if f := db.pipeline.Fate(x, db.Visible()); f != kv.InProgress {
		return f
	}
	if db.pipeline.Fate(x, snapshot) == kv.Committed && db.AwaitVisible(db.life, snapshot) == nil {
		return kv.Committed
	}
	return kv.InProgress
}
