package txn

import (
	"bytes"
	"slices"

	"datapunk/kv"
)

var (
	_ kv.VersionedDB   = (*DB)(nil)
	_ kv.VersionedView = (*view)(nil)
)

// StorageVersion implements kv.VersionedDB.
func (db *DB) StorageVersion(id kv.StorageID) kv.Timestamp { return db.pipeline.StorageVersion(id) }

// StorageVersion implements kv.VersionedView. Unless ownWrites is true, all snapshots from lastCommit up to now see the
// same rows in the storage, so a result cached from any of them is valid for the others.
func (v *view) StorageVersion(id kv.StorageID) (lastCommit kv.Timestamp, ownWrites bool) {
	lastCommit = v.t.db().pipeline.StorageVersion(id)
	v.t.noteRead(min(lastCommit, v.snap)) // the caller may use cached rows, so this counts as a read
	return lastCommit, v.t.mayHaveWritten(id)
}

func (t *txn) mayHaveWritten(id kv.StorageID) bool {
	switch {
	case slices.ContainsFunc(t.events, func(e event) bool { return e.created == id }):
		return true
	case t.position() == 0:
		return false
	case t.base > 0 || t.buf.large: // the keys are spilled or unordered
		return true
	}
	prefix := kv.StoragePrefix(nil, id)
	n := t.buf.seekGE(prefix)
	return n != noNode && bytes.HasPrefix(t.buf.key(n), prefix)
}
