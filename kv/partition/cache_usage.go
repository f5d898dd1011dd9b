package partition

// CacheUsage is the state of a cache, and its counters since the start.
type CacheUsage struct{ Entries, Bytes, Capacity, Hits, Misses int64 }

// RowCacheUsage sums the row caches of all partitions.
func (s *Set) RowCacheUsage() (u CacheUsage) {
	for _, p := range s.table.Load().Parts() {
		keys, bytes := p.Cache.Usage()
		hits, misses := p.Cache.Counts()
		u = CacheUsage{u.Entries + keys, u.Bytes + bytes, u.Capacity + s.cacheBytes, u.Hits + hits, u.Misses + misses}
	}
	return u
}
