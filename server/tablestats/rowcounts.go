package tablestats

import (
	"maps"
	"sync"

	"datapunk/types/datetime"
)

// Delta is how a storage's rows grew.
type Delta struct {
	Storage uint32
	Rows    int64
	Changed int64 // rows written
}

// RowCounts are the live rows of storages: guessed from the bytes on disk when first
// asked for, then counted as transactions commit. A storage is new after TRUNCATE or
// a rewrite, and so is its count. A follower counts the commits that it redoes, and takes over what the leader has counted.
type RowCounts struct {
	mu struct {
		sync.RWMutex
		of map[uint32]entry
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
	retry    datetime.Timestamp // before which none are made, since that has failed
}

func (c *RowCounts) Add(storage uint32, n, changed int64) {
	c.change(storage, func(k *entry) { k.rows, k.changed, k.written = k.rows+n, k.changed+changed, k.written+changed })
}

// Create notes a new storage, whose rows are counted from none and need no guess.
func (c *RowCounts) Create(storage uint32) { c.change(storage, func(*entry) {}) }

// Replay is add for a follower, which may hear of rows before it has guessed how many there were. Readers do not see them yet:
// wrote has to follow when they do.
func (c *RowCounts) Replay(storage uint32, n, changed int64) {
	c.change(storage, func(k *entry) {
		_, known := c.mu.of[storage]
		k.rows, k.changed, k.partial = k.rows+n, k.changed+changed, k.partial || !known
	})
}

// AddWritten adds to the rows that the segments of a storage lack, or takes from them.
func (c *RowCounts) AddWritten(storage uint32, rows int64) {
	c.change(storage, func(k *entry) { k.written = max(k.written+rows, 0) })
}

// Set says how many rows a storage has.
func (c *RowCounts) Set(storage uint32, rows int64) {
	c.change(storage, func(k *entry) { k.rows, k.partial = rows, false })
}

// Analyzed sets the rows of a storage to what ANALYZE counted. Among them are own rows of its transaction, which add still brings.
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
	k := c.mu.of[storage]
	fn(&k)
	c.mu.of[storage] = k
}

// Stale tells whether so much has changed in a storage that its statistics should be gathered again. New ones are
// new plans for everybody, so a table that only changes has them once in a while; one that grows, at once.
func (c *RowCounts) Stale(storage uint32, now datetime.Timestamp, threshold, scale float64, nap datetime.Timestamp) bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	k := c.mu.of[storage]
	return float64(k.changed) > threshold+scale*float64(k.rows) && (k.rows > 2*k.analyzed || now-k.at > nap)
}

// Changed is how many rows of a storage were written since its last ANALYZE.
func (c *RowCounts) Changed(storage uint32) int64 {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.mu.of[storage].changed
}

// BackOff notes that no segments of a storage are to be tried before a time, and retry tells it.
func (c *RowCounts) BackOff(storage uint32, until datetime.Timestamp) {
	c.change(storage, func(k *entry) { k.retry = until })
}

func (c *RowCounts) RetryAt(storage uint32) datetime.Timestamp {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.mu.of[storage].retry
}

// Written is how many rows were written since the segments of a storage were made.
func (c *RowCounts) Written(storage uint32) int64 {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.mu.of[storage].written
}

// Known is how many rows of a storage are known of.
func (c *RowCounts) Known(storage uint32) int64 {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.mu.of[storage].rows
}

// Retain forgets the storages that are not among those listed.
func (c *RowCounts) Retain(live map[uint32]bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.mu.of, func(storage uint32, _ entry) bool { return !live[storage] })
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
