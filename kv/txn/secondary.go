package txn

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"datapunk/kv"
	"datapunk/kv/stream"
)

// A secondary is a prepared transaction whose outcome and commit timestamp another store decides (decision 057).

// Secondary describes a transaction prepared as a participant in a two-phase commit across Raft groups, where another
// group decides the outcome and the commit timestamp.
type Secondary struct {
	XID kv.XID
	// After is a lower bound (exclusive) on the commit timestamp. It is 0 if the transaction was prepared before the
	// store was opened.
	After kv.Timestamp
	// Writes cover all keys that it has written. They may overlap.
	Writes []kv.Span
}

func (t *txn) PrepareSecondary(ctx context.Context, name string, note []byte) (Secondary, error) {
	x := t.XID()
	if err := t.prepare(ctx, preparedInfo{name: name, note: note, inline: true}); err != nil {
		return Secondary{}, err
	}
	s, err := t.db().Secondary(x)
	// The commit timestamp must be above that of the prepare record just written, since followers may use timestamps up
	// to that one when they replay the prepare.
	s.After = t.db().pipeline.LastTimestamp()
	return s, err
}

// Secondary describes the prepared transaction x as a participant of a two-phase commit that another store decides.
func (db *DB) Secondary(x kv.XID) (Secondary, error) {
	h, err := db.prepared.take(x)
	if err != nil {
		return Secondary{}, err
	}
	defer db.prepared.release(h, false)
	s := Secondary{XID: x, Writes: h.session.txn.writtenSpans()}
	if !h.recovered {
		s.After = h.after
	}
	return s, nil
}

func (t *txn) writtenSpans() (spans []kv.Span) {
	t.buf.linkPending(noLimit)
	for n := t.buf.head[0]; n != noNode; n = t.buf.next(n) {
		end := append(bytes.Clone(t.buf.key(n)), 0)
		spans = append(spans, kv.Span{Start: end[:len(end)-1], End: end})
	}
	for _, r := range t.runs {
		if spans = append(spans, r.spans...); r.spans == nil {
			spans = append(spans, r.entry.Spans...)
		}
	}
	for _, id := range t.created(0) {
		spans = append(spans, id.Span(), id.Overflow().Span())
	}
	return spans
}

// CommitSecondary commits the prepared transaction x at the timestamp that another store has decided. It returns the
// local timestamp that the visibility watermark must reach before a snapshot here includes the commit. It does not wait
// for the WAL sync: if a crash loses the commit, recovery finds the transaction still prepared.
func (db *DB) CommitSecondary(ctx context.Context, x kv.XID, at kv.Timestamp) (kv.Timestamp, error) {
	if db.pipeline.Following() {
		return 0, kv.ErrReadOnly
	}
	db.pipeline.Advance(at)
	return db.commitDecided(ctx, x, at, nil)
}

// redoDecision commits a follower's copy of a prepared transaction, at the timestamp in the leader's record.
func (r *replica) redoDecision(ctx context.Context, record *stream.Record) error {
	if len(record.Body) != 8 {
		return fmt.Errorf("%w: the decision of transaction %d", kv.ErrCorrupt, record.XID)
	}
	_, err := r.db.commitDecided(ctx, record.XID, kv.Timestamp(binary.BigEndian.Uint64(record.Body)), record)
	return err
}

// decision holds the commit timestamp that another store has chosen for a transaction prepared here.
type decision struct {
	at kv.Timestamp
	// version is the timestamp under which the rows are stored. It is normally the commit timestamp, at. If this
	// replica's timestamps had already reached that before the prepare, it is the next one after them, because the
	// versions of a key must have increasing timestamps.
	version kv.Timestamp
	// short is set if the commit's Raft record carries only the timestamp, since the followers already have the
	// transaction's changes from the prepare record.
	short bool
}

func (db *DB) commitDecided(ctx context.Context, x kv.XID, at kv.Timestamp, redone *stream.Record) (applied kv.Timestamp, err error) {
	h, err := db.prepared.take(x)
	if err != nil {
		return 0, err
	}
	defer func() { db.prepared.release(h, err == nil) }()
	t := &h.session.txn
	t.options.Durability, t.decision = kv.Async, decision{at, max(at, h.after+1), true}
	if t.redone, t.stamps = redone, nil; redone != nil {
		t.stamps = []kv.Timestamp{redone.At}
	}
	if applied, err = t.Commit(ctx); err == nil {
		h.session.owner.Close(0)
	}
	return applied, err
}

// ReadAfterDepose lets a store that has been deposed serve snapshots up to Resolved until it is closed. These contain no commit that
// a majority may lack. Nothing else may use the store.
func (db *DB) ReadAfterDepose() { db.store.AllowReads() }

// Resolved returns the resolved timestamp: the newest snapshot whose contents are final, because no transaction
// prepared here can still commit at or below it. It may be behind the GC horizon, and so too old to read.
func (db *DB) Resolved() kv.Timestamp {
	at := db.Visible()
	db.prepared.Lock()
	defer db.prepared.Unlock()
	if slices.ContainsFunc(db.prepared.list, func(h *preparedTxn) bool { return h.recovered }) {
		return 1
	}
	for _, h := range db.prepared.list {
		if h.session != nil {
			at = min(at, h.after)
		}
	}
	return at
}
