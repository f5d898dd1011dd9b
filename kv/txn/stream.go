package txn

import (
	"context"
	"errors"
	"fmt"

	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/stream"
)

func (t *txn) Streamed() bool {
	t.XID()
	return t.log.On() && !t.options.Local
}

func (t *txn) Note(note []byte, landmark bool) error {
	if err := t.writable(); err != nil || !t.Streamed() {
		return err
	}
	if landmark {
		t.log.Landmark()
	}
	return t.log.Add(kv.StepNote, nil, note)
}

// step tells the stream what happens to a storage.
func (t *txn) step(kind kv.StepKind, id kv.StorageID) error {
	if !t.Streamed() {
		return nil
	}
	return t.log.Add(kind, kv.StoragePrefix(nil, id), nil)
}

// stepOf is the kind of step that a write is.
func stepOf(f mvcc.Flags) kv.StepKind {
	if f&mvcc.Deleted != 0 {
		return kv.StepDelete
	}
	return kv.StepPut
}

// commits is kv.Stream: package stream, and what needs transactions or the store's log beside it.
type commits struct {
	*stream.Stream
	db *DB
}

// Stream is the commits in their order.
func (db *DB) Stream() kv.Stream { return commits{db.set.Stream, db} }

func (c commits) Flush() error { return c.db.set.SyncLog() }

func (c commits) Hold(ctx context.Context, name string, note []byte, seen func(kv.Timestamp) error) (from kv.Position, err error) {
	if err := c.Claim(name, note); err != nil {
		return 0, err
	}
	defer func() {
		if err != nil {
			_ = c.Release(name) // a failed store keeps no hold that was not durable
		}
	}()
	set := c.db.set
	if err := set.OutwaitWriters(ctx); err != nil {
		return 0, err
	}
	slot := set.Slots.Add() // its snapshot protects the later one of the mark
	defer set.Slots.Remove(slot)
	set.Slots.Enter(slot, 0)
	from, snapshot := set.Mark()
	if err := c.Flush(); err != nil {
		return 0, err
	}
	if err := set.Oracle.WaitVisible(ctx, snapshot, c.db.store.Failed); err != nil {
		return 0, err
	}
	if seen != nil {
		if err := seen(snapshot); err != nil {
			return 0, err
		}
	}
	return from, c.synced(c.Stream.Advance(name, from, nil))
}

// synced makes a change of the holds durable, unless it failed.
func (c commits) synced(err error) error {
	if err != nil {
		return err
	}
	return c.Flush()
}

func (c commits) Share(of, name string, note []byte) (kv.Position, error) {
	from, err := c.Stream.Share(of, name, note)
	return from, c.synced(err)
}

func (c commits) Advance(name string, to kv.Position, note []byte) error {
	defer c.db.set.SyncSoon()
	return c.Stream.Advance(name, to, note)
}

func (c commits) Lose(name string) error    { return c.synced(c.Stream.Lose(name)) }
func (c commits) Release(name string) error { return c.synced(c.Stream.Release(name)) }

// Redo commits asynchronously; Flush makes it durable.
func (c commits) Redo(ctx context.Context, e *kv.Entry) error {
	c.db.set.PassXID(e.XID)
	s := c.db.NewSession().(*session)
	defer s.Close()
	s.Begin(kv.TxnOptions{Durability: kv.Async})
	r := redoing{t: &s.txn, loads: map[kv.StorageID]kv.Load{}}
	var steps kv.StepReader
	for steps.Reset(e); ; {
		step, err := steps.Next()
		if step == nil && err == nil {
			break
		}
		if err == nil {
			err = errors.Join(ctx.Err(), r.step(ctx, step))
		}
		if err != nil {
			return fmt.Errorf("redo the commit at %v: %w", e.Commit(), err)
		}
	}
	for _, l := range r.loads {
		l.Abandon()
	}
	_, err := r.t.Commit(ctx)
	return err
}

// redoing is a transaction that does what another store's did. It takes no locks, since nobody else writes.
type redoing struct {
	t     *txn
	loads map[kv.StorageID]kv.Load
}

func (r *redoing) step(ctx context.Context, step *kv.Step) error {
	t, id := r.t, step.Storage()
	switch step.Kind {
	case kv.StepPut:
		return t.Put(step.Key, step.Value)
	case kv.StepDelete:
		if len(step.Value) == 0 {
			return t.Delete(step.Key, nil)
		}
		return t.Delete(step.Key, step.Value)
	case kv.StepCreate:
		if err := t.s.db.set.RedoStorage(id); err != nil {
			return err
		}
		t.events = append(t.events, event{created: id})
		return t.step(kv.StepCreate, id)
	case kv.StepDrop:
		t.DropStorage(id)
	case kv.StepLoad:
		if r.loads[id] == nil {
			r.loads[id] = t.NewLoad(id)
		}
		return r.loads[id].Add(ctx, step.Key, step.Value, 0)
	case kv.StepLoaded:
		if l := r.loads[id]; l != nil {
			delete(r.loads, id)
			return l.Finish(ctx)
		}
	case kv.StepCell:
		return t.UpdateCell(ctx, step.Key, func(kv.Cell) (kv.Cell, error) { return kv.Cell{Value: cloneBytes(step.Value)}, nil })
	}
	return nil
}
