package txn

import (
	"bytes"
	"context"
	"slices"

	"datapunk/kv"
	"datapunk/kv/commit"
	"datapunk/kv/mvcc"
	"datapunk/kv/store"
)

// forks implements kv.Forks.
type forks struct{ t *txn }

func (t *txn) Forks() kv.Forks { return forks{t} }

// create allocates the storage id for a new pin (durable snapshot) or fork.
func (f forks) create(ctx context.Context) (kv.StorageID, error) {
	id, err := f.t.CreateStorage(ctx)
	delete(f.t.fresh, id) // a pin or fork does not start empty, so it must not be bulk loaded
	return id, err
}

func (f forks) Pin(ctx context.Context, storages []kv.StorageID) (kv.StorageID, error) {
	id, err := f.create(ctx)
	if err != nil {
		return 0, err
	}
	storages = slices.Compact(slices.Sorted(slices.Values(storages)))
	if err := f.t.addPin(id, storages); err != nil {
		return 0, err
	}
	return id, f.log(kv.StepPin, id, storages...)
}

func (f forks) Fork(ctx context.Context, pin, parent kv.StorageID) (kv.StorageID, error) {
	// Lock the pin, so that a concurrent Unpin commits after this transaction. A follower then still has the pin when
	// it replays the fork.
	if err := f.t.LockRow(ctx, kv.StoragePrefix(nil, pin), kv.KeyShare, kv.Wait{}); err != nil {
		return 0, err
	}
	id, err := f.create(ctx)
	if err != nil {
		return 0, err
	}
	if err := f.t.addFork(id, pin, parent); err != nil {
		return 0, err
	}
	return id, f.log(kv.StepFork, id, pin, parent)
}

func (f forks) Unpin(ctx context.Context, pin kv.StorageID) error {
	err := f.t.LockRow(ctx, kv.StoragePrefix(nil, pin), kv.Exclusive, kv.Wait{})
	if err == nil {
		f.t.DropStorage(pin)
	}
	return err
}

// log records the creation of a pin or fork in the commit stream. It flags the commit as a landmark, which keeps
// followers from replaying it in one batch with other commits.
func (f forks) log(kind kv.StepKind, id kv.StorageID, storages ...kv.StorageID) error {
	if !f.t.Streamed() {
		return nil
	}
	f.t.log.Landmark()
	return f.t.log.Add(kind, kv.StoragePrefix(nil, id), commit.AppendStorages(nil, storages...))
}

func (t *txn) addPin(id kv.StorageID, storages []kv.StorageID) error {
	t.events = append(t.events, event{retainer: &commit.Retainer{ID: id, Storages: storages}})
	return t.db().store.UpgradeFormat(store.FormatForks)
}

func (t *txn) addFork(id, pin, parent kv.StorageID) error {
	r, err := t.db().pipeline.StartFork(id, pin, parent)
	if err == nil {
		t.events = append(t.events, event{retainer: r})
	}
	return err
}

// redoRetainer replays a change from the commit stream that creates a pin (a durable snapshot) or a fork (a
// copy-on-write copy of a storage).
func (t *txn) redoRetainer(step *kv.Step) error {
	storages, err := commit.ReadStorages(step.Value)
	switch {
	case err != nil:
		return err
	case step.Kind == kv.StepPin:
		return t.addPin(step.Storage(), storages)
	case len(storages) != 2:
		return kv.ErrCorrupt
	}
	return t.addFork(step.Storage(), storages[0], storages[1])
}

func (t *txn) hasRetainers() bool {
	return slices.ContainsFunc(t.events, func(e event) bool { return e.retainer != nil })
}

func (f forks) Depth(id kv.StorageID) int { return len(f.t.db().ancestry(mvcc.Point{Storage: id})) - 1 }

func (f forks) Root(id kv.StorageID) kv.StorageID {
	list := f.t.db().ancestry(mvcc.Point{Storage: id})
	return list[len(list)-1].Storage
}

// Origin returns the storage from which a fork was made, and the time of the contents that it inherits. ok is false for other storages.
func (db *DB) Origin(id kv.StorageID) (parent kv.StorageID, at kv.Timestamp, ok bool) {
	p, ok := db.pipeline.Retention.Origin(id)
	return p.Storage, p.At, ok
}

// ancestry returns p, followed by the chain of storages from which p's storage was forked, nearest first. Each has the
// timestamp at which its child was forked from it.
func (db *DB) ancestry(p mvcc.Point) (list []mvcc.Point) {
	for ok := true; ok; p, ok = db.pipeline.Retention.Origin(p.Storage) {
		list = append(list, p)
	}
	return list
}

func (f forks) Pinned(ctx context.Context, pin kv.StorageID) (kv.View, error) {
	guard, err := f.t.View(ctx)
	if err != nil {
		return nil, err
	}
	at, err := f.t.db().pipeline.PinnedAt(pin, guard.Snapshot())
	if err != nil {
		guard.Close()
		return nil, err
	}
	f.t.noteRead(at)
	return &pinnedView{View: guard, t: f.t, at: at}, nil
}

// pinnedView is a kv.View of the old versions that a pin (a durable snapshot) or a fork retains. It bypasses the row
// cache. The embedded View is an ordinary one, held open so that the pin's versions are not removed if it is dropped
// meanwhile.
type pinnedView struct {
	kv.View
	t  *txn
	at kv.Timestamp
}

func (v *pinnedView) Snapshot() kv.Timestamp              { return v.at }
func (*pinnedView) Shared(bool) bool                      { return true }
func (*pinnedView) Parts(kv.Span, int) ([]kv.Span, error) { return nil, nil }
func (*pinnedView) Settled() bool                         { return false }
func (*pinnedView) Unchanged([]byte) bool                 { return false }
func (v *pinnedView) Changed(l kv.Latest) bool            { return l.Own || l.Version > v.at }

func (v *pinnedView) Get(_ context.Context, key []byte) ([]byte, bool, error) {
	f, err := v.t.reader().Get(key, mvcc.Visibility{Snapshot: v.at})
	if err != nil || !f.OK || f.Flags&mvcc.Deleted != 0 {
		return nil, false, err
	}
	return f.Value, true, nil
}

func (v *pinnedView) GetEach(ctx context.Context, keys [][]byte, found func(key, value []byte)) error {
	for _, key := range keys {
		if value, ok, err := v.Get(ctx, key); err != nil {
			return err
		} else if ok {
			found(key, bytes.Clone(value))
		}
	}
	return nil
}

func (v *pinnedView) Scan(span kv.Span, opts kv.ScanOptions) kv.Scanner {
	s := &scanner{t: v.t, span: span, opts: opts, snap: v.at}
	var it *mvcc.Iter
	if reader, vis := &v.t.db().pipeline.Reader, (mvcc.Visibility{Snapshot: v.at}); opts.Since != 0 {
		it, s.err = reader.Since(span, vis, opts.Since)
	} else {
		it, s.err = reader.NewIter(span, vis, opts.Reverse)
	}
	if s.err == nil {
		s.it = it
	}
	return s
}

// Retains reports whether a durable snapshot (pin) or a fork still reads a storage. If so, its rows stay on disk even
// after the table or index is dropped.
func (db *DB) Retains(id kv.StorageID) bool { return len(db.pipeline.Retention.Moments(id)) > 0 }
