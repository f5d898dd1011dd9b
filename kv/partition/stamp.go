package partition

import (
	"cmp"

	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/store"

	"github.com/cockroachdb/pebble/v2"
)

// A follower gives each commit its leader's timestamp. Its own commits and the runs of the large transactions that it redoes take
// the timestamps that directly follow the last one, so a leader leaves a gap before each commit. Where that does not suffice, as
// after a leader of an earlier version, commits get the next free timestamps until the leader's are ahead again.

// followerGap is the number of timestamps before each commit that a leader leaves for the followers' own commits.
const followerGap = 64

// earliest returns the least timestamp of something new, before which a follower may need some for a number of writes.
// Under the commit mutex.
func (s *Set) earliest(writes int) kv.Timestamp {
	switch {
	case s.member.recording && s.mu.ignoresClock:
		return s.Oracle.Last() + kv.Timestamp(followerGap+writes)
	case s.member.recording:
		return max(s.Oracle.Now(), s.Oracle.Last()+kv.Timestamp(followerGap+writes))
	case s.Following(), s.mu.ignoresClock:
		return 0
	}
	return s.Oracle.Now()
}

// stamp gives a command its timestamps. Under the commit mutex.
func (s *Set) stamp(c *Command) error {
	if len(c.Redone) == 0 {
		c.TS = s.Oracle.Next(s.earliest(c.Writes), 1)
	}
	for i, at := range c.Redone {
		c.TS = s.Oracle.Next(at, 1)
		if c.Redone[i] = c.TS; c.TS != at && c.XID != 0 && c.Decided == 0 {
			s.noteInexact(c.TS)
		}
	}
	if c.Inexact && s.mu.ignoresClock || c.Backdated != c.Decided || len(c.Redone) > 1 && len(c.Runs) > 0 {
		s.noteInexact(c.lastTimestamp())
	}
	return store.Wrap("commit", s.writeCeiling(c.Batch))
}

func (s *Set) writeCeiling(b *pebble.Batch) error {
	if ceiling := s.Oracle.Ceiling(s.InCluster()); ceiling != 0 {
		return b.Set(metaKey(tagTime), metaValue(uint64(ceiling)), nil)
	}
	return nil
}

// timestampOf returns the timestamp of the version with an index in Patch and Installs.
func (c *Command) timestampOf(version int) kv.Timestamp {
	if len(c.Merged) == 0 {
		return c.lastTimestamp()
	}
	return c.Redone[c.Merged[version]]
}

func (c *Command) lastTimestamp() kv.Timestamp { return cmp.Or(c.Backdated, c.TS) }

func (c *Command) firstTimestamp() kv.Timestamp {
	if len(c.Redone) <= 1 {
		return c.lastTimestamp()
	}
	return c.Redone[0]
}

// BeginRun reserves n provisional timestamps for a run, and makes the ceiling they need durable with the next sync. The run is in the
// map before a snapshot can be above them, so that no such view counts as Settled. IngestRun or AbandonRun follows.
func (s *Set) BeginRun(n int, owner uint64) (mvcc.RunEntry, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	first := s.Oracle.Next(s.earliest(0), n)
	e := mvcc.RunEntry{First: first, Last: first + kv.Timestamp(n-1), State: mvcc.InProgress, Owner: owner}
	if err := s.write(s.writeCeiling); err != nil {
		return e, err
	}
	s.Runs.Update(e)
	return e, nil
}
