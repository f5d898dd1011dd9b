package shard

import (
	"bytes"
	"context"
	"slices"

	"datapunk/kv"
	"datapunk/kv/shard/placement"
	"datapunk/kv/store"
	"datapunk/kv/txn"
)

// Put implements kv.Txn.
func (t *Txn) Put(key, value []byte) error {
	if routed, err := t.write(opPut, key, value); routed || err != nil {
		return err
	}
	return t.Txn.Put(key, value)
}

// Delete implements kv.Txn.
func (t *Txn) Delete(key, moved []byte) error {
	if routed, err := t.write(opDelete, key, moved); routed || err != nil {
		return err
	}
	return t.Txn.Delete(key, moved)
}

// BeginBulkInsert implements kv.BulkInserter for storages in the node's own store.
func (t *Txn) BeginBulkInsert(ctx context.Context, rows kv.StorageID, storages []kv.StorageID) kv.BulkInsert {
	if !t.isLocal(rows) {
		return nil
	}
	return t.local.BeginBulkInsert(ctx, rows, storages)
}

// BeginInitialWrite implements kv.InitialWriter for storages in the node's own store.
func (t *Txn) BeginInitialWrite(id kv.StorageID) func() (kv.Timestamp, error) {
	if local, ok := t.local.(kv.InitialWriter); ok && t.isLocal(id) {
		return local.BeginInitialWrite(id)
	}
	return nil
}

// write routes a put or delete to the participant in the Raft group that owns key. If the key is in the node's own
// store it returns routed = false, and the caller writes it there.
func (t *Txn) write(kind opKind, key, value []byte) (routed bool, err error) {
	if t.plain() {
		return false, nil
	}
	if storage := storageOf(key); t.db.host.IsCatalog(storage) || storage == kv.PlacementStorage {
		if t.remote {
			return false, ErrNeedsLeader("changing the catalog")
		}
		if storage != kv.PlacementStorage {
			t.defines = t.defines.with(t.db.databaseOf(key))
		} else if !placement.IsEdit(key) {
			t.defines = t.defines.with(allDatabases)
		}
	}
	at, err := t.locateClaimed(t.db.life, key)
	if t.lastWritten = at; err != nil || at.branch == nil {
		return false, err
	}
	t.Fresh(storageOf(key)) // the local store does not see this write
	// If a storage is sharded by a hash of the whole key (ByKey), a key such as an index entry may be in another group
	// than the row lock that protects it. The lock's previous holder may have committed and released it, but still be
	// prepared in this group, so the write must wait for that.
	waits := at.inDataGroup() && at.rule.Method == placement.ByKey && !bytes.Equal(key, at.branch.lockedKey)
	at.branch.mayWait = at.branch.mayWait || waits
	if err := at.branch.write(&operation{kind: kind, key: key, value: value, bucket: at.bucket, number: bit(waits)}); err != nil {
		return true, err
	}
	if storage := storageOf(key); at.rule != nil {
		err = t.shadowWrite(at, operation{kind: kind, key: key, value: value, bucket: at.bucket})
	} else if !slices.Contains(t.metaWrites, storage) {
		t.metaWrites = append(t.metaWrites, storage)
	}
	if err == nil && t.tracks(at.branch) {
		err = t.noteWrite(key)
	}
	if err != nil {
		return true, err
	}
	return true, t.mirrorWrite(at, kind, key, value)
}

func (b *branch) write(o *operation) error {
	if b.t.Options().ReadOnly || b.t.borrowed && b.loan == 0 {
		return kv.ErrReadOnly
	} else if len(o.key) > store.MaxKey { // the participant would reject it late, aborting the transaction
		return txn.KeyTooLong(o.key)
	}
	delete(b.t.prelocks.rows, string(o.key))
	if b.t.XID() == 0 && b.t.failure != nil {
		return b.t.failure
	}
	b.wrote = true
	return b.send(o)
}

// Streamed implements kv.Txn.
func (t *Txn) Streamed() bool { return t.remote || t.Txn.Streamed() }

// Decoded implements kv.Txn.
func (t *Txn) Decoded() bool {
	if t.remote {
		return t.decodes(t.session.Database)
	}
	return t.Txn.Decoded()
}

// Note implements kv.Txn. Notes (annotations for readers of the commit stream) always go to the meta group's stream.
// Those that describe rows in data groups are logged only if the database has a replication slot.
func (t *Txn) Note(note []byte, landmark bool) error {
	if t.lastWritten.inDataGroup() && t.db.host.DescribesRow(note) {
		return t.mirrorNote(note)
	}
	return t.noteInMeta(note, landmark)
}

func (t *Txn) noteInMeta(note []byte, landmark bool) error {
	if !t.remote {
		return t.Txn.Note(note, landmark)
	}
	return t.branch(kv.MetaGroup).write(&operation{kind: opNote, value: note, number: bit(landmark)})
}

func bit(set bool) uint64 {
	if set {
		return 1
	}
	return 0
}
