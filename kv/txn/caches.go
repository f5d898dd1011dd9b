package txn

import "datapunk/kv/commit"

// RowCache returns the row cache, to configure and warm it.
func (db *DB) RowCache() commit.RowCache { return db.pipeline.RowCache() }

// GrowBlockCache changes the size of the block cache by some bytes, which may be negative.
func (db *DB) GrowBlockCache(bytes int64) { db.store.GrowBlockCache(bytes) }
