package commit

import (
	"context"

	"github.com/cockroachdb/pebble/v2"

	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/store"
)

// recoverRuns loads the run map, which records the outcome of each run (a batch of writes that a large transaction has
// spilled to the store). Runs that were in progress are aborted, unless their transaction is prepared.
func (s *Pipeline) recoverRuns() error {
	return s.scanMeta(tagRun, func(key, value []byte) error {
		e, err := mvcc.DecodeRun(key, value)
		if err != nil {
			return err
		}
		if e.State == mvcc.InProgress {
			e.State = mvcc.Aborted
			if kept, ok := s.preparedRun(e.First); ok {
				e = kept
			}
		}
		s.Runs.Update(e)
		return nil
	})
}

// IngestRun ingests the sstables of a run: a batch of uncommitted writes that a large transaction spills to the store.
// The run's entry in the run map is made durable first, so that recovery can tell that the versions are uncommitted.
// Afterwards the caller must evict or stage the run's keys in the row cache.
func (s *Pipeline) IngestRun(ctx context.Context, e mvcc.RunEntry, files []*store.Run) error {
	if err := s.Store.Update(func(b *pebble.Batch) error { return b.Set(mvcc.RunKey(e.First), e.Encode(), nil) }); err != nil {
		return err
	}
	if err := s.syncStore(); err != nil {
		return err
	}
	s.Runs.Update(e)
	s.loading.RLock()
	defer s.loading.RUnlock()
	return s.Store.IngestRuns(ctx, files)
}

// AbandonRun marks a run of spilled writes as aborted after it could not be written. A run without spans never reached
// IngestRun, so it has no versions in the store and is simply forgotten.
func (s *Pipeline) AbandonRun(e mvcc.RunEntry) {
	if e.State = mvcc.Aborted; e.Spans == nil {
		s.Runs.Change([]kv.Timestamp{e.First}, nil)
		return
	}
	_ = s.ChangeRuns(&RunChanges{Entries: []mvcc.RunEntry{e}}) // after a failure of the store, recovery does it
}

// Cached reports whether the row cache may have keys of a storage.
func (s *Pipeline) Cached(id kv.StorageID) bool {
	return s.Cache.Marked(kv.StoragePrefix(nil, id))
}

// IngestLoad ingests bulk-loaded files into a storage of a transaction in progress.
func (s *Pipeline) IngestLoad(ctx context.Context, files []*store.Run) error {
	// The record that the storage is uncommitted must be durable before its rows, so that crash recovery removes them.
	if err := s.syncStore(); err != nil {
		return err
	}
	s.loading.RLock()
	err := s.Store.IngestRuns(ctx, files)
	s.loading.RUnlock()
	s.deadSpans.clear() // the transaction may have scanned its storage before
	return err
}

// WriteLoad writes n bulk-loaded rows, which row returns by index, into a storage of a transaction in progress. Unlike
// IngestLoad, it uses an ordinary batch.
func (s *Pipeline) WriteLoad(n int, row func(i int) (key, value []byte)) error {
	s.loading.RLock()
	defer s.loading.RUnlock()
	err := s.Store.Update(func(b *pebble.Batch) error {
		for i := range n {
			key, value := row(i)
			if err := b.Set(key, value, nil); err != nil {
				return err
			}
		}
		return nil
	})
	s.deadSpans.clear() // the transaction may have scanned its storage while it was empty
	return err
}

// RunChanges is an atomic change of the run map (mvcc.Runs), which records the outcomes of large transactions' spilled
// writes. Entries are added or replaced. Gone names the entries to remove, by their first timestamps.
type RunChanges struct {
	Entries []mvcc.RunEntry
	Gone    []kv.Timestamp
}

// ChangeRuns applies u to the run map, both in memory and in the store. It does not wait for a sync.
func (s *Pipeline) ChangeRuns(u *RunChanges) error {
	if len(u.Entries) == 0 && len(u.Gone) == 0 {
		return nil
	}
	s.Runs.Change(u.Gone, u.Entries)
	return s.Store.Update(func(b *pebble.Batch) error {
		for _, first := range u.Gone {
			if err := b.Delete(mvcc.RunKey(first), nil); err != nil {
				return err
			}
		}
		for _, e := range u.Entries {
			if err := b.Set(mvcc.RunKey(e.First), e.Encode(), nil); err != nil {
				return err
			}
		}
		return nil
	})
}

// BeginRun reserves n provisional timestamps for a run: a batch of uncommitted writes that a large transaction spills
// to the store. The reservation becomes durable with the next sync. The run is registered before any snapshot can be
// above its timestamps, so that a reader knows that versions below its snapshot may still commit. IngestRun or
// AbandonRun must follow.
func (s *Pipeline) BeginRun(n int, owner uint64) (mvcc.RunEntry, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	first := s.Oracle.Next(s.earliest(0), n)
	e := mvcc.RunEntry{First: first, Last: first + kv.Timestamp(n-1), State: mvcc.InProgress, Owner: owner}
	if err := s.Store.Update(s.writeCeiling); err != nil {
		return e, err
	}
	s.Runs.Update(e)
	return e, nil
}
