package txn

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"datapunk/kv"
	"datapunk/kv/store"
)

// Redo implements kv.Stream. It commits asynchronously, and Flush makes that durable.
func (c commitStream) Redo(ctx context.Context, e *kv.Entry) error {
	if err := c.db.pipeline.BreakCommitLog(); err != nil { // the entry commits under another XID
		return err
	}
	c.db.pipeline.SkipXID(e.XID)
	s := c.db.NewSession().(*session)
	defer s.Close()
	s.Begin(kv.TxnOptions{Durability: kv.Async})
	var r redoer
	r.begin(&s.txn)
	if err := r.entry(ctx, e); err != nil {
		return fmt.Errorf("redo the commit at %v: %w", e.Commit(), err)
	}
	_, err := r.t.Commit(ctx)
	return err
}

// redoer replays another store's transaction in a local one. It takes no locks, since there is no other writer.
type redoer struct {
	t        *txn
	loads    map[kv.StorageID]kv.Load
	steps    kv.StepReader
	segments SegmentRows
	watcher  kv.Watcher // or nil
	// readsFirst makes the redoer read a row that may exist before overwriting it. That brings the old version into the
	// row cache, through which the commit finds obsolete versions to remove.
	readsFirst bool
	// mayReplaceAll makes the redoer assume that any write may replace an existing row, and so leave garbage. It is set
	// for the replay of an archive, which, unlike the Raft log, does not list the storages where that happened.
	mayReplaceAll bool
}

func (r *redoer) begin(t *txn) {
	if r.t = t; r.loads == nil {
		r.loads = map[kv.StorageID]kv.Load{}
	}
	clear(r.loads)
	r.segments = nil
}

// entry replays all changes of one commit stream entry in the redoer's open transaction. It does not commit.
func (r *redoer) entry(ctx context.Context, e *kv.Entry) error {
	t := r.t
	t.misses.Reset()
	for r.steps.Reset(e); ; {
		step, err := r.steps.Next()
		if step == nil && err == nil {
			break
		}
		if err == nil && t.redone != nil {
			err = t.log.Add(step.Kind, step.Key, step.Value)
		}
		if err == nil && r.watcher != nil {
			err = r.watcher.Step(step)
		}
		if err == nil {
			err = errors.Join(ctx.Err(), r.step(ctx, step))
		}
		if err != nil {
			return err
		}
	}
	for _, l := range r.loads {
		l.Abandon()
	}
	clear(r.loads)
	return nil
}

func (r *redoer) step(ctx context.Context, step *kv.Step) error {
	t, id := r.t, step.Storage()
	if r.mayReplaceAll && step.Kind <= kv.StepDelete && !slices.Contains(t.existing, id) {
		t.existing = append(t.existing, id)
	}
	if r.readsFirst && step.Kind <= kv.StepDelete && slices.Contains(t.existing, id) {
		if _, _, _, _, err := t.db().pipeline.Get(step.Key, t.db().pipeline.Oracle.Visible(), &t.misses); err != nil && !store.Unavailable(err) {
			return err
		}
	}
	switch step.Kind {
	case kv.StepPut:
		if r.segments.Has(step) {
			return r.segments.Add(t.db().Decoder(), step, t.Put)
		}
		return t.Put(step.Key, step.Value)
	case kv.StepDelete:
		if len(step.Value) == 0 {
			return t.Delete(step.Key, nil)
		}
		return t.Delete(step.Key, step.Value)
	case kv.StepCreate:
		return t.AdoptStorage(id)
	case kv.StepDrop:
		t.DropStorage(id)
	case kv.StepLoad:
		if r.loads[id] == nil {
			l := t.NewLoad(id).(*load)
			l.redone, r.loads[id] = true, l
		}
		return r.loads[id].Add(ctx, step.Key, step.Value, 0)
	case kv.StepLoaded:
		if l := r.loads[id]; l != nil {
			delete(r.loads, id)
			return l.Finish(ctx)
		}
	case kv.StepPin, kv.StepFork:
		return t.redoRetainer(step)
	case kv.StepCell:
		return t.UpdateCell(ctx, step.Key, func(kv.Cell) (kv.Cell, error) { return kv.Cell{Value: cloneBytes(step.Value)}, nil })
	}
	return nil
}
