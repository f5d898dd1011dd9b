package partition

import (
	"context"
	"time"

	"datapunk/internal/clock"
	"datapunk/kv"
	"datapunk/kv/stream"

	"github.com/cockroachdb/pebble/v2"
)

// writersAsked is how often OutwaitWriters looks whether they are done.
const writersAsked = 5 * time.Millisecond

// applyPlaced applies a batch at the end of the stream, and returns the new end. Under the commit mutex.
func (s *Set) applyPlaced(b *pebble.Batch, entry *stream.Draft, ts kv.Timestamp, sync bool) (kv.Position, error) {
	end, err := s.Stream.Place(b, entry, ts)
	if err == nil {
		err = s.apply(b, sync)
	}
	if err != nil {
		return 0, err
	}
	s.Stream.Placed(entry, end)
	if !sync {
		s.SyncSoon() // again, since a sync that began meanwhile does not know the new end
	}
	return end, nil
}

// SyncSoon has the log synced as for an asynchronous commit.
func (s *Set) SyncSoon() { s.asyncDirty.Store(true) }

// Mark is the end of the stream, and the snapshot that sees exactly the commits before it.
func (s *Set) Mark() (kv.Position, kv.Timestamp) {
	s.mu.Lock()
	defer s.mu.Unlock()
	end, _ := s.Stream.Ends()
	return end, s.Oracle.NewestApplied()
}

// underWay tells whether a transaction is in progress or prepared.
func (s *Set) underWay(x kv.XID) bool {
	s.progress.Lock()
	defer s.progress.Unlock()
	_, ok := s.progress.active[x]
	return ok
}

// OutwaitWriters waits until all transactions are over that have a number now.
func (s *Set) OutwaitWriters(ctx context.Context) error {
	next := s.NextXID()
	for {
		s.progress.Lock()
		oldest := s.progress.oldest(nil)
		s.progress.Unlock()
		if oldest >= next {
			return nil
		}
		if err := clock.Sleep(ctx, s.clock, writersAsked); err != nil {
			return err
		}
	}
}

// trimStream removes what nobody holds of the stream.
func (s *Set) trimStream() error {
	freed, err := s.Stream.Trim(s.SyncLog)
	if freed != nil && !s.Stream.Held() { // else the entries to come push it out
		s.freed.add(s.clock.Now(), *freed)
	}
	return err
}
