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

// Each node has its own timestamps, so nodes that share a query name its snapshot by a commit. The leader makes one that has
// nothing but a note with a number. Each follower keeps the rows and catalogs of just after that commit for a moment.

const (
	snapshotRetention = 2 * time.Second       // by a follower; it holds garbage back for so long
	snapshotReuse     = snapshotRetention / 2 // by the leader, while nothing else is committed
)

// Snapshot is one of these.
type Snapshot struct {
	id       uint64
	at       kv.Timestamp
	catalogs func(database types.OID) (catalog.Snapshot, error) // on a follower
	pin      kv.Session                                         // has a view of no later moment
}

// snapshots are those of a node.
type snapshots struct {
	sync.Mutex
	last    Snapshot // that the leader has made; its id is 0 when it is too old
	kept    map[uint64]*Snapshot
	arrived chan struct{} // closed when one does, if somebody waits
}

// acquire gives one that sees all that a view does. The view has to stay open until the moment is read.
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
	err := txn.Note(note.Append(nil, note.Moment, id[:]), true) // a follower redoes a landmark by itself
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

// PinSnapshot makes ready for the commit of a moment, which a follower is redoing.
func (e *Node) PinSnapshot(body []byte) (*Snapshot, error) {
	if len(body) != 8 {
		return nil, kv.ErrCorrupt
	}
	m := &Snapshot{id: binary.BigEndian.Uint64(body), pin: e.DB.NewSession()}
	_, err := m.pin.Begin(kv.TxnOptions{ReadOnly: true}).View(e.Context)
	return m, err
}

// PublishSnapshot keeps a moment whose commit is applied.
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

// withSnapshot calls fn while a follower keeps a moment. It waits for the moment until the context ends.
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
