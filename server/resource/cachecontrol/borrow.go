package cachecontrol

import (
	"slices"
	"sync"

	"datapunk/internal/budget"
	"datapunk/kv/mvcc"
	"datapunk/kv/txn"
)

// rowCache sizes the row cache, and with it the range cache: its own capacity, plus what it borrows of the memory that
// statements do not use. They recall the loan from their own goroutines.
type rowCache struct {
	db     *txn.DB
	loan   *budget.Loan
	misses int64 // at the last call of borrow

	mu       sync.Mutex
	options  mvcc.CacheOptions // without the loan
	borrowed int64
}

func newRowCache(db *txn.DB, memory *budget.Account) *rowCache {
	c := &rowCache{db: db}
	c.loan = memory.Lend(func(bytes int64) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.borrowed = bytes
		c.apply()
	})
	return c
}

// configure sets the options. Their capacity does not include the loan.
func (c *rowCache) configure(options mvcc.CacheOptions) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.options = options
	c.apply()
}

func (c *rowCache) apply() {
	o := c.options
	o.Capacity += rowShare(c.borrowed)
	if old := c.db.RowCache().Options(); old.Options != o.Options || !slices.Equal(old.Pinned, o.Pinned) {
		c.db.RowCache().Configure(o)
	}
}

// rowShare returns the row cache's part of the memory that it shares with the range cache.
func rowShare(bytes int64) int64 { return bytes * txn.RangeCacheShare / (txn.RangeCacheShare + 1) }

// minMisses is how many lookups must miss between two calls of borrow for the cache to grow. Rows that are only written
// would otherwise take all free memory.
const minMisses = 32

// borrow enlarges the caches by up to half if one of them is nearly full, and lookups miss. It is called every second.
func (c *rowCache) borrow() {
	rows, ranges := c.db.RowCacheUsage(), c.db.RangeCache()
	misses := rows.Misses + ranges.Misses - c.misses
	c.misses += misses
	full := func(u txn.CacheUsage) bool { return u.Bytes > u.Capacity/3*2 } // read-ahead ends at three quarters
	capacity := rows.Capacity + ranges.Capacity
	c.loan.SetEmpty(capacity - rows.Bytes - ranges.Bytes)
	if misses >= minMisses && (full(rows) || full(ranges)) {
		c.loan.Grow(capacity / 2)
	}
}
