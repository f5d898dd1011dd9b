package commit

import (
	"encoding/binary"
	"slices"

	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/store"

	"github.com/cockroachdb/pebble/v2"
)

// Retainer is a pin (a durable snapshot of some storages) or a fork (a copy-on-write copy of one); see kv.Forks. It is
// a storage itself, and until it is removed it keeps the storages in Storages readable as of timestamp At.
type Retainer struct {
	ID       kv.StorageID
	Fork     bool
	Storages []kv.StorageID // ascending; for a fork, only its parent
	// At is the timestamp at which the storages stay readable. For a new pin it is 0 until the creating commit gets its
	// timestamp; each store that replays that commit uses its own.
	At kv.Timestamp

	dropped kv.Timestamp // the commit that dropped it, or 0
}

// retainers tracks the store's pins and forks (see Retainer). It is guarded by the commit mutex.
type retainers struct {
	byID map[kv.StorageID]*Retainer
	// kept holds the dropped storages that a pin or fork still retains.
	kept map[kv.StorageID]bool
}

// AppendStorages appends a list of storage ids.
func AppendStorages(dst []byte, ids ...kv.StorageID) []byte {
	for _, id := range ids {
		dst = kv.StoragePrefix(dst, id)
	}
	return dst
}

// ReadStorages is the inverse of AppendStorages.
func ReadStorages(data []byte) (ids []kv.StorageID, err error) {
	if len(data)%kv.StorageLen != 0 {
		return nil, kv.ErrCorrupt
	}
	for id := range slices.Chunk(data, kv.StorageLen) {
		ids = append(ids, kv.StorageOf(id))
	}
	return ids, nil
}

// Record adds the metadata record of a new pin or fork to the commit that creates it. If r.At is 0, it will get the
// commit's timestamp.
func (c *Command) Record(r *Retainer) error {
	value := []byte{0}
	if r.Fork {
		value[0] = 1
	}
	value = binary.BigEndian.AppendUint64(AppendStorages(value, r.Storages...), uint64(r.At))
	if err := c.Batch.Set(storageKey(tagRetainer, r.ID), value, nil); err != nil {
		return store.Wrap("commit", err)
	}
	if r.At == 0 {
		c.Values, c.retainers = append(c.Values, c.Batch.Len()), append(c.retainers, r)
	}
	return nil
}

func (s *Pipeline) recoverRetainers() error {
	s.guarded.retainers = retainers{map[kv.StorageID]*Retainer{}, map[kv.StorageID]bool{}}
	err := s.scanMeta(tagRetainer, func(key, value []byte) (err error) {
		n := len(value) - 8
		if n < 1 || value[0] > 1 || value[0] == 1 && n != 1+kv.StorageLen {
			return kv.ErrCorrupt
		}
		r := &Retainer{ID: kv.StorageOf(key[len(key)-kv.StorageLen:]), Fork: value[0] == 1, At: kv.Timestamp(binary.BigEndian.Uint64(value[n:]))}
		r.Storages, err = ReadStorages(value[1:n])
		s.retain(r)
		return err
	})
	if err != nil || len(s.guarded.retainers.byID) == 0 {
		return err
	}
	return s.Store.UpgradeFormat(store.FormatForks) // needed for a salvaged copy
}

// retain makes garbage collection keep the versions that a pin or fork reads. The caller holds the commit mutex.
func (s *Pipeline) retain(r *Retainer) {
	s.guarded.retainers.byID[r.ID] = r
	for _, id := range r.Storages {
		s.Retention.Retain(mvcc.Point{Storage: id, At: r.At})
		s.Slots.SetScope(r.ID, s.Slots.ScopeOf(id)) // they are all of one scope, or have none
	}
	if r.Fork {
		s.Retention.SetOrigin(r.ID, mvcc.Point{Storage: r.Storages[0], At: r.At})
	}
}

