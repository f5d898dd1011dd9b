package cachecontrol

import (
	"slices"
	"sync"

	"datapunk/internal/budget"
	"datapunk/kv/mvcc"
	"datapunk/kv/txn"
)

// ColumnCache is the cache of column segments, column.Cache.
type ColumnCache interface {
	SetBorrowed(bytes int64)
	Usage() (bytes, capacity, displaced int64)
}

// borrower sizes the row cache, and with it the range cache, and the column cache: each has its own capacity, plus a part of the memory
// that statements do not use. They recall the loan from their own goroutines.
type borrower struct {
	db                *txn.DB
	columns           ColumnCache
	loan              *budget.Loan
	misses, displaced int64 // at the last call of borrow

	mu                   sync.Mutex
	options              mvcc.CacheOptions // without the loan
	borrowed, forColumns int64             // the loan, and the column cache's part of it
	columnsAsk           bool              // the next change of the loan is theirs
}

func newBorrower(db *txn.DB, columns ColumnCache, memory *budget.Account) *borrower {
	c := &borrower{db: db, columns: columns}
	c.loan = memory.Lend(c.divide)
	return c
}

// divide follows a change of the loan. A recall takes from the caches in proportion.
func (c *borrower) divide(bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.columnsAsk {
		c.forColumns = max(c.forColumns+bytes-c.borrowed, 0)
	} else if bytes < c.borrowed {
		c.forColumns = min(int64(float64(c.forColumns)*float64(bytes)/float64(c.borrowed)), bytes)
	}
	c.borrowed = bytes
	c.columns.SetBorrowed(c.forColumns)
	c.apply()
}

// configure sets the options. Their capacity does not include the loan.
func (c *borrower) configure(options mvcc.CacheOptions) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.options = options
	c.apply()
}

func (c *borrower) apply() {
	o := c.options
	o.Capacity += rowShare(c.borrowed - c.forColumns)
	if old := c.db.RowCache().Options(); old.Options != o.Options || !slices.Equal(old.Pinned, o.Pinned) {
		c.db.RowCache().Configure(o)
	}
}

// rowShare returns the row cache's part of the memory that it shares with the range cache.
func rowShare(bytes int64) int64 { return bytes * txn.RangeCacheShare / (txn.RangeCacheShare + 1) }

// minMisses is how many lookups must miss between two calls of borrow for the cache to grow. Rows that are only written
// would otherwise take all free memory.
const minMisses = 32

// borrow enlarges the row and range caches by up to half if one of them is nearly full and lookups miss, and the column cache if it
// has evicted columns. It is called every second.
func (c *borrower) borrow() {
	rows, ranges := c.db.RowCacheUsage(), c.db.RangeCache()
	misses := rows.Misses + ranges.Misses - c.misses
	c.misses += misses
	full := func(u txn.CacheUsage) bool { return u.Bytes > u.Capacity/3*2 } // read-ahead ends at three quarters
	capacity := rows.Capacity + ranges.Capacity
	columns, columnCapacity, displaced := c.columns.Usage()
	c.loan.SetEmpty(capacity - rows.Bytes - ranges.Bytes + columnCapacity - columns)
	if misses >= minMisses && (full(rows) || full(ranges)) {
		c.loan.Grow(capacity / 2)
	}
	forColumns := c.askForColumns(true)
	defer c.askForColumns(false)
	if displaced > c.displaced {
		c.loan.Grow(columnCapacity / 2)
	} else if forColumns > 0 && columns < columnCapacity/2 { // idle columns have left
		c.loan.Shrink(c.loan.Bytes() - min(forColumns, columnCapacity/4))
	}
	c.displaced = displaced
}

// askForColumns sets columnsAsk, and returns the column cache's part of the loan.
func (c *borrower) askForColumns(ask bool) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.columnsAsk = ask
	return c.forColumns
}
