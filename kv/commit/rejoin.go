package commit

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/store"
	"datapunk/kv/stream"

	"github.com/cockroachdb/pebble/v2"
)

// This file rolls back unreplicated commits. A leader applies a commit before Raft has replicated it, so a store that
// has led, or a checkpoint of one, may have commits that no majority received. Before anything else uses such a store,
// Rejoin reads the Raft log until it finds the store's last record, or an entry of a later term. In the second case it
// rolls back everything after the last record that the log has. The result is like a store after a crash, which Open
// recovers as usual.
//
// A member that was forced to continue alone rolls nothing back. Its log may lack records that the lost majority had,
// and the GC horizon may have passed those.

func undoKey(ts kv.Timestamp) []byte {
	return store.AppendBare(nil, binary.BigEndian.AppendUint64(mvcc.MetaKey(tagUndo), uint64(ts)))
}

// appendUndo appends the step that restores the old value of an unversioned key. old is nil if the key did not exist.
func appendUndo(dst, encoded, old []byte) []byte {
	if old == nil {
		return kv.AppendStep(dst, kv.StepDelete, encoded, nil)
	}
	return kv.AppendStep(dst, kv.StepPut, encoded, old)
}

// Undo returns an undo record for a batch that is not applied yet: the encoded puts and deletes that restore the
// current values of the unversioned keys that it writes. Nobody else may write these keys meanwhile.
func (p *sequencer) Undo(b *pebble.Batch) (undo []byte, err error) {
	for r := b.Reader(); ; {
		_, key, _, more, err := r.Next()
		if !more || err != nil {
			return undo, store.Wrap("commit", err)
		}
		if _, _, versioned := store.Version(key); !versioned {
			old, err := read(p.Store, key)
			if err != nil {
				return nil, err
			}
			undo = appendUndo(undo, key, old)
		}
	}
}

// read returns the value of an encoded key, or nil if it has none.
func read(st *store.Store, key []byte) ([]byte, error) {
	value, closer, err := st.Get(key)
	if err == pebble.ErrNotFound {
		return nil, nil
	} else if err != nil {
		return nil, store.Wrap("read meta", err)
	}
	defer closer.Close()
	return append([]byte{}, value...), nil
}

// readLogPosition reads the end of the store's last applied record, and the point at which it resumes the Raft log.
// Both are zero if the store was never a member of a cluster.
func readLogPosition(st *store.Store) (m mark, r Resume, err error) {
	a, err := read(st, markKey)
	b, also := read(st, resumeKey)
	if err = errors.Join(err, also); err != nil || a == nil && b == nil {
		return m, r, err
	}
	if a == nil { // a founder saves its resume point before it leads
		a = make([]byte, 16)
	}
	if len(a) != 16 || len(b) != 24 {
		return m, r, fmt.Errorf("%w: the store's place in the cluster's log", kv.ErrCorrupt)
	}
	number := binary.BigEndian.Uint64
	return mark{kv.Position(number(a)), number(a[8:])}, Resume{number(b), kv.Timestamp(number(b[8:])), kv.Position(number(b[16:]))}, nil
}

// Rejoined is the result of Rejoin.
type Rejoined struct {
	Index      uint64      // the store has the Raft log up to here; 0 if it was never a member
	End        kv.Position // the stream position after the store's last record
	RolledBack kv.Position // the bytes of the stream that were rolled back
}

// Rejoin rolls back the commits of a member's store that are not in the Raft log. The store must not be in use. It
// returns kv.ErrInDoubt if it needs the log and log is nil.
//
// If waiting is not nil, it is called before the wait for the log with a function that writes a checkpoint of the
// store, which another member may need meanwhile, and with nil after the wait.
func Rejoin(ctx context.Context, st *store.Store, log kv.Log, waiting func(image func(string) error)) (Rejoined, error) {
	m, r, err := readLogPosition(st)
	if err != nil || m.term == 0 {
		return Rejoined{Index: r.Index, End: m.end}, err
	}
	if r.At == 0 { // a rollback would remove all rows
		return Rejoined{}, fmt.Errorf("%w: the store has led, and does not say from when on", kv.ErrCorrupt)
	}
	last := r
	if m.end > r.End {
		if log == nil {
			return Rejoined{}, kv.ErrInDoubt
		}
		if waiting != nil {
			waiting(func(dir string) error { return stream.Image(st, dir) })
		}
		if last, err = lastCommitted(ctx, log, m, r); waiting != nil {
			waiting(nil)
		}
		if err != nil {
			return Rejoined{}, err
		}
	}
	b := st.NewBatch()
	defer b.Close()
	end := min(last.End, m.end)
	if end < m.end {
		err = errors.Join(undoAfter(st, b, last.At), stream.RollBack(st, b, end), removeAfter(ctx, st, last.At))
	}
	// The position of the last applied record (mark) is written last, so that a crash before that repeats the rollback.
	// Its term is always cleared, since a nonzero term makes Rejoin rely on Resume.At and Resume.End, which a follower
	// does not maintain.
	if err = errors.Join(err, b.DeleteRange(metaKey(tagUndo), metaKey(tagUndo+1), nil), mark{end: end}.write(b)); err == nil {
		err = st.Apply(b, pebble.Sync)
	}
	return Rejoined{r.Index, end, m.end - end}, store.Wrap("take back", err)
}

