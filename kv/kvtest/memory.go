// Package kvtest has a reference implementation of kv.DB in memory, for the tests of higher layers, and the conformance
// suite that every implementation passes.
//
// The reference store is simple on purpose: one mutex, a sorted list of keys, and all versions kept. It shares only
// package lock with the real one, so that the suite compares two independent implementations of MVCC and write buffers.
//
// It keeps the invariants of package kv, except that nothing is durable. A commit is visible when Commit returns.
package kvtest

import (
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"sort"
	"sync"
	"time"

	"datapunk/internal/clock"
	"datapunk/kv"
	"datapunk/kv/lock"
)

// New returns an empty in-memory store.
func New() kv.DB {
	db := &memory{locks: lock.NewTable(lock.Options{Clock: clock.Wall{}})}
	db.serials = lock.NewSerials(db.Visible)
	db.mu.rows = map[string][]version{}
	db.mu.cells = map[string]kv.Cell{}
	db.mu.fates = map[kv.XID]fate{}
	db.mu.sessions = map[*session]bool{}
	db.mu.kept = map[kv.StorageID]kv.Timestamp{}
	db.mu.ts, db.mu.xid, db.mu.storage = 1, 3, kv.FirstStorage
	return db
}

type memory struct {
	locks   *lock.Table
	serials *lock.Serials
	commits sync.Mutex // serializes commits; taken before any other lock
	mu      struct {
		sync.Mutex
		ts       kv.Timestamp
		xid      kv.XID
		storage  kv.StorageID
		session  kv.SessionID
		keys     []string // sorted
		rows     map[string][]version
		cells    map[string]kv.Cell
		fates    map[kv.XID]fate
		sessions map[*session]bool
		metrics  kv.Metrics
		closed   bool
		prepared []*prepared
		kept     map[kv.StorageID]kv.Timestamp
	}
}

// fate is the outcome of a transaction, and the timestamp from which it is visible.
type fate struct {
	fate kv.Fate
	ts   kv.Timestamp
}

// version is one committed version of a row. Each row's versions are kept oldest first.
type version struct {
	ts      kv.Timestamp
	value   []byte
	deleted bool
	moved   []byte
}

func (m *memory) NewSession() kv.Session {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.session++
	s := &session{db: m, id: m.mu.session}
	s.owner = m.locks.NewOwner(s.id, s.reads)
	m.mu.sessions[s] = true
	return s
}

func (m *memory) Locks() []kv.LockInfo                     { return m.locks.Locks() }
func (m *memory) RowLocks(key []byte) []kv.LockInfo        { return m.locks.RowLocks(key) }
func (m *memory) BlockedBy(id kv.SessionID) []kv.SessionID { return m.locks.BlockedBy(id) }
func (m *memory) Snapshots() map[kv.SessionID]kv.XID {
	out, all := map[kv.SessionID]kv.XID{}, m.locks.Snapshots()
	m.mu.Lock()
	defer m.mu.Unlock()
	for id, snap := range all {
		out[id] = m.progress(snap, 0).Min
	}
	return out
}
func (m *memory) ApproximateSize(kv.Span) int64        { return 0 }
func (m *memory) Touched() map[kv.StorageID]kv.Touched { return nil }
func (m *memory) Cleaned() map[kv.StorageID]kv.Cleaned { return nil }
func (m *memory) Dead(id kv.StorageID) (dead int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, key := range m.span(kv.Span{Start: kv.StoragePrefix(nil, id), End: kv.StoragePrefix(nil, id+1)}) {
		dead += int64(len(m.mu.rows[key]) - 1)
	}
	return dead
}
func (m *memory) Remember(id kv.StorageID, since kv.Timestamp) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.kept[id] = since
	return nil
}

func (m *memory) Forget(id kv.StorageID) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.mu.kept, id)
	return nil
}

func (m *memory) Remembered() map[kv.StorageID]kv.Timestamp {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.mu.kept)
}

func (m *memory) Checkpoint() error { return nil }
func (m *memory) Shelve() error     { return nil }
func (m *memory) Verify(_ context.Context, p func(float64)) error {
	if p != nil {
		p(1)
	}
	return nil
}

func (m *memory) Visible() kv.Timestamp {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.ts
}

func (m *memory) Horizon() kv.Timestamp {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.horizon()
}

func (m *memory) horizon() kv.Timestamp {
	h := m.mu.ts
	for s := range m.mu.sessions {
		if snap := s.oldest(); snap != 0 {
			h = min(h, snap)
		}
	}
	return h
}

