package txn

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"datapunk/kv"
	"datapunk/kv/commit"
	"datapunk/kv/stream"
)

// replica implements kv.Replica. It applies the records of the Raft log to the store in order. Each record has a
// position in the commit stream, by which the replica skips those that the store already has.
type replica struct {
	db     *DB
	log    kv.Log
	next   uint64 // index of the next entry
	term   uint64 // term of the last entry
	leads  bool
	end    kv.Position   // the stream position after the last record processed
	latest kv.Timestamp  // the leader's timestamp of the last transaction that was redone
	resume commit.Resume // on a leader, how far its records are known to be replicated; saved by Settle
	// pieces tracks, by XID, the chunks in which a large transaction's changes are sent ahead of its commit or prepare
	// record. Only their Raft log indexes are kept; the data is read from the log again when that record arrives.
	pieces map[kv.XID]*stream.PieceReader
	replay *ReplayState // nil outside a standby cluster

	session *session
	redo    redoer        // the transaction being replayed; its field t is nil if there is none
	last    stream.Record // the last record replayed in that transaction
	also    []kv.XID      // the XIDs of the earlier records merged into it
	body    bytes.Reader
	// unprepared is set if the transaction being replayed includes the commit of a prepared transaction. The follower
	// has rolled back its prepared copy, and replays the changes from the commit record instead.
	unprepared bool
}

// Replica returns the interface through which the Raft layer feeds the store with log entries and makes it the leader.
func (db *DB) Replica() kv.Replica { return &db.replica }

// TakenBack returns how many bytes of unreplicated commits were rolled back when the store was opened.
func (db *DB) TakenBack() int64 { return int64(db.rejoined.RolledBack) }

// Next implements kv.Replica.
func (r *replica) Next() uint64 { return r.next }

// End implements kv.Replica.
func (r *replica) End() kv.Position { return r.end }

// Follow implements kv.Replica.
func (r *replica) Follow(ctx context.Context, entries []kv.LogEntry, w kv.Watcher) (err error) {
	end := r.end
	if r.replay != nil {
		defer r.replay.wake()
	}
	defer func() {
		if err != nil && r.redo.t != nil {
			r.abandon()
		}
	}()
	for _, e := range entries {
		if e.Term != r.term { // may be an earlier term, when entries are repeated after an error
			if r.leads {
				return kv.ErrDeposed
			}
			r.term = e.Term
			clear(r.pieces) // a new leader never commits the old one's partly sent transactions
		}
		for record, err := range stream.Records(e) {
			if err == nil {
				err = r.handle(ctx, e.Index, record, w)
			}
			if err != nil {
				return err
			}
			if record.Placed() {
				end = record.End
			}
		}
	}
	if err := r.commit(ctx); err != nil || len(entries) == 0 {
		return err
	}
	if r.next, r.end = entries[len(entries)-1].Index+1, end; r.leads {
		r.db.pipeline.MarkReplicated(r.resume.At)
		return nil
	}
	o := r.db.pipeline.Oracle // a local commit that waits for the disk keeps later ones invisible
	if err = o.WaitVisible(ctx, o.NewestApplied(), r.db.store.Failed); err == nil && w != nil && r.latest != 0 {
		w.Shown(r.latest)
	}
	return err
}

// handle processes one record of the Raft log entry with the given index. A follower replays it, unless the store
// already has it. A leader only records that it has been replicated.
func (r *replica) handle(ctx context.Context, index uint64, record *stream.Record, w kv.Watcher) error {
	pipeline := r.db.pipeline
	if record.Kind == stream.Piece {
		if r.pieces[record.XID] == nil {
			r.pieces[record.XID] = &stream.PieceReader{}
		}
		r.pieces[record.XID].Add(index, record)
		return nil
	}
	if r.replay != nil && !r.leads {
		if err := r.replay.take(ctx, record); err != nil {
			return err
		}
	}
	if written, _ := pipeline.Stream.Ends(); r.leads && record.End > r.resume.End {
		r.resume.At, r.resume.End = record.At, record.End
	} else if !r.leads && record.End > written {
		if err := r.perform(ctx, record, w); err != nil {
			return fmt.Errorf("redo the record that ends at %v: %w", record.End, err)
		}
	}
	delete(r.pieces, record.XID)
	if record.Kind == stream.Holds {
		return pipeline.Stream.HoldsCommitted(record.Body)
	}
	return nil
}

