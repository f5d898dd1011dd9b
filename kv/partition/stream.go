package partition

import (
	"cmp"
	"context"
	"time"

	"datapunk/internal/clock"
	"datapunk/kv"
	"datapunk/kv/store"
)

// writersAsked is how often OutwaitWriters looks whether they are done.
const writersAsked = 5 * time.Millisecond

// applyPlaced applies a command's batch at the end of the stream. Under the commit mutex.
func (s *Set) applyPlaced(c *Command) error {
	if err := s.enter(c); err != nil {
		return store.Wrap("commit", err)
	}
	if err := s.Stream.Place(c.Batch, &c.Entry, cmp.Or(c.Decided, c.TS)); err != nil {
		return err
	}
	sync := c.Durability != kv.Async && !c.Proposed() // a cluster's log is synced in place of the store's
	if err := s.apply(c.Batch, sync); err != nil {
		return err
	}
	if c.Proposed() {
		s.propose(c)
	}
	s.Stream.Placed(&c.Entry)
	if !sync {
		s.SyncSoon() // again, since a sync that began meanwhile does not know the new end
	}
	return nil
}

// applyBare applies a command without versions, not synced. It has a timestamp only in a cluster. Under the commit mutex.
func (s *Set) applyBare(c *Command) error {
	if err := s.Store.Failed(); err != nil {
		return err
	}
	if !s.member.recording {
		if c.Entry.At <= s.Oracle.Last() {
			return s.applyPlaced(c)
		}
		c.Redone = []kv.Timestamp{c.Entry.At}
	}
	if err := s.stamp(c); err != nil {
		return err
	}
	if err := s.applyPlaced(c); err != nil {
		return err
	}
	s.Oracle.Applied(c.TS, false)
	return nil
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
