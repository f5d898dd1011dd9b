package shard

import (
	"slices"

	"datapunk/kv/shard/placement"
)

// allDatabases stands for the shared catalog, which concerns every database.
const allDatabases = 0

// databases is a set of database OIDs. A lease covers those in which its node has coordinated transactions. The meta leader tells
// a node only of changes in these, so a node that hangs delays no other database.
type databases []uint32

// with returns the union. It does not modify d.
func (d databases) with(more ...uint32) databases {
	for _, database := range more {
		if !slices.Contains(d, database) {
			d = append(slices.Clip(d), database)
		}
	}
	return d
}

func (d databases) covers(database uint32) bool {
	return slices.Contains(d, database) || slices.Contains(d, allDatabases)
}

// concerns reports whether a change in any of the given databases matters to a lease that covers d.
func (d databases) concerns(changed ...uint32) bool {
	return slices.Contains(changed, allDatabases) || slices.ContainsFunc(changed, d.covers)
}

// changedDatabases returns the databases whose coordinators must learn of the transaction's commit before it is acknowledged.
// before is the placement that it has edited.
func (t *Txn) changedDatabases(before *placement.Map) databases {
	changed := t.defines
	for object := range t.strongLocks {
		changed = changed.with(object.Database)
	}
	for _, edit := range t.edits {
		changed = changed.with(edit.value.Database(before, t.db.Placement()))
	}
	return changed
}
