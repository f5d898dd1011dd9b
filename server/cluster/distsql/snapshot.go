package distsql

import (
	"context"
	"encoding/binary"
	"io"
	"sync"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/note"
	"datapunk/kv"
	"datapunk/types"
)

// Timestamps are local to each node, so a distributed snapshot is identified by a commit. The leader commits a note with a random
// ID, and each follower briefly retains its rows and catalogs as of that commit.

const (
	snapshotRetention = 2 * time.Second       // on a follower; it delays MVCC GC
	snapshotReuse     = snapshotRetention / 2 // by the leader, while nothing else is committed
)

// Snapshot is a distributed snapshot as one node sees it.
type Snapshot struct {
	id       uint64
	at       kv.Timestamp
	catalogs func(database types.OID) (catalog.Snapshot, error) // on a follower
	pin      kv.Session                                         // holds a view no later than at
}

// snapshots holds the distributed snapshots of a node.
type snapshots struct {
	sync.Mutex
	last    Snapshot // that the leader has made; its id is 0 when it is too old
	kept    map[uint64]*Snapshot
	arrived chan struct{} // closed when one does, if somebody waits
}

// diskFull reports whether the commit that acquire needs may be refused. Queries then run on this node alone.
func (e *Node) diskFull() bool {
	disk, ok := kv.As[kv.DiskBacked](e.DB)
	return ok && disk.Spare() == 0
}

// acquire returns a distributed snapshot that includes all that seen does. seen has to stay open until the snapshot is read.
func (e *Node) acquire(ctx context.Context, seen kv.View) (Snapshot, error) {
	all := &e.snapshots
	all.Lock()
	m := all.last
	all.Unlock()
	if m.id != 0 && m.at >= seen.Snapshot() {
		return m, nil
	}
	var id [8]byte
	if _, err := io.ReadFull(e.Entropy, id[:]); err != nil {
		return m, err
	}
	own := e.DB.NewSession()
	defer own.Close()
	txn := own.Begin(kv.TxnOptions{})
	err := txn.Note(note.Append(nil, note.Moment, id[:]), true) // a follower replays a landmark by itself
	if m = (Snapshot{id: binary.BigEndian.Uint64(id[:])}); err == nil {
		m.at, err = txn.Commit(ctx)
	}
	if err != nil {
		return m, err
	}
	all.Lock()
	defer all.Unlock()
	all.last = m
	time.AfterFunc(snapshotReuse, func() {
		all.Lock()
		defer all.Unlock()
		if all.last.id == m.id {
			all.last.id = 0
		}
	})
	return m, nil
}

// PinSnapshot holds back MVCC GC for a snapshot whose commit a follower is replaying.
func (e *Node) PinSnapshot(body []byte) (*Snapshot, error) {
	if len(body) != 8 {
		return nil, kv.ErrCorrupt
	}
	m := &Snapshot{id: binary.BigEndian.Uint64(body), pin: e.DB.NewSession()}
	_, err := m.pin.Begin(kv.TxnOptions{ReadOnly: true}).View(e.Context)
	return m, err
}

// PublishSnapshot makes a pinned snapshot available once its commit is applied.
func (e *Node) PublishSnapshot(m *Snapshot, at kv.Timestamp) {
	all := &e.snapshots
	all.Lock()
	defer all.Unlock()
	if m.at, m.catalogs = at, e.Catalog.Frozen(); all.kept == nil {
		all.kept = map[uint64]*Snapshot{}
	}
	if all.kept[m.id] = m; all.arrived != nil {
		close(all.arrived)
		all.arrived = nil
	}
	time.AfterFunc(snapshotRetention, func() {
		all.Lock()
		defer all.Unlock()
		delete(all.kept, m.id)
		m.pin.Close()
	})
}

// withSnapshot waits for a snapshot to arrive on a follower, and calls fn while it is retained.
func (e *Node) withSnapshot(ctx context.Context, id uint64, fn func(*Snapshot) error) error {
	for all := &e.snapshots; ; {
		all.Lock()
		if m := all.kept[id]; m != nil {
			defer all.Unlock()
			return fn(m)
		}
		if all.arrived == nil {
			all.arrived = make(chan struct{})
		}
		arrived := all.arrived
		all.Unlock()
		select {
		case <-arrived:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Abandon releases a pinned snapshot whose commit was not applied.
func (m *Snapshot) Abandon() { m.pin.Close() }