// maxMergedBytes limits the small commits that a follower replays as one batch, which is cheaper than a batch for each.
const maxMergedBytes = 256 << 10

// perform replays one record on a follower. Consecutive small commits are merged into one local transaction. It is
// idempotent, since a crash before the record is marked as applied makes the follower replay it again.
func (r *replica) perform(ctx context.Context, record *stream.Record, w kv.Watcher) (err error) {
	pipeline := r.db.pipeline
	plain := record.Kind == stream.Commit && record.XID != 0 && !record.Kept && !record.Landmark && !record.Decided && int64(len(record.Body)) == record.Size
	if !plain || r.redo.t != nil && r.redo.t.buf.size() > maxMergedBytes {
		if err := r.commit(ctx); err != nil {
			return err
		}
	}
	switch record.Kind {
	case stream.Commit:
		if record.XID == 0 {
			return r.cell(record)
		}
		if r.latest = r.commitTime(record); record.Decided {
			return r.redoDecision(ctx, record)
		}
		r.unprepared = r.unprepared || r.db.isPrepared(record.XID)
		if err := r.unprepare(ctx, record.XID); err != nil { // the commit record repeats all its changes
			return err
		}
		if err := r.steps(ctx, record, w); err != nil || plain {
			return err
		}
		return r.commit(ctx)
	case stream.Prepare:
		err = r.prepare(ctx, record)
	case stream.Abort:
		err = r.unprepare(ctx, record.XID)
	case stream.Holds:
		err = pipeline.Stream.Adopt(record.Body)
	case stream.Ceilings:
		err = pipeline.AdoptCeilings(record.Body)
	}
	if err != nil {
		return err
	}
	return pipeline.MarkApplied(record)
}

// cell replays a commit record that belongs to no transaction. It either changes a cell (non-transactional data such as
// a sequence's state), or is empty and only advances the stream position.
func (r *replica) cell(record *stream.Record) error {
	var steps kv.StepReader
	r.body.Reset(record.Body)
	steps.Reset(&kv.Entry{End: kv.Position(len(record.Body)) + kv.CommitLen, Steps: &r.body})
	switch step, err := steps.Next(); {
	case err != nil:
		return err
	case step == nil:
		return r.db.pipeline.MarkApplied(record)
	default:
		if err = r.db.pipeline.RedoCell(step.Key, cloneBytes(step.Value), record); err == nil && r.replay != nil {
			r.replay.cellRedone(step.Key)
		}
		return err
	}
}

// bytesOf returns a reader over the encoded changes of a commit or prepare record, and any data after them. They are in
// the record's body or, for a large transaction, in chunks in earlier Raft log entries.
func (r *replica) bytesOf(ctx context.Context, record *stream.Record) (data io.ReaderAt, size int64, err error) {
	p := r.pieces[record.XID]
	if n := int64(len(record.Body)); record.Kind == stream.Commit && n == record.Size || record.Kind == stream.Prepare && n > record.Size {
		r.body.Reset(record.Body)
		return &r.body, n, nil
	}
	if p == nil || p.Size() < record.Size {
		return nil, 0, fmt.Errorf("%w: the cluster's log lacks pieces of transaction %d", kv.ErrCorrupt, record.XID)
	}
	p.Read = func(index uint64) (kv.LogEntry, error) {
		entries, err := r.log.Read(ctx, index)
		if err != nil {
			return kv.LogEntry{}, err
		}
		return entries[0], nil
	}
	return p, p.Size(), nil
}

