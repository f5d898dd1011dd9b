package tablestats

import (
	"maps"
	"slices"
	"sync"

	"datapunk/types/datetime"
)

// Delta is the change in a storage's row count.
type Delta struct {
	Storage uint32
	Rows    int64
	Changed int64 // rows written
}

// RowCounts tracks the live rows of each storage: estimated from its size on first use, then updated at each commit. TRUNCATE and
// rewrites create a new storage. A follower counts the commits that it replays and adopts the leader's ANALYZE results.
type RowCounts struct {
	mu struct {
		sync.RWMutex
		of         map[uint32]entry
		changing   entry // scratch space, since a local variable would escape
		unreported map[uint32]Delta
	}
}

// entry is what is known of one storage.
type entry struct {
	rows     int64
	partial  bool  // rows lacks those that were there before the node started
	changed  int64 // rows written since the last ANALYZE
	analyzed int64 // rows that it found
	at       datetime.Timestamp
	written  int64              // rows written since there are segments
	retry    datetime.Timestamp // no maintenance before this time, after a failure
}

// Add applies a committed Delta.
func (c *RowCounts) Add(storage uint32, n, changed int64) {
	c.change(storage, func(k *entry) { k.rows, k.changed, k.written = k.rows+n, k.changed+changed, k.written+changed })
}

// AddUnreported keeps what a session on a follower has committed, for TakeUnreported.
func (c *RowCounts) AddUnreported(d Delta) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.unreported == nil {
		c.mu.unreported = map[uint32]Delta{}
	}
	old := c.mu.unreported[d.Storage]
	c.mu.unreported[d.Storage] = Delta{d.Storage, old.Rows + d.Rows, old.Changed + d.Changed}
}

// TakeUnreported returns the sums since the last call.
func (c *RowCounts) TakeUnreported() []Delta {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer clear(c.mu.unreported)
	return slices.Collect(maps.Values(c.mu.unreported))
}

// Create registers an empty storage, which needs no estimate.
func (c *RowCounts) Create(storage uint32) { c.change(storage, func(*entry) {}) }

// Replay is Add for a follower, which may not have an initial estimate yet. AddWritten has to follow when the rows become visible.
func (c *RowCounts) Replay(storage uint32, n, changed int64) {
	c.change(storage, func(k *entry) {
		_, known := c.mu.of[storage]
		k.rows, k.changed, k.partial = k.rows+n, k.changed+changed, k.partial || !known
	})
}

// AddWritten adjusts the number of rows written since the column segments were built.
func (c *RowCounts) AddWritten(storage uint32, rows int64) {
	c.change(storage, func(k *entry) { k.written = max(k.written+rows, 0) })
}

// Set sets the row count of a storage.
func (c *RowCounts) Set(storage uint32, rows int64) {
	c.change(storage, func(k *entry) { k.rows, k.partial = rows, false })
}

// Analyzed records the count of an ANALYZE. It includes own uncommitted rows, which Add will report later.
func (c *RowCounts) Analyzed(storage uint32, rows, own int64, now datetime.Timestamp) {
	c.change(storage, func(k *entry) {
		*k = entry{rows: rows - own, analyzed: rows, at: now, written: k.written, retry: k.retry}
	})
}

func (c *RowCounts) change(storage uint32, fn func(*entry)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.of == nil {
		c.mu.of = map[uint32]entry{}
	}
	c.mu.changing = c.mu.of[storage]
	fn(&c.mu.changing)
	c.mu.of[storage] = c.mu.changing
}

// Stale reports whether a storage needs ANALYZE. New statistics invalidate all plans, so it waits for nap unless the table has
// doubled.
func (c *RowCounts) Stale(storage uint32, now datetime.Timestamp, threshold, scale float64, nap datetime.Timestamp) bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	k := c.mu.of[storage]
	return float64(k.changed) > threshold+scale*float64(k.rows) && (k.rows > 2*k.analyzed || now-k.at > nap)
}

// Changed returns how many rows of a storage were written since its last ANALYZE.
func (c *RowCounts) Changed(storage uint32) int64 {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.mu.of[storage].changed
}

// BackOff suspends automatic maintenance of a storage until the given time.
func (c *RowCounts) BackOff(storage uint32, until datetime.Timestamp) {
	c.change(storage, func(k *entry) { k.retry = until })
}

// RetryAt returns the time set by BackOff.
func (c *RowCounts) RetryAt(storage uint32) datetime.Timestamp {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.mu.of[storage].retry
}

// Written returns how many rows were written since the segments of a storage were made.
func (c *RowCounts) Written(storage uint32) int64 {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.mu.of[storage].written
}

// Known returns the row count without estimating a missing one.
func (c *RowCounts) Known(storage uint32) int64 {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.mu.of[storage].rows
}

// Retain discards the storages that are not among those listed.
func (c *RowCounts) Retain(live map[uint32]bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.mu.of, func(storage uint32, _ entry) bool { return !live[storage] })
}

// NotEmpty lists the storages that have rows or changes.
func (c *RowCounts) NotEmpty() (storages []uint32) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for storage, k := range c.mu.of {
		if k.rows != 0 || k.changed != 0 {
			storages = append(storages, storage)
		}
	}
	return storages
}

// Get returns the rows of a storage; guess is asked for at most once.
func (c *RowCounts) Get(storage uint32, guess func() int64) int64 {
	c.mu.RLock()
	k, ok := c.mu.of[storage]
	c.mu.RUnlock()
	switch {
	case !ok:
		k.rows = guess()
		c.Add(storage, k.rows, 0)
	case k.partial:
		k.rows = max(k.rows, guess())
		c.Set(storage, k.rows)
	}
	return k.rows
}
