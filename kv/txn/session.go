package txn

import (
	"context"
	"slices"

	"datapunk/internal/meter"
	"datapunk/kv"
	"datapunk/kv/lock"
	"datapunk/kv/mvcc"
)

// session implements kv.Session. It embeds its one transaction.
type session struct {
	db    *DB
	id    kv.SessionID
	owner *lock.Owner
	slot  *mvcc.Slot
	scope *mvcc.Scope  // the database whose storages its snapshots protect; nil means all
	dep   kv.Timestamp // the newest commit by a previous holder of its locks; its snapshots must include it
	txn   txn
}

// NewSession implements kv.DB.
func (db *DB) NewSession() kv.Session {
	id := kv.SessionID(db.next.Add(1))
	s := &session{db: db, id: id, slot: db.pipeline.Slots.Add()}
	s.owner = db.locks.NewOwner(id, s.slot.Snapshot)
	s.txn.s = s
	return s
}

func (s *session) ID() kv.SessionID { return s.id }

func (s *session) Begin(o kv.TxnOptions) kv.Txn {
	if s.txn.open {
		panic("kv: Begin in a session with an open transaction")
	}
	s.txn.begin(o)
	return &s.txn
}

func (s *session) depend(ts kv.Timestamp) {
	if ts > s.dep {
		s.dep = ts
	}
}

// dependency returns the commit that the next holder of a lock released by this session must see. Locks are released
// before a commit is durable, so the session may depend on one that is not visible to all yet. It returns 0 if there is
// no such commit.
func (s *session) dependency() kv.Timestamp {
	if s.dep > s.db.pipeline.Oracle.Visible() {
		return s.dep
	}
	return 0
}

func (s *session) LockAdvisory(ctx context.Context, id kv.AdvisoryID, shared bool, wait kv.Wait) error {
	dep, err := s.owner.LockAdvisory(ctx, id, shared, true, wait)
	s.acquired(dep)
	return err
}

func (s *session) UnlockAdvisory(id kv.AdvisoryID, shared bool) bool {
	return s.owner.UnlockAdvisory(id, shared, s.dependency())
}

// KeepsUserWaiting implements kv.Yielder.
func (s *session) KeepsUserWaiting() bool { return s.owner.KeepsUserWaiting() }

func (s *session) Deadlocks() int64 { return s.owner.Deadlocks() }

// SetMeter implements meter.Source.
func (s *session) SetMeter(m *meter.Meter) {
	s.txn.misses.Metered.Store(s.db.pipeline.Reader.WithMeter(m))
}

func (t *txn) reader() *mvcc.Reader { return t.s.db.pipeline.ReaderFor(&t.misses) }

func (s *session) OnLongWait(fn func(kv.LongWait)) { s.owner.OnLongWait(fn) }

func (s *session) UnlockAllAdvisory() { s.owner.UnlockAllAdvisory(s.dependency()) }

func (s *session) Close() {
	s.txn.Rollback()
	s.owner.Close(s.dependency())
	s.db.pipeline.Slots.Remove(s.slot)
}

// takeSnapshot returns the snapshot for a new view, and protects it from garbage collection. If the transaction already
// has an older snapshot, the session's slot is left alone, since that protects newer ones as well.
func (s *session) takeSnapshot() kv.Timestamp {
	snapshot := max(s.db.pipeline.Oracle.Snapshot(), s.dep)
	if s.txn.pinned == 0 && s.txn.fixed == 0 {
		return s.db.pipeline.Slots.Enter(s.slot, snapshot)
	}
	return snapshot
}

// updateSlot publishes the oldest snapshot that the session still uses, or none, so that the GC horizon can advance.
func (s *session) updateSlot() {
	t := &s.txn
	oldest := t.fixed
	for _, v := range t.views {
		if v.open && (oldest == 0 || v.snap < oldest) {
			oldest = v.snap
		}
	}
	if oldest == 0 {
		s.db.pipeline.Slots.Leave(s.slot)
		return
	}
	s.db.pipeline.Slots.Keep(s.slot, oldest)
}

// takeView returns an unused view from the transaction's pool.
func (t *txn) takeView() *view {
	t.misses.Reset()
	for _, v := range t.views {
		if !v.open {
			return v
		}
	}
	v := &view{t: t}
	t.views = append(t.views, v)
	return v
}

func cloneBytes(b []byte) []byte { return slices.Clip(append([]byte{}, b...)) }
