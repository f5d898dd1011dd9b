package txn

import "datapunk/kv/commit"

// RangeCacheShare is the capacity of the row cache, relative to that of the range cache.
const RangeCacheShare = commit.RangeCacheShare

// RowCache returns the row cache, to configure and warm it.
func (db *DB) RowCache() commit.RowCache { return db.pipeline.RowCache() }

// GrowBlockCache changes the size of the block cache by some bytes, which may be negative.
func (db *DB) GrowBlockCache(bytes int64) { db.store.GrowBlockCache(bytes) }

// RowCacheBytes implements kv.RowCacher. By borrowing from statements, the cache reaches about three times its initial size.
func (t *txn) RowCacheBytes() int64 {
	return max(t.db().RowCache().Options().Capacity, 3*t.db().opts.RowCacheBytes)
}
