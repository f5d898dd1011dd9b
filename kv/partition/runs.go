package partition

import (
	"context"
	"slices"

	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/store"

	"github.com/cockroachdb/pebble/v2"
)

// sweptRun is an aborted run whose versions are gone; its entry goes when no
// iterator from before can be open.
type sweptRun struct {
	first kv.Timestamp
	at    kv.Timestamp
}

// recoverRuns loads the run map; what was in progress is aborted now, unless its transaction
// is prepared.
func (s *Set) recoverRuns() error {
	return s.scanMeta(tagRun, func(key, value []byte) error {
		e, err := mvcc.DecodeRun(key, value)
		if err != nil {
			return err
		}
		if e.State == mvcc.InProgress {
			e.State = mvcc.Aborted
			if kept, ok := s.ofPrepared(e.First); ok {
				e = kept
			}
		}
		s.Runs.Update(e)
		return nil
	})
}

// IngestRun takes a large transaction's run into the store: the map entry is
// durable before the file is there, and the cache forgets the keys after.
func (s *Set) IngestRun(ctx context.Context, e mvcc.RunEntry, files []*store.Run, keys func(func(key []byte) bool)) error {
	if err := s.write(func(b *pebble.Batch) error { return b.Set(mvcc.RunKey(e.First), e.Encode(), nil) }); err != nil {
		return err
	}
	if err := s.syncStore(); err != nil {
		return err
	}
	s.Runs.Update(e)
	s.loading.RLock()
	err := s.Store.IngestRuns(ctx, files)
	s.loading.RUnlock()
	if err != nil {
		return err
	}
	keys(func(key []byte) bool {
		s.Find(key).Cache.Forget(key)
		return true
	})
	return nil
}

// AbandonRun ends a run that could not be written. Only one with spans has been given to IngestRun.
func (s *Set) AbandonRun(e mvcc.RunEntry) {
	if e.State = mvcc.Aborted; e.Spans == nil {
		s.Runs.Change([]kv.Timestamp{e.First}, nil)
		return
	}
	_ = s.ChangeRuns(&RunChanges{Entries: []mvcc.RunEntry{e}}) // a failed store does it at its next start
}

// Cached reports whether the row cache may have keys of a storage.
func (s *Set) Cached(id kv.StorageID) bool {
	prefix := kv.StoragePrefix(nil, id)
	return slices.ContainsFunc(s.table.Load().Parts(), func(p *Partition) bool { return p.Cache.Marked(prefix) })
}

// IngestLoad takes loaded files into a storage of a transaction in progress.
func (s *Set) IngestLoad(ctx context.Context, files []*store.Run) error {
	// The note that the storage is nobody's must be durable first.
	if err := s.syncStore(); err != nil {
		return err
	}
	s.loading.RLock()
	err := s.Store.IngestRuns(ctx, files)
	s.loading.RUnlock()
	s.holes.clear() // the transaction may have looked into its storage before
	return err
}

// WriteLoad writes n loaded rows into a storage of a transaction in progress.
func (s *Set) WriteLoad(n int, row func(i int) (key, value []byte)) error {
	s.loading.RLock()
	defer s.loading.RUnlock()
	err := s.write(func(b *pebble.Batch) error {
		for i := range n {
			key, value := row(i)
			if err := b.Set(key, value, nil); err != nil {
				return err
			}
		}
		return nil
	})
	s.holes.clear() // as IngestLoad
	return err
}

// RunChanges is how the run map changes at once: what it says of
// timestamps from then on, and the entries, by their First, that go.
type RunChanges struct {
	Entries []mvcc.RunEntry
	Gone    []kv.Timestamp
}

// ChangeRuns changes the run map, in memory and on disk.
func (s *Set) ChangeRuns(u *RunChanges) error {
	if len(u.Entries) == 0 && len(u.Gone) == 0 {
		return nil
	}
	s.Runs.Change(u.Gone, u.Entries)
	return s.write(func(b *pebble.Batch) error {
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

// collectRuns removes map entries that nobody needs.
func (s *Set) collectRuns(safe kv.Timestamp) error {
	var gone []kv.Timestamp
	s.mu.Lock()
	for _, e := range s.Runs.List() {
		switch e.State {
		case mvcc.RunCommitted:
			if e.Commit <= safe && !s.Retention.Within(e.First, e.Commit) { // else a pin would come to see the run
				gone = append(gone, e.First)
			}
		case mvcc.Aborted:
			if i := slices.IndexFunc(s.mu.swept, func(r sweptRun) bool { return r.first == e.First && r.at < safe }); i >= 0 {
				s.mu.swept = slices.Delete(s.mu.swept, i, i+1)
				gone = append(gone, e.First)
			}
		}
	}
	s.mu.Unlock()
	return s.ChangeRuns(&RunChanges{Gone: gone})
}
