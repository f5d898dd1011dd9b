package store

import (
	"sync"
	"sync/atomic"

	"datapunk/kv"

	"github.com/cockroachdb/pebble/v2"
)

// flushes follows Pebble as it writes memtables to files, after which the log before them is not needed any more.
type flushes struct {
	hear  func(kv.Flush) // of the beginning and the end of each, or nil
	asked atomic.Int32   // calls of Checkpoint under way
	mu    struct {
		sync.Mutex
		now   kv.Flush // since the last one ended
		total kv.Flushes
	}
}

// nothingToWrite is what Pebble calls an error when all that was in memory was gone already.
const nothingToWrite = "pebble: empty table"

// listener is what Pebble tells.
func (f *flushes) listener() *pebble.EventListener {
	return &pebble.EventListener{FlushBegin: f.begin, FlushEnd: f.end, WALCreated: f.logMade, WALDeleted: f.logGone}
}

func (f *flushes) logMade(i pebble.WALCreateInfo) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if i.RecycledFileNum != 0 {
		f.mu.now.LogsRecycled++
	} else {
		f.mu.now.LogsAdded++
	}
}

func (f *flushes) logGone(pebble.WALDeleteInfo) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.now.LogsRemoved++
}

func (f *flushes) begin(pebble.FlushInfo) {
	asked := f.asked.Load() > 0
	f.mu.Lock()
	f.mu.now.Asked = asked
	f.mu.Unlock()
	if f.hear != nil {
		f.hear(kv.Flush{Asked: asked})
	}
}

func (f *flushes) end(i pebble.FlushInfo) {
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
	if f.hear != nil {
		f.hear(done)
	}
}

// Flushes is what all of them did.
func (s *Store) Flushes() kv.Flushes {
	s.flushes.mu.Lock()
	defer s.flushes.mu.Unlock()
	return s.flushes.mu.total
}

// Checkpoint writes all that is in memory to files, and waits.
func (s *Store) Checkpoint() error {
	if err := s.Failed(); err != nil {
		return err
	}
	s.flushes.asked.Add(1)
	defer s.flushes.asked.Add(-1)
	return Wrap("flush", s.DB.Flush())
}

// BeginFlush has all that is in memory written to files, and does not wait for that.
func (s *Store) BeginFlush() error {
	if err := s.Failed(); err != nil {
		return err
	}
	_, err := s.DB.AsyncFlush()
	return Wrap("flush", err)
}
