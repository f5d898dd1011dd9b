// Package cachecontrol divides a node's memory, applies its settings and pinned tables to the caches of its store, runs their warming,
// and returns unused memory to the system.
package cachecontrol

import (
	"context"
	"slices"
	"sync"
	"time"

	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/internal/budget"
	"datapunk/internal/clock"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/txn"
	"datapunk/kv/warming"
)

// Sizes are the capacities of the caches, in bytes.
type Sizes struct{ Rows, Blocks int64 }

// Controller steers the caches of an open store.
type Controller struct {
	DB       *txn.DB
	Columns  ColumnCache
	Catalog  *store.Store
	Settings setting.Source
	Memory   *budget.Account // of statements; pays for growth beyond Defaults
	Defaults Sizes           // at first, the sizes with which the store was opened
	Warmer   *warming.Warmer
	Clock    clock.Clock
	Logf     func(format string, args ...any)

	mu                sync.Mutex
	closed            bool
	borrower          *borrower
	fixed             bool   // a setting gives the size of the row cache, and then no cache borrows
	resized           int64  // by how much Defaults.Blocks has changed
	growth            Sizes  // relative to Defaults; may be negative
	catalogs, charged int64  // the capacity for unused catalogs, and what statements have given up for the excess of all
	version           uint64 // of the catalog that pinned is from
	pinned            []kv.StorageID
}

const (
	minRows, minBlocks = 1 << 20, 8 << 20
	followTimeout      = 30 * time.Second
)

// borrowed returns the memory that a growth by settings reserves. Shrinking one cache does not pay for the other: only rows are in Go's heap.
func (growth Sizes) borrowed() int64 {
	return max(growth.Rows+growth.Rows/txn.RangeCacheShare, 0) + max(growth.Blocks, 0)
}

// Growth returns by how much the block cache differs from its initial size, and what both caches have borrowed from statements.
func (c *Controller) Growth() (blocks, borrowed int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.resized + c.growth.Blocks, c.growth.borrowed()
}

// SetDefaults follows a change of the node's memory. It is to be followed by Apply.
func (c *Controller) SetDefaults(sizes Sizes) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if more := sizes.Blocks - c.Defaults.Blocks; !c.closed && more != 0 {
		c.DB.GrowBlockCache(more)
		c.resized += more
	}
	c.Defaults = sizes
}

// Apply brings the caches in line with the settings and the catalog.
func (c *Controller) Apply() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}
	settings := ReadSettings(c.Settings)
	if c.borrower == nil {
		c.borrower = newBorrower(c.DB, c.Columns, c.Memory)
	}
	if c.fixed = settings.Rows.Capacity > 0; c.fixed {
		c.borrower.loan.Shrink(0)
	}
	c.resize(settings)
	c.chargeCatalogs()
	if version := c.Catalog.LoadedVersion(); c.pinned == nil || version != c.version {
		c.version, c.pinned = version, c.pinnedStorages()
	}
	settings.Rows.Capacity = max(c.Defaults.Rows+c.growth.Rows, minRows)
	c.borrower.configure(mvcc.CacheOptions{Options: settings.Rows, Pinned: c.pinned})
}

// SetCatalogCapacity sets the memory that loaded catalogs may take without charge. Those that no session uses are evicted beyond it.
func (c *Controller) SetCatalogCapacity(bytes int64) {
	c.Catalog.SetCapacity(bytes)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.catalogs = bytes
}

// chargeCatalogs takes the rest of their memory from statements, but at most half of what these have.
func (c *Controller) chargeCatalogs() {
	if c.catalogs == 0 {
		return
	}
	due := min(max(c.Catalog.Bytes()-c.catalogs, 0), c.Memory.Limit()/2)
	if more := due - c.charged; more < 0 {
		c.Memory.Release(-more)
	} else if more > 0 && c.Memory.Reserve(more) != nil {
		return // left to a later call
	}
	c.charged = due
}

// borrow lets the caches grow into the memory that statements do not use.
func (c *Controller) borrow() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed && !c.fixed {
		c.borrower.borrow()
	}
}

// resize borrows at most half of the memory for statements. While they hold too much, it is left to a later call.
func (c *Controller) resize(settings Settings) {
	var growth Sizes
	spare := c.Memory.Limit() / 2
	if settings.Rows.Capacity > 0 {
		growth.Rows = min(max(settings.Rows.Capacity, minRows)-c.Defaults.Rows, rowShare(spare))
	}
	if settings.BlockBytes > 0 {
		growth.Blocks = min(max(settings.BlockBytes, minBlocks)-max(c.Defaults.Blocks, minBlocks), spare-growth.borrowed())
	}
	if growth == c.growth {
		return
	}
	if more := growth.borrowed() - c.growth.borrowed(); more < 0 {
		c.Memory.Release(-more)
	} else if c.Memory.Reserve(more) != nil {
		return
	}
	c.DB.GrowBlockCache(growth.Blocks - c.growth.Blocks)
	c.growth = growth
}

// pinnedStorages returns those of the pinned tables and their indexes in the loaded catalogs. The result is sorted and not nil.
func (c *Controller) pinnedStorages() []kv.StorageID {
	list := []kv.StorageID{}
	for _, database := range c.Catalog.Loaded() {
		snapshot, err := c.Catalog.Latest(database.OID)
		if err != nil {
			continue // dropped meanwhile
		}
		for o := range snapshot.LocalObjects() {
			if r, ok := o.(*desc.Relation); ok && r.Storage != 0 && (Pinned(r) || r.Index != nil && Pinned(snapshot.Relation(r.Index.Table))) {
				list = append(list, kv.StorageID(r.Storage))
			}
		}
	}
	slices.Sort(list)
	return list
}

// Leader returns a page of the leader's hot keys.
type Leader func(ctx context.Context, offset int) (warming.Page, error)

// Run does a step at every full second, where the model's time slots begin, until ctx ends. leader is nil unless the node is a follower.
func (c *Controller) Run(ctx context.Context, leader Leader) {
	last := c.Clock.Now()
	if leader == nil {
		c.Warmer.Promote(last)
	}
	for {
		now, options := c.Clock.Now(), ReadSettings(c.Settings).Warming
		c.Apply()
		c.borrow()
		c.DB.RowCache().Expire(now.Sub(last))
		c.report(c.Warmer.Step(ctx, now, options))
		if last = now; leader != nil {
			limited, cancel := context.WithTimeout(ctx, followTimeout)
			c.Warmer.Follow(now, options, func(offset int) (warming.Page, error) { return leader(limited, offset) })
			cancel()
		}
		if clock.Sleep(ctx, c.Clock, time.Second-time.Duration(c.Clock.Now().Nanosecond())) != nil {
			return
		}
	}
}

// Close saves what the next start warms. It is called after Run has returned, before the store is closed.
func (c *Controller) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	c.borrower.loan.Close()
	c.report(c.Warmer.Close(c.Clock.Now()))
}

func (c *Controller) report(err error) {
	if err != nil {
		c.Logf("cache warming: %v", err)
	}
}
