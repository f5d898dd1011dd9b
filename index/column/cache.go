package column

import (
	"sync"

	"datapunk/kv"
)

// Cache keeps opened columns, so that a query neither copies them out of the store nor makes their lists again. When it is full, it
// forgets idle columns, or else random ones: scans go round and round, and would find nothing of a table a little too
// large if the oldest went first.
type Cache struct {
	// Limit is the most bytes that it holds. After the first scan, only Resize may change it.
	Limit int64
	// Peers may be set before the first scan.
	Peers Peers
	// PatchEagerly makes a scan patch a table after any merged row, for tests.
	PatchEagerly bool

	// A data group's store keeps its entries in the node's cache, under a number of its own.
	node  func() *Cache
	store uint64

	mu struct {
		sync.Mutex
		of   map[columnName]*cached
		size int64
		// borrowed is capacity beyond Limit, which may be recalled at any time. displaced counts the entries that made room for others.
		borrowed, displaced int64
	}
}

// columnName is where a column lies. Storages are never used twice, so a name stands for the same bytes for ever.
type columnName struct {
	store   uint64
	storage kv.StorageID
	segment int
	column  int
	kind    Derivation
	patch   uint64 // its serial number, or 0
	path    string // the joined keys of a Path

	sortedBy, chunk int // of clusteredValues
}

func (s *Segment) name(column int, kind Derivation) columnName {
	name := columnName{storage: s.Storage, segment: s.Number, column: column, kind: kind}
	if s.patch != nil {
		name.patch = s.patch.serial
	}
	return name
}

type cached struct {
	value any // a column, or what was derived from one
	size  int64
	idle  int // times that age has seen it since it was asked for
}

// entryBytes is about what the cache needs for each value, besides the value.
const entryBytes = 100

// mostIdle is how often age may find a column unused before its memory goes back.
const mostIdle = 30

// holder returns the cache that has the entries.
func (c *Cache) holder() *Cache {
	if c.node != nil {
		if node := c.node(); node != nil {
			return node
		}
	}
	return c
}

func (c *Cache) get(name columnName) any {
	if c == nil {
		return nil
	}
	name.store, c = c.store, c.holder()
	c.mu.Lock()
	defer c.mu.Unlock()
	found := c.mu.of[name]
	if found == nil {
		return nil
	}
	found.idle = 0
	return found.value
}

func (c *Cache) put(name columnName, value any, bytes int) {
	size := int64(bytes) + entryBytes
	if c == nil {
		return
	}
	name.store, c = c.store, c.holder()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.of[name] == nil && size <= c.Limit/4 {
		c.insert(name, value, size)
	}
}

// insert needs the lock.
func (c *Cache) insert(name columnName, value any, size int64) {
	if c.mu.of == nil {
		c.mu.of = map[columnName]*cached{}
	}
	entries := len(c.mu.of)
	c.evictTo(c.Limit + c.mu.borrowed - size)
	c.mu.displaced += int64(entries - len(c.mu.of))
	c.mu.of[name] = &cached{value: value, size: size}
	c.mu.size += size
}

// noSegment is in the names of Shared's values and of patched tables, which stay until they are idle or evicted.
const noSegment = -1

// Shared implements ranked.Cache. It grants a quarter more than is wanted, so that a growing index seldom starts over.
func (c *Cache) Shared(storage kv.StorageID, wanted int, create func(bytes int) any) any {
	return Partition{c, 0}.Shared(storage, wanted, create)
}

// Partition implements ranked.Cache for one partition of an index.
type Partition struct {
	Cache  *Cache
	Number uint16
}

// Shared is Cache.Shared.
func (p Partition) Shared(storage kv.StorageID, wanted int, create func(bytes int) any) any {
	c := p.Cache.holder()
	c.mu.Lock()
	defer c.mu.Unlock()
	name, most := columnName{store: p.Cache.store, storage: storage, segment: noSegment, column: int(p.Number)}, c.Limit/2
	if found := c.mu.of[name]; found != nil && found.size >= min(int64(wanted), most) {
		found.idle = 0
		return found.value
	} else if found != nil {
		c.forget(name)
	}
	size := min(int64(wanted+wanted/4), most)
	value := create(int(size))
	c.insert(name, value, size)
	return value
}

func (c *Cache) limit() int64 {
	c = c.holder()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.Limit
}

// Resize changes the limit.
func (c *Cache) Resize(limit int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.Limit = limit
	c.evictTo(limit + c.mu.borrowed)
}

// SetBorrowed sets the capacity beyond the limit.
func (c *Cache) SetBorrowed(bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.borrowed = bytes
	c.evictTo(c.Limit + bytes)
}

// Usage returns the bytes that the cache holds, its capacity, and how many entries have been evicted for new ones.
func (c *Cache) Usage() (bytes, capacity, displaced int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.size, c.Limit + c.mu.borrowed, c.mu.displaced
}

// evictTo needs the lock.
func (c *Cache) evictTo(size int64) {
	for c.mu.size > size && len(c.mu.of) > 0 {
		c.forget(c.victim())
	}
}

// victim returns the longest unused of a few random entries. A patched table, whose loss makes its columns useless, comes last.
// So does a key filter, which is small and costs an expansion.
func (c *Cache) victim() (victim columnName) {
	const samples = 8
	seen, worst := 0, -2
	for name, entry := range c.mu.of { // from a random start
		idle := entry.idle
		if (name.kind == patchedTable || name.kind == filteredKeys) && idle == 0 {
			idle = -1
		}
		if idle > worst {
			victim, worst = name, idle
		}
		if seen++; seen == samples {
			break
		}
	}
	return victim
}

// demote makes an entry one of the first to be evicted, unless it is used again.
func (c *Cache) demote(name columnName) {
	name.store, c = c.store, c.holder()
	c.mu.Lock()
	defer c.mu.Unlock()
	if found := c.mu.of[name]; found != nil {
		found.idle++
	}
}

// forget needs the lock.
func (c *Cache) forget(name columnName) {
	c.mu.size -= c.mu.of[name].size
	delete(c.mu.of, name)
}

// age forgets the columns that are not live, and those that nobody has asked for in a long time.
func (c *Cache) age(live func(columnName) bool) {
	store := c.store
	c = c.holder()
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, found := range c.mu.of {
		if store == 0 { // also for stores that have been closed
			found.idle++
		}
		if found.idle > mostIdle || name.store == store && name.segment != noSegment && !live(name) {
			c.forget(name)
		}
	}
}

// Size is how many bytes it holds.
func (c *Cache) Size() int64 {
	c = c.holder()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.size
}
