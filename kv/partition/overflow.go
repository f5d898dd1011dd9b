package partition

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"datapunk/kv"
	"datapunk/kv/store"

	"github.com/cockroachdb/pebble/v2"
)

// overflows is the set of overflow storages in use. Each node keeps its own, under tagOverflow.
type overflows struct {
	some atomic.Bool
	ids  sync.Map

	// Bytes of garbage collected values since the last request for a compaction, under Set.collecting.
	collected map[kv.StorageID]int64
	total     int64
}

// worthCompaction keeps updates of a small table from forcing one flush after another.
const worthCompaction = 32 << 20

func (o *overflows) collect(id kv.StorageID, bytes int64) {
	if o.collected == nil {
		o.collected = map[kv.StorageID]int64{}
	}
	o.collected[id] += bytes
	o.total += bytes
}

// compactCollected requests the compaction of deleted large values. Their tombstones are too few to trigger one.
func (s *Set) compactCollected() {
	o := &s.overflows
	if o.total < worthCompaction {
		return
	}
	for id, bytes := range o.collected {
		s.loosen(id.Span(), bytes)
	}
	o.collected, o.total = nil, 0
}

func (o *overflows) add(id kv.StorageID) {
	o.ids.Store(id, nil)
	o.some.Store(true)
}

// HasOverflow implements kv.Overflow.
func (s *Set) HasOverflow(id kv.StorageID) bool {
	if !s.overflows.some.Load() {
		return false
	}
	if s.ownsOverflow(id) {
		return true
	}
	origin, ok := s.Retention.Origin(id)
	return ok && s.HasOverflow(origin.Storage)
}

func (s *Set) ownsOverflow(id kv.StorageID) bool {
	_, ok := s.overflows.ids.Load(id.Overflow())
	return ok
}

// UseOverflow must be called before a write to an overflow storage. The record precedes that write's commit in the WAL.
func (s *Set) UseOverflow(id kv.StorageID) error {
	if s.ownsOverflow(id) {
		return nil
	}
	if err := s.Store.UpgradeFormat(store.FormatOverflow); err != nil {
		return err
	}
	if err := s.write(func(b *pebble.Batch) error { return b.Set(storageKey(tagOverflow, id), nil, nil) }); err != nil {
		return err
	}
	s.overflows.add(id)
	return nil
}

func (s *Set) recoverOverflows() error {
	err := s.scanMeta(tagOverflow, func(key, _ []byte) error {
		s.overflows.add(storageOf(key[len(key)-kv.StorageLen:]))
		return nil
	})
	if err != nil || !s.overflows.some.Load() {
		return err
	}
	return s.Store.UpgradeFormat(store.FormatOverflow) // of a salvaged copy
}

// takeOverflows returns the overflow storages of storages that are being removed, and forgets them.
func (s *Set) takeOverflows(owners []kv.StorageID) (ids []kv.StorageID) {
	for _, id := range owners {
		if _, used := s.overflows.ids.LoadAndDelete(id.Overflow()); used {
			ids = append(ids, id.Overflow())
		}
	}
	return ids
}

// purge removes storages, their overflow storages and their records under tag, and schedules the compaction that frees the disk.
func (s *Set) purge(tag byte, ids []kv.StorageID) error {
	overflows := s.takeOverflows(ids)
	defer func() { s.freed.add(s.clock.Now(), storageSpans(slices.Concat(ids, overflows))...) }()
	return s.write(func(b *pebble.Batch) error {
		if err := errors.Join(removeStorages(b, tag, ids), s.release(b, ids), s.detachSegments(b, ids)); err != nil {
			return err
		}
		return removeStorages(b, tagOverflow, overflows)
	})
}
