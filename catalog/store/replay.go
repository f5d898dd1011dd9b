package store

import (
	"encoding/binary"
	"fmt"

	"datapunk/catalog/desc"
	"datapunk/kv"
	"datapunk/types"
)

// readChange decodes a write to the catalog's storage. An empty value means that the object was deleted.
func readChange(key, value []byte) (c change, err error) {
	if len(key) != keyLen {
		return c, fmt.Errorf("%w: catalog key %x", kv.ErrCorrupt, key)
	}
	number := func(i int) types.OID { return types.OID(binary.BigEndian.Uint32(key[kv.StorageLen+4*i:])) }
	c.database, c.id = number(0), desc.ID{Class: number(1), OID: number(2), Sub: int16(number(3))}
	if len(value) > 0 {
		c.object, err = decode(c.id.Class, value)
	}
	return c, err
}

// ReplayedChanges collects the catalog changes of the commits that a follower replays, until they are published.
type ReplayedChanges struct {
	Store   *Store
	changes []change
}

// Step records a replayed write to Storage.
func (r *ReplayedChanges) Step(step *kv.Step) error {
	value := step.Value
	if step.Kind == kv.StepDelete {
		value = nil
	}
	c, err := readChange(step.Key, value)
	if gate := r.Store.Gate; gate != nil && c.object != nil {
		gate.Observe(c.object)
	}
	if stored, ok := c.object.(*desc.Relation); ok && c.id.OID < desc.FirstUser {
		if system := r.Store.initial.relation(c.id.OID); system != nil {
			c.object = granted(system, stored)
		}
	}
	r.changes = append(r.changes, c)
	return err
}

// Dirty reports whether there is something to publish.
func (r *ReplayedChanges) Dirty() bool { return len(r.changes) > 0 }

// Forget discards the recorded changes.
func (r *ReplayedChanges) Forget() { r.changes = nil }

// Sizes reports what the recorded changes imply for row counts. It calls made for each new storage, and counted for each
// storage whose rows the leader has recounted.
func (r *ReplayedChanges) Sizes(made func(storage uint32), counted func(storage uint32, rows float64)) {
	for _, c := range r.changes {
		before := r.Store.latestLoaded(c.database)
		if before == nil {
			continue // its rows are counted when they are needed
		}
		switch now := c.object.(type) {
		case *desc.Relation:
			if old := before.Relation(now.OID); now.HasRows() && (old == nil || old.Storage != now.Storage) {
				made(now.Storage)
			}
		case *desc.Statistics:
			old, _ := before.Get(desc.ClassStatistics, now.Relation).(*desc.Statistics)
			if rel := before.Relation(now.Relation); rel != nil && now.Counted() && (!old.Counted() || old.Rows != now.Rows) {
				counted(rel.Storage, now.Rows)
			}
		}
	}
}

// Publish makes the recorded changes visible to all sessions.
func (r *ReplayedChanges) Publish() {
	r.upgrade()
	r.Store.publish(r.changes)
	for _, c := range r.changes {
		if c.id.Class == desc.ClassDatabase && c.object == nil {
			r.Store.forget(c.id.OID)
		}
	}
	r.Forget()
}

// upgrade converts the descriptors that a leader of an earlier version wrote, as a load does.
func (r *ReplayedChanges) upgrade() {
	changed := map[[2]types.OID]*desc.Relation{}
	for _, c := range r.changes {
		if rel, ok := c.object.(*desc.Relation); ok {
			changed[[2]types.OID{c.database, rel.OID}] = rel
		}
	}
	for _, c := range r.changes {
		desc.UpgradeWholeRows(c.object, func(oid types.OID) *desc.Relation {
			if rel := changed[[2]types.OID{c.database, oid}]; rel != nil {
				return rel
			}
			if before := r.Store.latestLoaded(c.database); before != nil {
				return before.Relation(oid)
			}
			return nil
		})
	}
}
