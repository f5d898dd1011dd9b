// Package rangecache keeps ranges of keys in memory, so that short scans and searches for absent keys need no iterator.
//
// The row cache (mvcc.Cache) is a hash table, and cannot tell which keys lie between two others. This cache consists of
// disjoint pages, each of which has all keys of a span. Commits update the pages that they touch, so a range stays cached
// while it changes. An Iter reads pages as far as they reach, and continues in the store.
//
// Only storages that short scans read get pages. Commits to others pay one atomic load.
//
// Invariants:
//
//	G1  A page has the newest version of every key in its span that Put was called for or that was committed before,
//	    except for tombstones at or below its floor.
//	G2  A fill is registered before it reads the store, and each later Put shortens it. So it adds no page that a
//	    commit has overtaken.
//	G3  No fill covers an uncommitted version of a large transaction, whose commit calls Forget.
//
// Lock order: commit mutex < Cache.evicting < shard.
package rangecache

import (
	"bytes"
	"sync"
	"sync/atomic"

	"github.com/RaduBerinde/btreemap"

	"datapunk/kv"
	"datapunk/kv/mvcc"
)

// Cache is the range cache of one store. The zero value has no capacity. It is safe for concurrent use.
type Cache struct {
	capacity, size atomic.Int64
	shards         [shardCount]shard
	storages       [storageSlots]storageState // by storage id, modulo their number

	evicting sync.Mutex
	hand     int // the shard in which eviction continues
}

const (
	shardCount   = 64
	storageSlots = 1 << 12
	treeDegree   = 16
	evictionStep = 16 // the pages of a shard that eviction visits under one lock
)

type storageState struct {
	filled atomic.Bool  // a fill has begun, so commits must look for pages
	credit atomic.Int32 // see Cache.mayFill
}

// shard has the pages of the storages whose ids are equal modulo shardCount.
type shard struct {
	sync.RWMutex
	pages        *btreemap.BTreeMap[[]byte, *page] // by their starts; nil before the first fill
	fills        []*fill
	hand         []byte // the key at which eviction continues
	hits, misses atomic.Int64
	evictions    int64
}

func (c *Cache) shard(id kv.StorageID) *shard          { return &c.shards[id%shardCount] }
func (c *Cache) storage(id kv.StorageID) *storageState { return &c.storages[id%storageSlots] }

// containing returns the page that contains key, or nil.
func (s *shard) containing(key []byte) *page {
	if p := s.last(btreemap.LE(key)); p != nil && bytes.Compare(key, p.End) < 0 {
		return p
	}
	return nil
}

// before returns the page that contains the keys just below end, or nil.
func (s *shard) before(end []byte) *page {
	if p := s.last(btreemap.LT(end)); p != nil && bytes.Compare(end, p.End) <= 0 {
		return p
	}
	return nil
}

// last returns the last page whose start is within a bound, or nil.
func (s *shard) last(bound btreemap.UpperBound[[]byte]) (found *page) {
	if s.pages != nil {
		s.pages.DescendFunc(bound, btreemap.Min[[]byte](), func(_ []byte, p *page) bool {
			found = p
			return false
		})
	}
	return found
}

// overlapping returns the first pages, at most limit, that overlap a span.
func (s *shard) overlapping(span kv.Span, limit int) (list []*page) {
	if s.pages == nil {
		return nil
	}
	if p := s.containing(span.Start); p != nil {
		span.Start = p.Start
	}
	for _, p := range s.pages.Ascend(btreemap.GE(span.Start), btreemap.LT(span.End)) {
		if list = append(list, p); len(list) == limit {
			break
		}
	}
	return list
}

// replace removes some pages and adds others. The caller holds the shard's lock.
func (c *Cache) replace(s *shard, old, fresh []*page) {
	var growth int64
	for _, p := range old {
		s.pages.Delete(p.Start)
		growth -= p.bytes()
	}
	for _, p := range fresh {
		s.pages.ReplaceOrInsert(p.Start, p)
		growth += p.bytes()
	}
	c.size.Add(growth)
}

// Put records a version that a commit has written to the store, before any snapshot includes that commit. If v is nil, the
// key's page is evicted. Tombstones at or below horizon may be dropped. The caller holds the commit mutex.
func (c *Cache) Put(key []byte, v *mvcc.Version, horizon kv.Timestamp) {
	id := kv.StorageOf(key)
	if !c.storage(id).filled.Load() {
		return
	}
	s := c.shard(id)
	s.Lock()
	defer s.Unlock()
	for _, f := range s.fills {
		f.exclude(key)
	}
	p := s.containing(key)
	if p == nil {
		return
	}
	// Commits leave eviction to Trim, unless that falls behind.
	if capacity := c.capacity.Load(); v == nil || !fits(key, v) || c.size.Load() > capacity+capacity/4 {
		c.replace(s, []*page{p}, nil)
		return
	}
	before := p.bytes()
	p.put(key, v)
	if growth := p.bytes() - before; growth != 0 {
		c.size.Add(growth)
	}
	if len(p.data) > 2*pageBytes {
		c.replace(s, []*page{p}, repack([]*page{p}, horizon))
	}
}

