package txn

import "datapunk/kv"

var (
	_ kv.ScopedDB      = (*DB)(nil)
	_ kv.ScopedSession = (*session)(nil)
)

// SetScope implements kv.ScopedDB.
func (db *DB) SetScope(id kv.StorageID, scope kv.SnapshotScope) {
	db.pipeline.Slots.SetScope(id, db.pipeline.Slots.Scope(scope))
}

// ScopeHorizon implements kv.ScopedDB.
func (db *DB) ScopeHorizon(scope kv.SnapshotScope) kv.Timestamp {
	return db.pipeline.Slots.ScopeHorizon(db.pipeline.Slots.Scope(scope))
}

// Confine implements kv.ScopedSession.
func (s *session) Confine(database uint32, scope kv.SnapshotScope) {
	s.scope = s.db.pipeline.Slots.Scope(scope)
	s.slot.Confine(s.scope)
	s.owner.SetDatabase(database)
}

// checkHeld must be called after reading key at snapshot snap. It returns kv.ErrTooOld if the read may have missed
// rows, because the key belongs to a database that the session's snapshot has not protected, and garbage collection
// there has passed snap.
func (t *txn) checkHeld(key []byte, snap kv.Timestamp) error {
	if t.s.db.pipeline.Slots.Lost(t.s.slot, key, snap) {
		return kv.ErrTooOld
	}
	return nil
}

// holdBack must be called before a LatestScan that starts at key. If the key belongs to a database other than the
// session's, as when CREATE DATABASE copies its template, the transaction's snapshots delay garbage collection in all
// databases from now on.
func (t *txn) holdBack(key []byte) {
	if t.s.scope == nil || t.widened || len(key) < kv.StorageLen {
		return
	}
	if scope := t.s.db.pipeline.Slots.ScopeOf(kv.StorageOf(key)); scope != nil && scope != t.s.scope {
		t.widened = true
		t.s.slot.Confine(nil)
	}
}
