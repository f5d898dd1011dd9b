package partition

import (
	"bytes"
	"hash/maphash"
	"sync"
	"sync/atomic"

	"datapunk/kv"
	"datapunk/kv/store"
	"datapunk/kv/stream"

	"github.com/cockroachdb/pebble/v2"
)

const (
	cellStripes = 64
	cellsCached = 256 // per stripe
)

// cells are the non-transactional values, with a small cache.
//
// Invariants: what a crash leaves of a cell is in the log before the update that needs it returns; the log holds the
// first synced writes of cells whole.
type cells struct {
	seed    maphash.Seed
	stripes [cellStripes]struct {
		sync.Mutex
		known map[string]*cell
	}
	written, synced atomic.Uint64 // how many writes of cells are in the log, and on disk
}

// cell is a value, and the number of the write that holds what a crash leaves of it.
type cell struct {
	kv.Cell
	write uint64
}

func (c *cells) init() {
	c.seed = maphash.MakeSeed()
	for i := range c.stripes {
		c.stripes[i].known = map[string]*cell{}
	}
}

// durable notes that the log is synced up to a write.
func (c *cells) durable(write uint64) {
	for {
		old := c.synced.Load()
		if write <= old || c.synced.CompareAndSwap(old, write) {
			return
		}
	}
}

func (s *Set) readCell(known map[string]*cell, key []byte) (cell, error) {
	if c, ok := known[string(key)]; ok {
		return *c, nil
	}
	value, closer, err := s.Store.Get(store.AppendBare(nil, key))
	switch {
	case err == pebble.ErrNotFound:
		return cell{}, nil
	case err != nil:
		return cell{}, store.Wrap("read cell", err)
	}
	defer closer.Close()
	v := append([]byte{}, value...)
	return cell{Cell: kv.Cell{Value: v, Kept: v}}, nil
}

// ReadCell returns a cell; it has no value if nobody gave it one.
func (s *Set) ReadCell(key []byte) (kv.Cell, error) {
	if err := s.Store.Failed(); err != nil {
		return kv.Cell{}, err
	}
	c := &s.cells.stripes[maphash.Bytes(s.cells.seed, key)%cellStripes]
	c.Lock()
	defer c.Unlock()
	found, err := s.readCell(c.known, key)
	return found.Cell, err
}

// UpdateCell changes a cell, and tells whether a sync of the log is still to come before a crash leaves of it what it
// should. Nobody writes into the slices that fn returns afterwards.
func (s *Set) UpdateCell(key []byte, fn func(kv.Cell) (kv.Cell, error)) (unsynced bool, err error) {
	if err := s.Store.Failed(); err != nil {
		return false, err
	}
	c := &s.cells.stripes[maphash.Bytes(s.cells.seed, key)%cellStripes]
	c.Lock()
	defer c.Unlock()
	old, err := s.readCell(c.known, key)
	if err != nil {
		return false, err
	}
	fresh := cell{write: old.write}
	if fresh.Cell, err = fn(old.Cell); err != nil {
		return false, err
	}
	if fresh.Kept == nil {
		fresh.Kept = fresh.Value
	}
	if old.Kept == nil || !bytes.Equal(fresh.Kept, old.Kept) {
		if err := s.keepCell(key, old.Kept, fresh.Kept, nil); err != nil {
			return false, err
		}
		fresh.write = s.cells.written.Add(1)
	}
	if known := c.known[string(key)]; known != nil {
		*known = fresh
	} else {
		if len(c.known) >= cellsCached {
			if err := s.settleCells(c.known); err != nil {
				return false, err
			}
			clear(c.known)
		}
		c.known[string(key)] = &fresh
	}
	return fresh.write > s.cells.synced.Load(), nil
}

// RedoCell gives a cell the value that a record has.
func (s *Set) RedoCell(key, value []byte, r *stream.Record) error {
	c := &s.cells.stripes[maphash.Bytes(s.cells.seed, key)%cellStripes]
	c.Lock()
	defer c.Unlock()
	delete(c.known, string(key))
	return s.keepCell(key, nil, value, r)
}

// keepCell writes what a crash leaves of a cell; it is in the log, but not synced, on return. redone is the record that asks
// a follower for it, else nil.
func (s *Set) keepCell(key, old, value []byte, redone *stream.Record) (err error) {
	c := Command{Batch: s.Store.NewBatch(), Durability: kv.Async}
	defer s.Discard(c.Batch)
	bare := store.AppendBare(nil, key)
	if err := c.Batch.Set(bare, value, nil); err != nil {
		return store.Wrap("write cell", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case redone != nil:
		c.Entry, err = stream.DraftCell(c.Batch, key, value, redone.Kept)
		c.Entry.End, c.Entry.Time = redone.End, redone.Time
	case s.Following():
		return kv.ErrReadOnly
	case s.Stream.Held() || s.member.recording:
		c.Entry, err = stream.DraftCell(c.Batch, key, value, s.Stream.Held())
		c.Undo = appendUndo(nil, bare, old)
	}
	if err != nil {
		return err
	}
	return s.applyBare(&c)
}

// settleCells writes the values of cells of which a crash would leave others.
func (s *Set) settleCells(known map[string]*cell) error {
	for key, c := range known {
		if !bytes.Equal(c.Value, c.Kept) {
			if err := s.keepCell([]byte(key), c.Kept, c.Value, nil); err != nil {
				return err
			}
			c.Kept, c.write = c.Value, s.cells.written.Add(1)
		}
	}
	return nil
}

// SettleCells does so for all cells, before a clean stop.
func (s *Set) SettleCells() error {
	for i := range s.cells.stripes {
		c := &s.cells.stripes[i]
		c.Lock()
		err := s.settleCells(c.known)
		c.Unlock()
		if err != nil {
			return err
		}
	}
	return nil
}

// SyncCells waits until all changes of cells are durable.
func (s *Set) SyncCells() error {
	if s.cells.written.Load() <= s.cells.synced.Load() {
		return nil
	}
	return s.SyncLog()
}