// reads returns the oldest snapshot that the session reads, or 0.
func (s *session) reads() kv.Timestamp {
	s.db.mu.Lock()
	defer s.db.mu.Unlock()
	return s.oldest()
}

func (s *session) oldest() (snap kv.Timestamp) {
	if s.txn != nil {
		snap = s.txn.fixed
	}
	for v := range s.views {
		if snap == 0 || v.snap < snap {
			snap = v.snap
		}
	}
	return snap
}

func (m *memory) Fate(x kv.XID) kv.Fate {
	m.mu.Lock()
	defer m.mu.Unlock()
	if x >= m.mu.xid {
		return kv.Future
	}
	return m.mu.fates[x].fate
}

func (m *memory) NextXID() kv.XID {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.xid
}

func (m *memory) Metrics() kv.Metrics {
	m.mu.Lock()
	defer m.mu.Unlock()
	out := m.mu.metrics
	out.Deadlocks = m.locks.Deadlocks()
	return out
}

// Linger would set how long MVCC history is retained. It does nothing, since this store removes versions only in
// Vacuum.
func (m *memory) Linger(time.Duration) {}

// Image would write a checkpoint. It fails, since this store has no files.
func (m *memory) Image(string) error { return errors.ErrUnsupported }

// Stream returns nil, since this store keeps no commit stream.
func (m *memory) Stream() kv.Stream { return nil }

func (m *memory) Decoder() kv.Decoder { return nil }

func (m *memory) Close() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.mu.closed {
		return kv.ErrClosed
	}
	m.mu.closed = true
	return nil
}

// span returns the keys within s, in order. The caller holds m.mu.
func (m *memory) span(s kv.Span) []string {
	from := sort.SearchStrings(m.mu.keys, string(s.Start))
	to := len(m.mu.keys)
	if s.End != nil {
		to = max(from, sort.SearchStrings(m.mu.keys, string(s.End)))
	}
	return m.mu.keys[from:to]
}

func (m *memory) add(key string, v version) {
	list, known := m.mu.rows[key]
	if !known {
		i := sort.SearchStrings(m.mu.keys, key)
		m.mu.keys = slices.Insert(m.mu.keys, i, key)
	}
	m.mu.rows[key] = append(list, v)
}

// at returns the version a snapshot sees, or nil.
func (m *memory) at(key string, snap kv.Timestamp) *version {
	list := m.mu.rows[key]
	for i := len(list) - 1; i >= 0; i-- {
		if list[i].ts <= snap {
			return &list[i]
		}
	}
	return nil
}

func (m *memory) drop(id kv.StorageID) {
	s := kv.Span{Start: kv.StoragePrefix(nil, id), End: kv.StoragePrefix(nil, id+1)}
	keys := slices.Clone(m.span(s))
	for _, k := range keys {
		delete(m.mu.rows, k)
	}
	i := sort.SearchStrings(m.mu.keys, string(s.Start))
	m.mu.keys = slices.Delete(m.mu.keys, i, i+len(keys))
}

func (m *memory) Compact(ctx context.Context, _ ...kv.Span) error { return ctx.Err() }

func (m *memory) Vacuum(ctx context.Context, spans ...kv.Span) (stats kv.VacuumStats, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	h := m.horizon()
	var keys []string
	for _, span := range spans {
		keys = append(keys, m.span(span)...)
	}
	for _, key := range keys {
		list := m.mu.rows[key]
		cut := 0
		for i := range list {
			if list[i].ts <= h {
				cut = i
			}
		}
		last := len(list) - 1
		since, kept := m.mu.kept[kv.StorageID(binary.BigEndian.Uint32([]byte(key)))]
		if list[last].deleted && list[last].ts <= h && !(kept && list[last].ts > since) {
			cut = len(list)
		}
		for i := range list {
			switch {
			case i != last:
				stats.Dead++
			case !list[i].deleted:
				stats.Rows++
			}
		}
		stats.Removed += int64(min(cut, last))
		if cut == len(list) {
			delete(m.mu.rows, key)
			i := sort.SearchStrings(m.mu.keys, key)
			m.mu.keys = slices.Delete(m.mu.keys, i, i+1)
		} else {
			m.mu.rows[key] = slices.Clone(list[cut:])
		}
	}
	m.mu.metrics.Removed += stats.Removed
	return stats, ctx.Err()
}
