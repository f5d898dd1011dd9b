package shard

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"slices"

	"datapunk/kv"
	"datapunk/kv/shard/placement"
)

// Omitted has, for each storage, the position in the merged stream from which a RestoreFilter has left out its writes.
type Omitted map[kv.StorageID]kv.Position

func (o Omitted) has(step *kv.Step) bool {
	from, ok := o[step.Storage().Owner()]
	return ok && step.Position >= from && (step.Kind <= kv.StepDelete || step.Kind == kv.StepLoad)
}

// RestoreFilter replays the merged stream into a store of the meta group, without the writes to placed storages. DB.LoadShards
// applies those later.
type RestoreFilter struct {
	TempFile func() (TempFile, error)

	omitted Omitted
	// returned has the storages that have lost their rules and live on in the meta group. A repeated replay omits nothing of them.
	returned []kv.StorageID
	steps    kv.StepReader
	buffer   []byte
}

// Begin starts a replay with the store's placement. f may be nil.
func (f *RestoreFilter) Begin(ctx context.Context, store kv.DB) error {
	if f == nil {
		return nil
	}
	m, err := ReadPlacement(ctx, store)
	f.omitted = Omitted{}
	for _, span := range placedSpans(m) {
		f.omit(storageOf(span.Start).Owner(), 0)
	}
	return err
}

func (f *RestoreFilter) omit(id kv.StorageID, from kv.Position) {
	if _, known := f.omitted[id]; !known && !slices.Contains(f.returned, id) {
		f.omitted[id] = from
	}
}

// Redo is kv.Stream.Redo. It reads the entry's steps once, in order. A nil filter omits nothing.
func (f *RestoreFilter) Redo(ctx context.Context, store kv.DB, e *kv.Entry) error {
	if f == nil {
		return store.Stream().Redo(ctx, e)
	}
	kept := spool{create: f.TempFile}
	defer kept.reset()
	err := f.filter(e, &kept)
	if err != nil {
		return err
	}
	rest := *e
	rest.Start = e.Commit() - kv.Position(kept.size)
	if rest.Steps, err = kept.reader(); err != nil {
		return err
	}
	return store.Stream().Redo(ctx, &rest)
}

func (f *RestoreFilter) filter(e *kv.Entry, kept *spool) error {
	var unplaced, dropped []kv.StorageID
	f.steps.Reset(e)
	step, err := f.steps.Next()
	for ; step != nil; step, err = f.steps.Next() {
		switch id, isRule := ruleStorage(step.Key); {
		case step.Kind == kv.StepNote, f.omitted.has(step):
			continue
		case step.Kind == kv.StepDrop:
			dropped = append(dropped, step.Storage())
		case isRule && step.Kind == kv.StepPut:
			f.omit(id, step.Position)
		case isRule && step.Kind == kv.StepDelete:
			unplaced = append(unplaced, id)
		}
		f.buffer = kv.AppendStep(f.buffer[:0], step.Kind, step.Key, step.Value)
		if _, err := kept.Write(f.buffer); err != nil {
			return err
		}
	}
	for _, id := range unplaced {
		if !slices.Contains(dropped, id) {
			f.returned = append(f.returned, id)
		}
	}
	return err
}

// ruleStorage reverses placement.RuleKey.
func ruleStorage(key []byte) (id kv.StorageID, ok bool) {
	if len(key) < kv.StorageLen || storageOf(key) != kv.PlacementStorage {
		return 0, false
	}
	id = kv.StorageID(binary.BigEndian.Uint32(key[len(key)-kv.StorageLen:]))
	return id, bytes.Equal(key, placement.RuleKey(id))
}

// Incomplete reports whether the replay has to be repeated into a new store, because the meta group needs omitted writes.
func (f *RestoreFilter) Incomplete() bool {
	return slices.ContainsFunc(f.returned, func(id kv.StorageID) bool { _, ok := f.omitted[id]; return ok })
}

// Finish marks the shards of a consolidated store as not restored. The result is nil if there are none.
func (f *RestoreFilter) Finish(ctx context.Context, store kv.DB) (Omitted, error) {
	m, err := ReadPlacement(ctx, store)
	if err != nil || m.Empty() {
		return nil, err
	}
	for id := range f.omitted {
		if m.Rule(id) == nil {
			delete(f.omitted, id)
		}
	}
	return f.omitted, update(ctx, store, func(t kv.Txn) error {
		for _, c := range m.Colocations() {
			setArrival(c, notRestored)
			value, err := json.Marshal(c)
			if err := cmp.Or(err, t.Put(placement.ColocationKey(c.ID), value)); err != nil {
				return err
			}
		}
		return nil
	})
}