// Forget evicts the pages of the storages from first to last, whose keys have changed without Put.
func (c *Cache) Forget(first, last kv.StorageID) {
	start := first.Span().Start
	for i := range min(last-first, shardCount-1) + 1 {
		s := c.shard(first + i)
		s.Lock()
		for _, f := range s.fills {
			if id := kv.StorageOf(f.Start); first <= id && id <= last {
				f.End = f.Start
			}
		}
		var old []*page
		if s.pages != nil {
			for _, p := range s.pages.Ascend(btreemap.GE(start), btreemap.Max[[]byte]()) {
				if kv.StorageOf(p.Start) > last {
					break
				}
				old = append(old, p)
			}
		}
		c.replace(s, old, nil)
		s.Unlock()
	}
}

// Absent reports whether the cache knows that key has no committed version after floor, nor a row at that time. If floor
// is 0, the store has no version of key at all. Absent may return false negatives.
func (c *Cache) Absent(key []byte) (absent bool, floor kv.Timestamp) {
	id := kv.StorageOf(key)
	if !c.storage(id).filled.Load() {
		return false, 0
	}
	s := c.shard(id)
	s.RLock()
	defer s.RUnlock()
	p := s.containing(key)
	if p == nil {
		return false, 0
	}
	if _, found := p.search(key); found {
		return false, 0
	}
	p.touch()
	s.hits.Add(1)
	return true, p.floor
}

func (p *page) touch() {
	if !p.used.Load() { // cheaper than an unconditional store
		p.used.Store(true)
	}
}

// maxRepacked is the most pages that prune rebuilds at once.
const maxRepacked = 64

// prune removes the tombstones at or below horizon from the pages in a span of one storage, and merges these pages.
func (c *Cache) prune(span kv.Span, horizon kv.Timestamp) {
	s := c.shard(kv.StorageOf(span.Start))
	s.Lock()
	defer s.Unlock()
	for rest := s.overlapping(span, maxRepacked); len(rest) > 0; {
		n := 1
		for n < len(rest) && bytes.Equal(rest[n-1].End, rest[n].Start) {
			n++
		}
		c.replace(s, rest[:n], repack(rest[:n], horizon))
		rest = rest[n:]
	}
}

// SetCapacity changes the capacity in bytes, and evicts what no longer fits.
func (c *Cache) SetCapacity(bytes int64) {
	c.capacity.Store(bytes)
	c.Trim()
}

// Trim evicts pages by the CLOCK policy until the cache fits its capacity.
func (c *Cache) Trim() {
	if c.size.Load() <= c.capacity.Load() {
		return
	}
	c.evicting.Lock()
	defer c.evicting.Unlock()
	for c.size.Load() > c.capacity.Load() {
		c.hand = (c.hand + 1) % shardCount
		c.sweep(&c.shards[c.hand])
	}
}

// sweep advances a shard's clock hand. Far above the capacity it evicts a page even if all were used, so that readers
// cannot keep Trim going.
func (c *Cache) sweep(s *shard) {
	s.Lock()
	defer s.Unlock()
	if s.pages == nil {
		return
	}
	var first *page
	var victims []*page
	from, visited := s.hand, 0
	s.hand = nil
	for _, p := range s.pages.Ascend(btreemap.GE(from), btreemap.Max[[]byte]()) {
		if visited++; visited > evictionStep {
			s.hand = p.Start
			break
		} else if visited == 1 {
			first = p
		}
		if !p.used.Swap(false) {
			victims = append(victims, p)
		}
	}
	if capacity := c.capacity.Load(); victims == nil && first != nil && c.size.Load() > capacity+capacity/8 {
		victims = append(victims, first)
	}
	c.replace(s, victims, nil)
	s.evictions += int64(len(victims))
}

// Usage returns the state of the cache. Its entries are pages.
func (c *Cache) Usage() mvcc.CacheUsage {
	u := mvcc.CacheUsage{Bytes: c.size.Load(), Capacity: c.capacity.Load()}
	for i := range c.shards {
		s := &c.shards[i]
		s.RLock()
		if s.pages != nil {
			u.Entries += int64(s.pages.Len())
		}
		u.Hits, u.Misses, u.Evictions = u.Hits+s.hits.Load(), u.Misses+s.misses.Load(), u.Evictions+s.evictions
		s.RUnlock()
	}
	return u
}
