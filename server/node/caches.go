package node

import (
	"datapunk/ext/caches"
	"datapunk/kv/txn"
	"datapunk/server/resultcache"
)

// Caches implements caches.Monitor.
func (m monitor) Caches() []caches.Stats {
	blocks, rows := m.s.db.Caches()
	hits, misses := m.s.engine.PlanCacheCounts()
	r := m.s.engine.Results.Stats()
	return []caches.Stats{
		storeCache("block", "clockpro", blocks),
		storeCache("row", "clock", rows),
		{Name: "plan", Hits: hits, Misses: misses},
		{Name: "result", Policy: new(string(r.Policy)), Hits: r.Hits, Misses: r.Misses, Entries: &r.Entries, Bytes: &r.Bytes,
			Capacity: &r.Capacity, Evictions: &r.Evictions, Invalidations: &r.Invalidations, Bypasses: &r.Bypasses},
	}
}

func storeCache(name, policy string, u txn.CacheUsage) caches.Stats {
	return caches.Stats{Name: name, Policy: &policy, Hits: u.Hits, Misses: u.Misses, Entries: &u.Entries, Bytes: &u.Bytes, Capacity: &u.Capacity}
}

// ResultCache returns the statistics of the result cache.
func (n *Node) ResultCache() resultcache.Stats { return n.service.Load().engine.Results.Stats() }
