package commit

import (
	"context"

	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/store"
)

// Collect runs one round of the frequent, cheap background cleanup. It removes dropped storages, the records of large
// transactions that no reader needs, the part of the commit stream that nobody retains, and the old versions of
// recently changed rows. Concurrent calls run one at a time.
func (s *Pipeline) Collect() error {
	s.collecting.Lock()
	defer s.collecting.Unlock()
	if err := s.Store.Failed(); err != nil {
		return err
	}
	s.stalled.Store(s.Store.Behind())
	s.Ranges.Trim()
	safe := s.Slots.Advance()
	if err := s.removeDropped(safe); err != nil {
		return err
	}
	if err := s.ChangeRuns(&RunChanges{Gone: s.GC.ExpiredRuns(safe)}); err != nil {
		return err
	}
	if err := s.trimStream(); err != nil {
		return err
	}
	if s.stalled.Load() {
		return nil
	}
	return s.GC.CollectKeys(safe)
}

// Reclaim runs one round of the slow background cleanup. It removes the versions that aborted large transactions have
// left, garbage collects the key spans that large commits have changed, and compacts files. It uses at most a third of
// a core, and returns early if ctx ends.
func (s *Pipeline) Reclaim(ctx context.Context) error {
	if err := s.retryDamaged(ctx); err != nil {
		return err
	}
	return s.GC.Reclaim(ctx)
}

// Verify reads the whole store. Pebble checks the checksum of each block; Verify checks key order and that every value
// can be parsed.
func (s *Pipeline) Verify(ctx context.Context, progress func(float64)) error {
	if err := s.Store.Failed(); err != nil {
		return err
	}
	if err := s.Store.Flush(); err != nil {
		return store.Wrap("verify", err)
	}
	total := float64(max(s.Store.Metrics().DiskSpaceUsage(), 1))
	it, err := s.Store.NewIter(nil)
	if err != nil {
		return store.Wrap("verify", err)
	}
	defer it.Close()
	var last []byte
	var read float64
	for ok, n := it.First(), 0; ok; ok, n = it.Next(), n+1 {
		key := it.Key()
		if last != nil && store.Comparer.Compare(last, key) >= 0 {
			return store.Wrap("verify", kv.ErrCorrupt)
		}
		last = append(last[:0], key...)
		value, err := it.ValueAndErr()
		if err != nil {
			return store.Wrap("verify", err)
		}
		if err := store.Comparer.ValidateKey(key); err != nil {
			return err
		}
		if _, _, versioned := store.Version(key); versioned {
			if _, _, _, err := mvcc.ParseValue(value); err != nil {
				return store.Wrap("verify", err)
			}
		}
		read += float64(len(key) + len(value))
		if n%1024 == 0 {
			if err := ctx.Err(); err != nil {
				return err
			}
			if progress != nil {
				progress(min(read/total, 1))
			}
		}
	}
	if err := it.Error(); err != nil {
		return store.Wrap("verify", err)
	}
	if progress != nil {
		progress(1)
	}
	return nil
}
