// Package resultcache keeps the results of queries for all sessions of a node (docs/decision/035-result-cache.md).
//
// Invariants:
//
//	RC1  The result of a cacheable query is a function of its key, the catalog and the rows of its tables.
//	RC2  A statement uses the cache only if its view shows exactly the last committed state of those tables.
//	RC3  An entry is returned only for the definitions and the table version with which it was computed.
//	RC4  A statement is bound, takes its locks and has its privileges checked before the lookup.
//	RC5  An entry goes to another node only if both nodes have the state of its tables at one committed position of the stream.
package resultcache

import (
	"crypto/sha256"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/internal/budget"
	"datapunk/internal/evict"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/kv/txn"
	"datapunk/server/cluster/peercache"
	"datapunk/types"
)

const (
	memoryShare   = 4   // the cache takes at most a quarter of the memory for statements
	entryShare    = 8   // and one result at most an eighth of the cache
	entryOverhead = 400 // bytes for the key, the map and the eviction policy
)

// Digest is a collision-resistant hash.
type Digest [sha256.Size]byte

// version identifies the state from which a result was computed.
type version struct {
	schema Digest
	tables kv.Timestamp // the last commit that wrote to any of them
}

// result is immutable once it is stored.
type result struct {
	version version
	columns []*types.Type
	rows    int
	data    []byte // the values by row, as appendValue writes them
}

func (r *result) size() int64 { return int64(entryOverhead + 8*cap(r.columns) + cap(r.data)) }

// Cache is a node's result cache.
type Cache struct {
	memory   *budget.Account
	bypasses atomic.Int64
	db       *txn.DB
	peers    *peercache.Exchange[PeerLookup] // nil unless it is shared

	mu                          sync.Mutex
	entries                     *evict.Cache[Digest, *result]
	reserved                    int64 // of memory, for the entries
	hits, misses, invalidations int64
	inUse                       int64           // bytes of the large results that are being recorded or read
	readers                     map[*result]int // of large results
}

// New returns a cache that charges its entries to an account. It has no capacity until it is configured.
func New(memory *budget.Account, now func() time.Time) *Cache {
	return &Cache{memory: memory, entries: evict.New[Digest, *result](evict.Options{}, now), readers: map[*result]int{}}
}

// Configure applies the node's settings.
func (c *Cache) Configure(node setting.Source) {
	c.mu.Lock()
	defer c.unlock()
	o := evict.Options{Policy: evict.Policy(setting.CachePolicy.In(node)), Capacity: setting.ResultCacheSize.In(node) << 10,
		TTL: time.Duration(setting.ResultCacheTTL.In(node)) * time.Millisecond}
	if limit := c.memory.Limit(); limit > 0 {
		o.Capacity = min(o.Capacity, limit/memoryShare)
	}
	c.entries.Configure(o)
}

// Clear removes all results.
func (c *Cache) Clear() {
	c.mu.Lock()
	defer c.unlock()
	o := c.entries.Options()
	c.entries.Configure(evict.Options{Policy: o.Policy})
	c.entries.Configure(o)
}

// unlock releases the memory of removed entries, and then the mutex.
func (c *Cache) unlock() {
	if freed := c.reserved - c.entries.Size(); freed > 0 {
		c.memory.Release(freed)
		c.reserved -= freed
	}
	c.mu.Unlock()
}

// get returns a pinned result, or nil and the size limit for a new one.
func (c *Cache) get(key Digest, v version) (r *result, limit int64) {
	c.mu.Lock()
	defer c.unlock()
	r, found := c.entries.Get(key)
	if found && r.version == v && c.pin(r) {
		c.hits++
		return r, 0
	}
	if c.misses++; found && r.version != v {
		c.invalidations++
		c.entries.Delete(key)
	}
	return nil, c.entries.Options().Capacity / entryShare
}

func (c *Cache) contains(key Digest, v version) bool {
	c.mu.Lock()
	defer c.unlock()
	r, found := c.entries.Peek(key)
	return found && r.version == v
}

// put stores a result and takes over the memory reserved for it.
func (c *Cache) put(key Digest, r *result, reserved int64) {
	c.mu.Lock()
	defer c.unlock()
	c.reserved += reserved
	c.inUse -= ifLarge(reserved)
	c.entries.Put(key, r, reserved)
}

// Stats are the state of a Cache and its counters.
type Stats struct {
	evict.Options
	Entries, Bytes                                   int64
	Hits, Misses, Evictions, Invalidations, Bypasses int64
}

// Stats evicts expired entries and returns the statistics.
func (c *Cache) Stats() Stats {
	c.mu.Lock()
	defer c.unlock()
	c.entries.Expire()
	return Stats{Options: c.entries.Options(), Entries: int64(c.entries.Len()), Bytes: c.entries.Size(), Hits: c.hits, Misses: c.misses,
		Evictions: c.entries.Evictions(), Invalidations: c.invalidations, Bypasses: c.bypasses.Load()}
}
