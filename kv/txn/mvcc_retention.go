package txn

import (
	"context"
	"sync"
	"time"

	"datapunk/kv"
	"datapunk/kv/mvcc"
)

// history implements MVCC retention. It holds back the GC horizon with a snapshot slot that belongs to no session, so
// that OutwaitSnapshots ignores it.
type history struct {
	sync.Mutex
	length time.Duration
	slot   *mvcc.Slot
}

// Linger implements kv.DB. It sets the MVCC retention.
func (db *DB) Linger(d time.Duration) {
	db.history.Lock()
	db.history.length = d
	db.history.Unlock()
	db.advanceRetention()
}

// advanceRetention moves the retention slot forward with the clock.
func (db *DB) advanceRetention() {
	h, slots := &db.history, db.pipeline.Slots
	h.Lock()
	defer h.Unlock()
	switch {
	case h.length > 0:
		if h.slot == nil {
			h.slot = slots.Add()
		}
		from := db.opts.Clock.Now().Add(-h.length)
		if from.UnixMilli() < 0 {
			from = time.UnixMilli(0)
		}
		slots.Retain(h.slot, min(kv.TimestampOf(from), db.Visible()))
	case h.slot != nil:
		slots.Remove(h.slot)
		h.slot = nil
	}
}

// fixPast takes the snapshot of an AS OF transaction, and fails with kv.ErrTooOld if garbage collection has passed it.
// A time in the future is clamped to the current snapshot.
func (t *txn) fixPast(ctx context.Context) error {
	pipeline := t.s.db.pipeline
	snap := min(t.options.Past, pipeline.Oracle.Snapshot())
	if err := t.db().AwaitVisible(ctx, snap); err != nil {
		return err
	}
	if !pipeline.Slots.TryEnterAt(t.s.slot, snap) {
		return kv.ErrTooOld
	}
	t.fixed = snap
	return nil
}
