package session

import (
	"maps"
	"sync"

	"datapunk/catalog/desc"
	"datapunk/executor/tally"
	"datapunk/types/datetime"
)

// counts are the live rows of storages: guessed from the bytes on disk when first
// asked for, then counted as transactions commit. A storage is new after TRUNCATE or
// a rewrite, and so is its count. A follower counts the commits that it redoes, and takes over what the leader has counted.
type counts struct {
	mu struct {
		sync.RWMutex
		of map[uint32]population
	}
}

// count notes rows that the transaction has written.
func (s *Session) count(more count) {
	floor := max(0, len(s.counts)-16) // a few tables in turn are found again
	if k := len(s.savepoints); k > 0 {
		floor = max(floor, s.savepoints[k-1].counts) // what a savepoint may go back to is not added to
	}
	for i := len(s.counts) - 1; i >= floor; i-- {
		if c := &s.counts[i]; c.storage == more.storage {
			c.n, c.changed = c.n+more.n, c.changed+more.changed
			return
		}
	}
	s.counts = append(s.counts, more)
}

// counted is how many rows the transaction has added to a storage so far. They join the counts of all when it has committed.
func (s *Session) counted(storage uint32) (n int64) {
	for _, c := range s.counts {
		if c.storage == storage {
			n += c.n
		}
	}
	return n
}

// recount joins what was noted since a savepoint that is released with what was before, so that many
// blocks leave no long list.
func (s *Session) recount(since int) {
	later := s.counts[since:]
	s.counts = s.counts[:since]
	for _, c := range later { // of which count writes over those that were read
		s.count(c)
	}
}

// population is what is known of one storage.
type population struct {
	rows     int64
	partial  bool  // rows lacks those that were there before the node started
	changed  int64 // rows written since the last ANALYZE
	analyzed int64 // rows that it found
	at       datetime.Timestamp
	written  int64              // rows written since there are segments
	retry    datetime.Timestamp // before which none are made, since that has failed
}

func (c *counts) add(storage uint32, n, changed int64) {
	c.change(storage, func(k *population) { k.rows, k.changed, k.written = k.rows+n, k.changed+changed, k.written+changed })
}

// begin notes a new storage, whose rows are counted from none and need no guess.
func (c *counts) begin(storage uint32) { c.change(storage, func(*population) {}) }

// grown is add for a follower, which may hear of rows before it has guessed how many there were. Readers do not see them yet:
// wrote has to follow when they do.
func (c *counts) grown(storage uint32, n, changed int64) {
	c.change(storage, func(k *population) {
		_, known := c.mu.of[storage]
		k.rows, k.changed, k.partial = k.rows+n, k.changed+changed, k.partial || !known
	})
}

// wrote adds to the rows that the segments of a storage lack, or takes from them.
func (c *counts) wrote(storage uint32, rows int64) {
	c.change(storage, func(k *population) { k.written = max(k.written+rows, 0) })
}

// set says how many rows a storage has.
func (c *counts) set(storage uint32, rows int64) {
	c.change(storage, func(k *population) { k.rows, k.partial = rows, false })
}

// analyzed sets the rows of a storage to what ANALYZE counted. Among them are own rows of its transaction, which add still brings.
func (c *counts) analyzed(storage uint32, rows, own int64, now datetime.Timestamp) {
	c.change(storage, func(k *population) {
		*k = population{rows: rows - own, analyzed: rows, at: now, written: k.written, retry: k.retry}
	})
}

func (c *counts) change(storage uint32, fn func(*population)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.of == nil {
		c.mu.of = map[uint32]population{}
	}
	k := c.mu.of[storage]
	fn(&k)
	c.mu.of[storage] = k
}

// stale tells whether so much has changed in a storage that its statistics should be gathered again. New ones are
// new plans for everybody, so a table that only changes has them once in a while; one that grows, at once.
func (c *counts) stale(storage uint32, now datetime.Timestamp, u upkeep) bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	k := c.mu.of[storage]
	return u.on && float64(k.changed) > u.threshold+u.scale*float64(k.rows) && (k.rows > 2*k.analyzed || now-k.at > u.nap)
}

// changed is how many rows of a storage were written since its last ANALYZE.
func (c *counts) changed(storage uint32) int64 {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.mu.of[storage].changed
}

// failed notes that no segments of a storage are to be tried before a time, and retry tells it.
func (c *counts) failed(storage uint32, until datetime.Timestamp) {
	c.change(storage, func(k *population) { k.retry = until })
}

func (c *counts) retry(storage uint32) datetime.Timestamp {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.mu.of[storage].retry
}

// written is how many rows were written since the segments of a storage were made.
func (c *counts) written(storage uint32) int64 {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.mu.of[storage].written
}

// known is how many rows of a storage are known of.
func (c *counts) known(storage uint32) int64 {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.mu.of[storage].rows
}

// keep forgets the storages that are not among those listed.
func (c *counts) keep(live map[uint32]bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.mu.of, func(storage uint32, _ population) bool { return !live[storage] })
}

// of returns the rows of a storage; guess is asked for at most once.
func (c *counts) of(storage uint32, guess func() int64) int64 {
	c.mu.RLock()
	k, ok := c.mu.of[storage]
	c.mu.RUnlock()
	switch {
	case !ok:
		k.rows = guess()
		c.add(storage, k.rows, 0)
	case k.partial:
		k.rows = max(k.rows, guess())
		c.set(storage, k.rows)
	}
	return k.rows
}

// Forget drops what is known of storages that are gone, since nobody asks for them again. One that a
// transaction has just made may go too: it is guessed anew.
func (e *Engine) Forget() {
	shared, err := e.Catalog.Latest(0)
	if err != nil {
		return
	}
	live, there, functions := map[uint32]bool{}, map[tally.ID]bool{}, map[tally.ID]bool{}
	for d := range shared.All(desc.ClassDatabase) {
		database := d.ID().OID
		snapshot, err := e.Catalog.Latest(database)
		if err != nil {
			return
		}
		for o := range snapshot.All(desc.ClassRelation) {
			live[o.(*desc.Relation).Storage], there[tally.ID{Database: database, Relation: o.ID().OID}] = true, true
		}
		for o := range snapshot.All(desc.ClassProc) {
			functions[tally.ID{Database: database, Relation: o.ID().OID}] = true
		}
	}
	e.counts.keep(live)
	e.rows.Retain(live)
	e.tally.Forget(func(id tally.ID) bool { return !there[id] })
	e.tally.ForgetCalls(func(id tally.ID) bool { return !functions[id] })
}
