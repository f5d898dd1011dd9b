package commit

import (
	"errors"
	"hash/maphash"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/kv/store"
)

// A unique index that receives batches of scattered new keys, such as (device, time), needs a search of every memtable and
// level for each. A Bloom filter of all its keys answers instead. It is built once the searches have cost several times as
// much as reading the index, and commits then keep it complete.

const (
	maxKeyFilters = 4
	// keysPerProbe sizes a filter, which has a byte for each key when it is full. It must start at most half full.
	keysPerProbe = 4
	// filterCacheRatio bounds the size of a filter by that of the row cache.
	filterCacheRatio              = 16
	filterIdleTime   kv.Timestamp = 60_000 << 16
)

// keyFilter has every key of a storage that has a committed version.
type keyFilter struct {
	storage kv.StorageID
	words   []atomic.Uint64
	keys    atomic.Int64
	used    atomic.Uint64 // about when
	ready   atomic.Bool   // the keys from before it was listed have been added
}

type keyFilters struct {
	list [maxKeyFilters]atomic.Pointer[keyFilter]

	mu     sync.Mutex
	probes [writeCounters]struct {
		storage    kv.StorageID
		count, due int64
	}
}

var keyFilterSeed = maphash.MakeSeed()

func (f *keyFilter) bits(key []byte) (word *atomic.Uint64, mask uint64) {
	h := maphash.Bytes(keyFilterSeed, key)
	return &f.words[(h>>32)*uint64(len(f.words))>>32], 1<<(h&63) | 1<<(h>>6&63) | 1<<(h>>12&63) | 1<<(h>>18&63)
}

func (f *keyFilter) add(key []byte) {
	word, mask := f.bits(key)
	word.Or(mask)
}

func (f *keyFilter) capacity() int64 { return 8 * int64(len(f.words)) }

func (l *keyFilters) find(id kv.StorageID) *keyFilter {
	for i := range l.list {
		if f := l.list[i].Load(); f != nil && f.storage == id {
			return f
		}
	}
	return nil
}

// Lacks reports whether a key certainly has no committed version. It may return false negatives.
func (s *Pipeline) Lacks(key []byte) bool {
	f := s.filters.find(kv.StorageOf(key))
	if f == nil || !f.ready.Load() {
		return false
	}
	word, mask := f.bits(key)
	return word.Load()&mask != mask
}

// NoteProbes records that a statement has looked for n absent keys in a storage, and may build a filter for Lacks.
func (s *Pipeline) NoteProbes(id kv.StorageID, n int) error {
	f, slot := s.newKeyFilter(id, n)
	if f == nil {
		return nil
	}
	complete, err := s.addStoredKeys(f)
	if f.ready.Store(complete); !complete {
		slot.CompareAndSwap(f, nil)
	}
	return store.IgnoreDamage(err)
}

// newKeyFilter lists an empty filter if one is due. Commits add their keys to it from then on.
func (s *Pipeline) newKeyFilter(id kv.StorageID, n int) (*keyFilter, *atomic.Pointer[keyFilter]) {
	l := &s.filters
	l.mu.Lock()
	defer l.mu.Unlock()
	p := &l.probes[id%writeCounters]
	if p.storage != id {
		p.storage, p.count, p.due = id, 0, threshold.KeyFilterProbes
	}
	p.count += int64(n)
	if f := l.find(id); f != nil {
		f.used.Store(uint64(s.Oracle.Visible()))
		return nil, nil
	}
	most := s.cacheBytes / filterCacheRatio
	if p.count < p.due || p.count > most || s.Retention.Inherits(id) {
		return nil, nil
	}
	for i := range l.list {
		if slot := &l.list[i]; slot.Load() == nil {
			f := &keyFilter{storage: id, words: make([]atomic.Uint64, min(keysPerProbe*p.count, most)/8+1)}
			f.used.Store(uint64(s.Oracle.Visible()))
			slot.Store(f)
			p.due = 2 * p.count
			return f, slot
		}
	}
	return nil, nil
}

// addStoredKeys reports false if the storage has too many keys for the filter.
func (s *Pipeline) addStoredKeys(f *keyFilter) (complete bool, err error) {
	span := f.storage.Span()
	it, err := s.Store.NewIter(&pebble.IterOptions{KeyTypes: pebble.IterKeyTypePointsOnly,
		LowerBound: store.AppendBare(nil, span.Start), UpperBound: store.AppendBare(nil, span.End)})
	if err != nil {
		return false, store.Wrap("open iterator", err)
	}
	keys, more := int64(0), it.First()
	for ; more && 2*keys < f.capacity(); more = it.Next() {
		f.add(store.UserKey(it.Key()))
		keys++
	}
	f.keys.Add(keys)
	err = store.WrapRead(f.storage, errors.Join(it.Error(), it.Close()))
	return !more && err == nil, err
}

// followCommit adds the keys of a commit that is in the store. It drops the filters that are full or idle, or whose storage
// has got keys that the command does not list. The caller holds the commit mutex.
func (l *keyFilters) followCommit(c *Command) {
	for i := range l.list {
		f := l.list[i].Load()
		if f == nil {
			continue
		}
		added := int64(0)
		for k := range c.Installs {
			if key := c.Installs[k].Key; kv.StorageOf(key) == f.storage {
				f.add(key)
				added++
			}
		}
		if f.keys.Add(added) > f.capacity() || kv.Timestamp(f.used.Load())+filterIdleTime < c.TS || c.writesInBulk(f.storage) {
			l.list[i].CompareAndSwap(f, nil)
		}
	}
}

// writesInBulk reports whether a command creates or drops a storage, or may have spilled writes to it.
func (c *Command) writesInBulk(id kv.StorageID) (writes bool) {
	c.eachBulkWrite(func(first, last kv.StorageID) { writes = writes || first <= id && id <= last })
	return writes
}
