package mvcc

// CacheUsage is the state of a cache, and its counters since the start.
type CacheUsage struct{ Entries, Bytes, PinnedBytes, Capacity, Hits, Misses, Evictions int64 }

// AddUsage adds the cache's figures to u.
func (c *Cache) AddUsage(u *CacheUsage) {
	u.Capacity += c.Options().Capacity
	for i := range c.shards {
		s := &c.shards[i]
		s.RLock()
		u.Entries += int64(s.keys)
		u.Bytes += int64(s.size)
		u.PinnedBytes += int64(s.logs[pinnedLog].live)
		u.Hits += s.hits.Load()
		u.Misses += s.misses.Load()
		u.Evictions += s.evictions
		s.RUnlock()
	}
}
