package commit

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"datapunk/kv"
	"datapunk/kv/store"

	"github.com/cockroachdb/pebble/v2"
)

// overflows is the set of overflow storages in use. An overflow storage holds another storage's large values out of
// line, like a TOAST table. Each node persists its own set, under tagOverflow.
type overflows struct {
	some atomic.Bool
	ids  sync.Map
}

func (o *overflows) add(id kv.StorageID) {
	o.ids.Store(id, nil)
	o.some.Store(true)
}

// HasOverflow implements kv.Overflow.
func (s *Pipeline) HasOverflow(id kv.StorageID) bool {
	if !s.overflows.some.Load() {
		return false
	}
	if s.ownsOverflow(id) {
		return true
	}
	origin, ok := s.Retention.Origin(id)
	return ok && s.HasOverflow(origin.Storage)
}

func (s *Pipeline) ownsOverflow(id kv.StorageID) bool {
	_, ok := s.overflows.ids.Load(id.Overflow())
	return ok
}

// UseOverflow records that an overflow storage (which holds large values out of line) is in use. It must be called
// before a write to that storage, so that the record precedes the write's commit in the WAL.
func (s *Pipeline) UseOverflow(id kv.StorageID) error {
	if s.ownsOverflow(id) {
		return nil
	}
	if err := s.Store.UpgradeFormat(store.FormatOverflow); err != nil {
		return err
	}
	if err := s.Store.Update(func(b *pebble.Batch) error { return b.Set(storageKey(tagOverflow, id), nil, nil) }); err != nil {
		return err
	}
	s.overflows.add(id)
	return nil
}

func (s *Pipeline) recoverOverflows() error {
	err := s.scanMeta(tagOverflow, func(key, _ []byte) error {
		s.overflows.add(kv.StorageOf(key[len(key)-kv.StorageLen:]))
		return nil
	})
	if err != nil || !s.overflows.some.Load() {
		return err
	}
	return s.Store.UpgradeFormat(store.FormatOverflow) // needed for a salvaged copy
}

// takeOverflows returns the overflow storages that hold the large values of owners, which are being removed, and takes
// them out of the set in use.
func (s *Pipeline) takeOverflows(owners []kv.StorageID) (ids []kv.StorageID) {
	for _, id := range owners {
		if _, used := s.overflows.ids.LoadAndDelete(id.Overflow()); used {
			ids = append(ids, id.Overflow())
		}
	}
	return ids
}

// purge deletes the keys of the given storages and of their overflow storages, and their metadata records under tag
// (tagCreated or tagDropped). It schedules the compaction that frees the disk space.
func (s *Pipeline) purge(tag byte, ids []kv.StorageID) error {
	overflows := s.takeOverflows(ids)
	var spans []kv.Span
	for _, id := range slices.Concat(ids, overflows) {
		spans = append(spans, id.Span())
	}
	defer s.Space.NoteFreed(spans...)
	return s.Store.Update(func(b *pebble.Batch) error {
		if err := errors.Join(removeStorages(b, tag, ids), s.release(b, ids), s.detachSegments(b, ids)); err != nil {
			return err
		}
		return removeStorages(b, tagOverflow, overflows)
	})
}
