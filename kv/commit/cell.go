package commit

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
	cellsCached = 256 // cached cells per stripe
)

// cells stores the non-transactional values (kv.Cell), such as the counters of sequences, behind a small striped cache.
// A sequence logs a value some steps ahead of its current one, so that most updates need no write.
//
// Invariant: the value that a cell gets after a crash (Cell.Kept) is in the WAL before the update that needs it
// returns.
type cells struct {
	seed    maphash.Seed
	stripes [cellStripes]struct {
		sync.Mutex
		known map[string]*cell
	}
}

// cellWrites records whether any update of a cell (a non-transactional value) still awaits a WAL sync. Such writes are
// numbered: written is the number of the last one, and synced that of the last one known to be durable.
type cellWrites struct{ written, synced atomic.Uint64 }

// cell is a cached non-transactional value. write is the number (see cellWrites) of the write that logged its crash
// recovery value, Cell.Kept.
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

// durable records that the WAL is synced up to the cell write with the given number.
func (c *cellWrites) durable(write uint64) {
	for {
		old := c.synced.Load()
		if write <= old || c.synced.CompareAndSwap(old, write) {
			return
		}
	}
}

func (s *Pipeline) readCell(known map[string]*cell, key []byte) (cell, error) {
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

// ReadCell returns the non-transactional value, such as a sequence's state, that is stored under key. Its Value is nil
// if it was never written.
func (s *Pipeline) ReadCell(key []byte) (kv.Cell, error) {
	if err := s.Store.Failed(); err != nil {
		return kv.Cell{}, err
	}
	c := &s.cells.stripes[maphash.Bytes(s.cells.seed, key)%cellStripes]
	c.Lock()
	defer c.Unlock()
	found, err := s.readCell(c.known, key)
	return found.Cell, err
}

// UpdateCell replaces a non-transactional value, such as a sequence's state, with the result of fn. It reports whether
// the WAL still has to be synced to make the change durable. The slices that fn returns must not be modified
// afterwards.
func (s *Pipeline) UpdateCell(key []byte, fn func(kv.Cell) (kv.Cell, error)) (unsynced bool, err error) {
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
		if err := s.logCell(key, old.Kept, fresh.Kept, nil); err != nil {
			return false, err
		}
		fresh.write = s.cellWrites.written.Add(1)
	}
	if known := c.known[string(key)]; known != nil {
		*known = fresh
	} else {
		if len(c.known) >= cellsCached {
			if err := s.flushCells(c.known); err != nil {
				return false, err
			}
			clear(c.known)
		}
		c.known[string(key)] = &fresh
	}
	return fresh.write > s.cellWrites.synced.Load(), nil
}

// RedoCell replays another store's update of a cell (a non-transactional value). r is the replicated record that
// carried the update.
func (s *Pipeline) RedoCell(key, value []byte, r *stream.Record) error {
	c := &s.cells.stripes[maphash.Bytes(s.cells.seed, key)%cellStripes]
	c.Lock()
	defer c.Unlock()
	delete(c.known, string(key))
	return s.logCell(key, nil, value, r)
}

// logCell writes a cell's crash recovery value (Cell.Kept) to the WAL, without a sync. An empty value removes the
// cell. redone is the record that a follower is replaying, or nil.
func (s *Pipeline) logCell(key, old, value []byte, redone *stream.Record) (err error) {
	c := Command{Batch: s.Store.NewBatch(), Durability: kv.Async}
	defer s.Store.Discard(c.Batch)
	bare := store.AppendBare(nil, key)
	if len(value) == 0 {
		err = c.Batch.Delete(bare, nil)
	} else {
		err = c.Batch.Set(bare, value, nil)
	}
	if err != nil {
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

// flushCells logs the current value of each cached cell whose logged value differs from it, as when a sequence has
// logged ahead. The cells can then be evicted from the cache without skipping values.
func (s *Pipeline) flushCells(known map[string]*cell) error {
	for key, c := range known {
		if !bytes.Equal(c.Value, c.Kept) {
			if err := s.logCell([]byte(key), c.Kept, c.Value, nil); err != nil {
				return err
			}
			c.Kept, c.write = c.Value, s.cellWrites.written.Add(1)
		}
	}
	return nil
}

// FlushCells logs the exact values of all cells before a clean shutdown, so that sequences continue without a gap.
func (s *Pipeline) FlushCells() error {
	for i := range s.cells.stripes {
		c := &s.cells.stripes[i]
		c.Lock()
		err := s.flushCells(c.known)
		c.Unlock()
		if err != nil {
			return err
		}
	}
	return nil
}

// SyncCells waits until all changes of cells are durable.
func (s *Pipeline) SyncCells() error {
	if s.cellWrites.written.Load() <= s.cellWrites.synced.Load() {
		return nil
	}
	return s.SyncLog()
}