// steps replays the changes of a commit or prepare record in the follower's open transaction, and begins one if there
// is none. w, if not nil, is told of each change.
func (r *replica) steps(ctx context.Context, record *stream.Record, w kv.Watcher) error {
	data, _, err := r.bytesOf(ctx, record)
	if err != nil {
		return err
	}
	r.redo.readsFirst = data == io.ReaderAt(&r.body)
	return r.stepsFrom(ctx, record, data, w)
}

// stepsFrom adds a record's changes, read from data, to the transaction being replayed.
func (r *replica) stepsFrom(ctx context.Context, record *stream.Record, data io.ReaderAt, w kv.Watcher) error {
	pipeline := r.db.pipeline
	if r.session == nil {
		r.session = r.db.NewSession().(*session)
	}
	t := &r.session.txn
	if r.redo.t == nil {
		r.session.Begin(kv.TxnOptions{Durability: kv.Async, Local: true}) // the redoer adds to its stream log itself
		r.redo.begin(t)
		t.xid, t.redone, r.redo.watcher, r.also = record.XID, &r.last, w, r.also[:0]
		if w != nil {
			t.OnCommit(w.Applied)
		}
	} else {
		r.also = append(r.also, record.XID)
		t.NextCommand()
	}
	t.stamps = append(t.stamps, record.At)
	pipeline.RedoXID(record.XID)
	r.last = stream.Record{Kind: record.Kind, Kept: record.Kept, End: record.End, Time: record.Time}
	if record.Kept || record.Kind == stream.Prepare {
		if pipeline.Stream.Force(&t.log, t.xid); record.Landmark {
			t.log.Landmark()
		}
	}
	for _, id := range record.Met {
		if !slices.Contains(t.existing, id) {
			t.existing = append(t.existing, id)
		}
	}
	return r.redo.entry(ctx, &kv.Entry{Start: record.End - kv.CommitLen - kv.Position(record.Size), End: record.End, Steps: data})
}

// commit commits the open transaction, if there is one.
func (r *replica) commit(ctx context.Context) error {
	t := r.redo.t
	if t == nil {
		return nil
	}
	t.also = r.also
	if _, err := t.Commit(ctx); err != nil {
		return err
	}
	r.redo.t, r.unprepared = nil, false
	return nil
}

// abandon rolls back the open transaction.
func (r *replica) abandon() {
	r.redo.t.Rollback()
	if r.redo.t = nil; r.redo.watcher != nil {
		r.redo.watcher.Abandoned()
	}
}

// prepare replays a PREPARE TRANSACTION on a follower. The prepared transaction takes no locks until this store becomes
// the leader.
func (r *replica) prepare(ctx context.Context, record *stream.Record) error {
	if r.db.isPrepared(record.XID) {
		return nil
	}
	data, size, err := r.bytesOf(ctx, record)
	if err != nil {
		return err
	}
	rest := make([]byte, size-record.Size)
	if _, err := data.ReadAt(rest, record.Size); err != nil {
		return err
	}
	info, _, err := readPreparedInfo(rest)
	if info.inline = len(record.Body) > 0; err == nil {
		err = r.steps(ctx, record, nil)
	}
	if err == nil {
		err = r.redo.t.prepareOnFollower(info)
	}
	if err == nil {
		r.redo.t = nil
	}
	return err
}

// unprepare rolls back the local copy of a prepared transaction, if there is one.
func (r *replica) unprepare(ctx context.Context, x kv.XID) error {
	if err := r.db.forgetPrepared(ctx, x); !errors.Is(err, kv.ErrNotPrepared) {
		return err
	}
	return nil
}

// Settle implements kv.Replica.
func (r *replica) Settle() (uint64, error) {
	index := r.next - 1
	for _, p := range r.pieces {
		if first := p.First(); first != 0 {
			index = min(index, first-1)
		}
	}
	if index == r.resume.Index {
		return index, nil
	}
	now := r.resume
	now.Index = index
	if err := r.db.pipeline.SaveResume(now); err != nil {
		return 0, err
	}
	r.resume = now
	return index, nil
}
