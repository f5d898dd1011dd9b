package txn

import "datapunk/kv/commit"

// Usage is the state of the LSM tree.
type Usage struct {
	DiskBytes, MemtableBytes, ReadAmplification int64
	Compactions, CompactionDebtBytes            int64
	CacheBytes, CacheHits, CacheMisses          int64
}

// Usage returns the state of the LSM tree.
func (db *DB) Usage() Usage {
	m := db.store.Metrics()
	return Usage{DiskBytes: int64(m.DiskSpaceUsage()), MemtableBytes: int64(m.MemTable.Size), ReadAmplification: int64(m.ReadAmp()),
		Compactions: m.Compact.Count, CompactionDebtBytes: int64(m.Compact.EstimatedDebt),
		CacheBytes: m.BlockCache.Size, CacheHits: m.BlockCache.Hits, CacheMisses: m.BlockCache.Misses}
}

// CacheUsage is the state of a cache.
type CacheUsage = commit.CacheUsage

// RowCacheUsage returns the state of the row cache.
func (db *DB) RowCacheUsage() CacheUsage { return db.pipeline.RowCacheUsage() }

// RangeCache returns the state of the range cache.
func (db *DB) RangeCache() CacheUsage { return db.pipeline.Ranges.Usage() }

// Caches returns the state of the block cache and the row cache.
func (db *DB) Caches() (blocks, rows CacheUsage) {
	m := db.store.Metrics().BlockCache
	blocks = CacheUsage{Entries: m.Count, Bytes: m.Size, Capacity: db.store.BlockCacheCapacity(), Hits: m.Hits, Misses: m.Misses}
	return blocks, db.pipeline.RowCacheUsage()
}
