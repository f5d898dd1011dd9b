package catalog

import (
	"cmp"

	"datapunk/catalog/desc"
	"datapunk/kv"
)

// SnapshotScope returns the snapshot scope of a database's storages, or 0 if d is nil. A branch shares the scope of its root,
// since diffs and merges read the rows of one branch in a session of another.
func SnapshotScope(d *desc.Database) kv.SnapshotScope {
	if d == nil {
		return 0
	}
	return kv.SnapshotScope(cmp.Or(d.Root, d.OID))
}

// Confine restricts a new session to database d, so that its snapshots do not hold back garbage collection in other databases.
// It returns the session.
func Confine(s kv.Session, d *desc.Database) kv.Session {
	if scoped, ok := s.(kv.ScopedSession); ok && d != nil {
		scoped.Confine(uint32(d.OID), SnapshotScope(d))
	}
	return s
}
