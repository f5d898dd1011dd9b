package store

import (
	"sync"
	"sync/atomic"

	"datapunk/kv"

	"github.com/cockroachdb/pebble/v2"
)

// flushTracker counts Pebble's flushes of memtables, and reports them as kv.Flush.
type flushTracker struct {
	notify func(kv.Flush) // called at the start and the end of each, or nil
	asked  atomic.Int32   // calls of Checkpoint in progress
	mu     struct {
		sync.Mutex
		now   kv.Flush // the counts since the last flush ended
		total kv.Flushes
	}
}

// nothingToWrite is Pebble's error for a flush whose entries were all obsolete.
const nothingToWrite = "pebble: empty table"

// listener returns the event listener for Pebble.
func (f *flushTracker) listener() *pebble.EventListener {
	return &pebble.EventListener{FlushBegin: f.begin, FlushEnd: f.end, WALCreated: f.walCreated, WALDeleted: f.walDeleted}
}

func (f *flushTracker) walCreated(i pebble.WALCreateInfo) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if i.RecycledFileNum != 0 {
		f.mu.now.LogsRecycled++
	} else {
		f.mu.now.LogsAdded++
	}
}

func (f *flushTracker) walDeleted(pebble.WALDeleteInfo) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.now.LogsRemoved++
}

func (f *flushTracker) begin(pebble.FlushInfo) {
	asked := f.asked.Load() > 0
	f.mu.Lock()
	f.mu.now.Asked = asked
	f.mu.Unlock()
	if f.notify != nil {
		f.notify(kv.Flush{Asked: asked})
	}
}

func (f *flushTracker) end(i pebble.FlushInfo) {
	f.mu.Lock()
	done := f.mu.now
	f.mu.now = kv.Flush{}
	done.Done, done.Log, done.Files = true, int64(i.InputBytes), len(i.Output)
	if i.Err != nil && i.Err.Error() != nothingToWrite {
		done.Err = i.Err
	}
	done.Write, done.Took = i.Duration, i.TotalDuration
	for _, t := range i.Output {
		done.Bytes += int64(t.Size)
	}
	total := &f.mu.total
	if done.Asked {
		total.Asked++
	} else {
		total.Due++
	}
	total.Bytes, total.Write, total.Sync = total.Bytes+done.Bytes, total.Write+done.Write, total.Sync+max(done.Took-done.Write, 0)
	f.mu.Unlock()
	if f.notify != nil {
		f.notify(done)
	}
}

// Flushes returns the totals of all flushes.
func (s *Store) Flushes() kv.Flushes {
	s.flushes.mu.Lock()
	defer s.flushes.mu.Unlock()
	return s.flushes.mu.total
}

// Checkpoint flushes the memtables to sstables and waits for that, like PostgreSQL's CHECKPOINT. For a copy of the
// store, see Image.
func (s *Store) Checkpoint() error {
	if err := s.Failed(); err != nil {
		return err
	}
	s.flushes.asked.Add(1)
	defer s.flushes.asked.Add(-1)
	return Wrap("flush", s.DB.Flush())
}

// BeginFlush starts a flush of the memtables, and does not wait for it.
func (s *Store) BeginFlush() error {
	if err := s.Failed(); err != nil {
		return err
	}
	_, err := s.DB.AsyncFlush()
	return Wrap("flush", err)
}