// applyRetainers activates the pins that a commit creates, and notes the pins and forks that it drops. The caller holds
// the commit mutex.
func (s *Pipeline) applyRetainers(c *Command) {
	for _, r := range c.retainers {
		r.At = c.TS
		s.retain(r)
	}
	for _, id := range c.Dropped {
		if r := s.guarded.retainers.byID[id]; r != nil {
			r.dropped = c.TS
		}
	}
}

// pin returns the committed pin (durable snapshot) with the given id, or kv.ErrNotPinned if there is none or it was
// dropped at or before snap. The caller holds the commit mutex.
func (s *Pipeline) pin(id kv.StorageID, snap kv.Timestamp) (*Retainer, error) {
	if r := s.guarded.retainers.byID[id]; r != nil && !r.Fork && (r.dropped == 0 || r.dropped > snap) {
		return r, nil
	}
	return nil, kv.ErrNotPinned
}

// PinnedAt returns the timestamp as of which a pin (a durable snapshot) keeps its storages readable. The pin stays
// readable as long as the caller holds the snapshot snap.
func (s *Pipeline) PinnedAt(id kv.StorageID, snap kv.Timestamp) (kv.Timestamp, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, err := s.pin(id, snap)
	if err != nil {
		return 0, err
	}
	return r.At, nil
}

// StartFork makes the new storage id a copy-on-write copy of parent, as of a committed pin that covers parent. It takes
// effect in memory at once, before the creating transaction commits.
func (s *Pipeline) StartFork(id, pin, parent kv.StorageID) (*Retainer, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p, err := s.pin(pin, mvcc.All)
	if err != nil {
		return nil, err
	}
	if _, found := slices.BinarySearch(p.Storages, parent); !found {
		return nil, kv.ErrNotPinned
	}
	r := &Retainer{ID: id, Fork: true, Storages: []kv.StorageID{parent}, At: p.At}
	s.retain(r)
	return r, nil
}

// keepIfRetained reports whether a dropped storage has to stay because a pin or fork still reads it. Its removal is
// scheduled again when they end. The caller holds the commit mutex.
func (s *Pipeline) keepIfRetained(id kv.StorageID) bool {
	if s.Retention.Moments(id) == nil {
		return false
	}
	s.guarded.retainers.kept[id] = true
	return true
}

// release ends the pins and forks among the storages being removed, and schedules garbage collection of the versions
// that only they retained.
func (s *Pipeline) release(b *pebble.Batch, ids []kv.StorageID) error {
	var freed []mvcc.Point
	s.mu.Lock()
	all, now := &s.guarded.retainers, s.Oracle.NewestApplied()
	for _, id := range ids {
		r := all.byID[id]
		if r == nil {
			continue
		}
		if err := b.Delete(storageKey(tagRetainer, id), nil); err != nil {
			s.mu.Unlock()
			return err
		}
		delete(all.byID, id)
		s.Retention.ForgetOrigin(id)
		for _, storage := range r.Storages {
			switch p := (mvcc.Point{Storage: storage, At: r.At}); {
			case !s.Retention.Release(p):
			case all.kept[storage] && s.Retention.Moments(storage) == nil:
				delete(all.kept, storage)
				s.guarded.dropped = append(s.guarded.dropped, droppedStorage{storage, now})
			default:
				freed = append(freed, p)
			}
		}
	}
	s.mu.Unlock()
	for _, p := range freed {
		since := s.ChangedSince(p.At)
		if s.GC.Requeue(p.Storage, since, now); s.HasOverflow(p.Storage) {
			s.GC.Requeue(p.Storage.Overflow(), since, now)
		}
	}
	return nil
}

// ChangedSince returns a lower bound for finding the versions that were committed after snap: all are stored under
// greater timestamps. It is below snap if a large transaction was in progress then, since such a transaction stores its
// versions under provisional timestamps that precede its commit.
func (s *Pipeline) ChangedSince(snap kv.Timestamp) kv.Timestamp {
	since := snap
	for _, e := range s.Runs.List() {
		if e.State == mvcc.RunCommitted && e.Commit > snap {
			since = min(since, e.First-1)
		}
	}
	return since
}
