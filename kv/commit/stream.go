package commit

import (
	"context"
	"time"

	"datapunk/internal/clock"
	"datapunk/kv"
)

// writersPoll is how often OutwaitWriters checks for running transactions.
const writersPoll = 5 * time.Millisecond

// inProgress reports whether a transaction is running or prepared.
func (s *Pipeline) inProgress(x kv.XID) bool {
	s.status.Lock()
	defer s.status.Unlock()
	_, ok := s.status.active[x]
	return ok
}

// OutwaitWriters waits for the end of all transactions that have an XID now.
func (s *Pipeline) OutwaitWriters(ctx context.Context) error {
	next := s.NextXID()
	for {
		s.status.Lock()
		oldest := s.status.oldest(nil)
		s.status.Unlock()
		if oldest >= next {
			return nil
		}
		if err := clock.Sleep(ctx, s.clock, writersPoll); err != nil {
			return err
		}
	}
}

// trimStream removes the part of the commit stream that no replication slot or other reader still holds.
func (s *Pipeline) trimStream() error {
	freed, err := s.Stream.Trim(s.SyncLog)
	if freed != nil && (!s.Stream.Held() || s.Store.LowOnSpace()) { // else later entries cause a compaction anyway
		s.Space.NoteFreed(*freed)
	}
	return err
}
