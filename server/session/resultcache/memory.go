package resultcache

// Eviction cannot free a result that is being recorded, or that a suspended portal or a slow client is still reading. Large results in
// use are therefore charged to the memory for statements, and together limited to the cache's capacity. Small ones are exempt from
// that limit, so that a stalled client cannot disable the cache.

const smallResult = 64 << 10

func ifLarge(size int64) int64 {
	if size <= smallResult {
		return 0
	}
	return size
}

// charge changes the memory reserved for a result in use, or returns why it cannot grow. The caller holds the mutex.
func (c *Cache) charge(from, to int64) (reason string) {
	growth := ifLarge(to) - ifLarge(from)
	switch {
	case to < from:
		c.memory.Release(from - to)
	case growth > 0 && c.inUse+growth > c.entries.Options().Capacity:
		return "too many large results are in use"
	case c.memory.Reserve(to-from) != nil:
		return "out of memory"
	}
	c.inUse += growth
	return ""
}

// resize is charge for a caller that does not hold the mutex.
func (c *Cache) resize(from, to int64) (reason string) {
	if from == to {
		return ""
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.charge(from, to)
}

// pin adds a reader to a result, and reports whether there is memory for that. The caller holds the mutex.
func (c *Cache) pin(r *result) bool {
	if r.size() <= smallResult {
		return true
	}
	if c.readers[r] == 0 && c.charge(0, r.size()) != "" {
		return false
	}
	c.readers[r]++
	return true
}

func (c *Cache) unpin(r *result) {
	if r.size() <= smallResult {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.readers[r]--; c.readers[r] == 0 {
		delete(c.readers, r)
		c.charge(r.size(), 0)
	}
}
