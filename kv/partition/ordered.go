package partition

import (
	"datapunk/kv"
	"datapunk/kv/store"
	"datapunk/kv/stream"
)

// This file lets several stores share the timestamps of one oracle (decision 057).
//
// A secondary of a two-phase commit learns its timestamp after later commits may have been applied. Such a command is backdated: its
// versions get the decided timestamp, while the log, the watermark and the write counters use the next one in order.

// FollowOracle keeps the clock out of the store's timestamps, which then advance by commits and by Advance alone.
func (s *Set) FollowOracle() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.ignoresClock = true
}

// Allot takes n timestamps, none of them below least or the clock, and returns the first. They are not durable.
func (s *Set) Allot(least kv.Timestamp, n int) kv.Timestamp {
	s.mu.Lock()
	defer s.mu.Unlock()
	first := s.Oracle.Next(max(least, s.Oracle.Now()), n)
	s.Oracle.Applied(s.Oracle.Last(), false)
	return first
}

// Advance makes a timestamp a valid snapshot: later commits get greater ones, unless they are backdated. It is not durable.
func (s *Set) Advance(to kv.Timestamp) {
	if s.Oracle.NewestApplied() >= to {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.Oracle.Last() < to {
		s.Oracle.Next(to, 1)
	}
	s.Oracle.Applied(s.Oracle.Last(), false)
}

// LastTimestamp returns the greatest one in use, provisional ones included.
func (s *Set) LastTimestamp() kv.Timestamp {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.Oracle.Last()
}

// CloseTimestamp replicates the newest timestamp by an empty record, and returns it once a majority has that.
func (s *Set) CloseTimestamp() (kv.Timestamp, error) {
	at := s.Oracle.NewestApplied()
	if s.Tenure() == nil {
		return at, nil
	}
	if err := s.applyOwn(stream.Record{Kind: stream.Commit}, nil); err != nil {
		return 0, err
	}
	return at, s.awaitAll()
}

// LastCommit returns the timestamp of the last commit, and a position from which on the stream has it. Empty records do not count.
func (s *Set) LastCommit() (kv.Timestamp, kv.Position) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return max(s.mu.lastCommit, s.openedAt), max(s.mu.lastCommitEnd, s.openedEnd)
}

// Exact reports whether a snapshot sees the same commits here as on other replicas. An older one may not, once a commit has got a
// later timestamp here than there.
func (s *Set) Exact(snapshot kv.Timestamp) bool { return uint64(snapshot) >= s.exactFrom.Load() }

// noteInexact records such a commit. Under the commit mutex.
func (s *Set) noteInexact(at kv.Timestamp) { s.exactFrom.Store(max(s.exactFrom.Load(), uint64(at))) }

// undoBackdated adds the removal of a command's versions to its undo, since they cannot be found by their timestamps (C3).
func (c *Command) undoBackdated() {
	var key []byte
	for i := range c.Installs {
		key = store.AppendVersion(key[:0], c.Installs[i].Key, c.Backdated, store.Committed)
		c.Undo = appendUndo(c.Undo, key, nil)
	}
}