// lastCommitted reads the Raft log from r on, and returns r advanced to the last record of the store's leader term that
// the log has. If everything that the store has applied (m) is committed, the result's End is at least m.end.
func lastCommitted(ctx context.Context, log kv.Log, m mark, r Resume) (Resume, error) {
	for r.End < m.end {
		entries, err := log.Read(ctx, r.Index+1)
		if err != nil {
			return r, err
		}
		for _, e := range entries {
			if e.Term > m.term {
				if e.Change {
					r.End = m.end
				}
				return r, nil
			}
			for record, err := range stream.Records(e) {
				if err != nil {
					return r, err
				}
				if record.Placed() && record.End > r.End {
					r.At, r.End = record.At, record.End
				}
			}
			r.Index = e.Index
		}
	}
	return r, nil
}

// undoAfter adds to a batch the undo records of the commits after a timestamp, newest first.
func undoAfter(st *store.Store, b *pebble.Batch, at kv.Timestamp) (err error) {
	it, err := st.NewIter(&pebble.IterOptions{LowerBound: undoKey(at + 1), UpperBound: metaKey(tagUndo + 1)})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	var steps kv.StepReader
	for ok := it.Last(); ok; ok = it.Prev() {
		undo, err := it.ValueAndErr()
		steps.Reset(&kv.Entry{End: kv.Position(len(undo)) + kv.CommitLen, Steps: bytes.NewReader(undo)})
		for err == nil {
			var step *kv.Step
			if step, err = steps.Next(); step == nil {
				break
			} else if step.Kind == kv.StepPut {
				err = b.Set(step.Key, step.Value, nil)
			} else {
				err = b.Delete(step.Key, nil)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

const maxBatchBytes = 256 << 10

// removeAfter deletes the row versions of the commits after a timestamp, reading only the blocks that have some. The
// spilled writes of large transactions stay: the undo records make them uncommitted again, and a prepared transaction
// may still need them.
func removeAfter(ctx context.Context, st *store.Store, at kv.Timestamp) (err error) {
	it, err := st.NewIter(&pebble.IterOptions{PointKeyFilters: store.Between(at+1, math.MaxUint64)})
	if err != nil {
		return err
	}
	b := st.NewBatch()
	defer func() { err = errors.Join(err, it.Close(), b.Close()) }()
	for ok := it.First(); ok && err == nil; ok = it.Next() {
		if ts, kind, versioned := store.Version(it.Key()); versioned && kind == store.Committed && ts > at {
			err = b.Delete(it.Key(), nil)
		}
		if b.Len() > maxBatchBytes && err == nil {
			err = errors.Join(ctx.Err(), st.Apply(b, pebble.NoSync))
			b.Reset()
		}
	}
	if err != nil {
		return err
	}
	return st.Apply(b, pebble.NoSync)
}

// Leave converts the store of a cluster member into that of a standalone node, by deleting its Raft position and undo
// records. All its commits stay. The store must not be in use.
func Leave(st *store.Store) error {
	if _, r, err := readLogPosition(st); err != nil || r.Index == 0 {
		return err
	}
	b := st.NewBatch()
	defer b.Close()
	err := errors.Join(b.Delete(markKey, nil), b.Delete(resumeKey, nil), b.DeleteRange(metaKey(tagUndo), metaKey(tagUndo+1), nil))
	if err == nil {
		err = st.Apply(b, pebble.Sync)
	}
	return store.Wrap("leave the cluster", err)
}
