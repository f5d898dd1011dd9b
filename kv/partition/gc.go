package partition

import (
	"bytes"
	"context"
	"sync"
	"time"

	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/store"

	"github.com/cockroachdb/pebble/v2"
)

const (
	trashKeys     = 1 << 15               // keys that wait to be looked at
	collectBudget = 20 * time.Millisecond // of each round, so a tenth of a core at most
	budgetCheck   = 32                    // keys between two looks at the clock
)

// trash is the keys whose older versions may be garbage, in commit order. When
// it is full further ones are worn.
type trash struct {
	sync.Mutex
	ring  []trashed
	first int
	n     int
}

type trashed struct {
	key []byte
	at  kv.Timestamp
}

func (t *trash) init() { t.ring = make([]trashed, trashKeys) }

func (t *trash) add(key []byte, at kv.Timestamp) (room bool) {
	t.Lock()
	defer t.Unlock()
	if t.n == len(t.ring) {
		return false
	}
	e := &t.ring[(t.first+t.n)%len(t.ring)]
	e.key, e.at = append(e.key[:0], key...), at
	t.n++
	return true
}

// count tells how many of the keys are in a storage.
func (t *trash) count(id kv.StorageID) (n int64) {
	t.Lock()
	defer t.Unlock()
	for i := range t.n {
		if e := &t.ring[(t.first+i)%len(t.ring)]; len(e.key) > 0 && storageOf(e.key) == id {
			n++
		}
	}
	return n
}

// forget takes out the keys of a span that was cleaned for snapshots from safe on.
func (t *trash) forget(span kv.Span, safe kv.Timestamp) {
	t.Lock()
	defer t.Unlock()
	for i := range t.n {
		if e := &t.ring[(t.first+i)%len(t.ring)]; e.at <= safe && within(e.key, span) {
			e.key = e.key[:0]
		}
	}
}

// within tells whether a key is in a span.
func within(key []byte, span kv.Span) bool {
	return bytes.Compare(key, span.Start) >= 0 && (span.End == nil || bytes.Compare(key, span.End) < 0)
}

// Collect removes garbage of recently replaced rows, dropped storages and runs.
// One call works at a time.
func (s *Set) Collect() error {
	s.collecting.Lock()
	defer s.collecting.Unlock()
	if err := s.Store.Failed(); err != nil {
		return err
	}
	s.slow.Store(s.Store.Behind())
	safe := s.Slots.Advance()
	if err := s.removeDropped(safe); err != nil {
		return err
	}
	if err := s.collectRuns(safe); err != nil {
		return err
	}
	if err := s.trimStream(); err != nil {
		return err
	}
	if s.slow.Load() {
		return nil
	}
	defer s.compactCollected()
	return s.collectTrash(safe)
}

// collectTrash removes the garbage behind the keys in the trash, for which the cache mostly
// knows what it is, until the budget is spent.
func (s *Set) collectTrash(safe kv.Timestamp) (err error) {
	w := &waste{set: s, batch: s.Store.NewBatch(), mixed: true}
	defer func() { err = w.end(err) }()
	var c *cleaner // for other keys
	defer func() {
		if c != nil {
			err = c.close(err)
		}
	}()
	var key, bare, versioned []byte
	var old []mvcc.Stored
	start := s.clock.Now()
	for n := 1; n%budgetCheck != 0 || s.clock.Now().Sub(start) < collectBudget; n++ {
		t := &s.trash
		t.Lock()
		if t.n == 0 || t.ring[t.first].at > safe {
			t.Unlock()
			return nil
		}
		key = append(key[:0], t.ring[t.first].key...)
		at := t.ring[t.first].at
		t.first = (t.first + 1) % len(t.ring)
		t.n--
		t.Unlock()
		if len(key) == 0 {
			continue // vacuumed
		}
		cache := s.Find(key).Cache
		head, found, known := cache.Newest(key)
		if known && found && head.TS != at {
			continue // replaced again: its own entry comes later
		}
		if known && found && head.Flags&mvcc.Deleted == 0 {
			var all bool
			if old, all = cache.Garbage(old[:0], key, safe, &s.Retention); all {
				for _, v := range old {
					versioned = store.AppendVersion(versioned[:0], key, v.TS, v.Kind)
					if err := w.add(versioned); err != nil {
						return err
					}
				}
				continue
			}
		}
		// By its filters the store knows in which files the key is.
		if c == nil {
			if c, err = s.newCleaner(&pebble.IterOptions{UseL6Filters: true}, w, safe, func() error { return nil }); err != nil {
				return err
			}
		}
		bare = store.AppendBare(bare[:0], key)
		if c.it.SeekPrefixGE(bare) {
			before := c.bytes
			if _, err := c.key(); err != nil {
				return err
			}
			if kv.IsOverflow(key) {
				s.overflows.collect(storageOf(key), c.bytes-before)
			}
		}
	}
	return nil
}

// FlushAsync makes asynchronous commits durable.
func (s *Set) FlushAsync() error {
	if s.asyncDirty.Swap(false) {
		return s.SyncLog()
	}
	return nil
}

// Verify reads everything: Pebble checks each block's sum, we check order and
// that every value can be parsed.
func (s *Set) Verify(ctx context.Context, progress func(float64)) error {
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
