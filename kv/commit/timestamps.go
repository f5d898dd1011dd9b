package commit

import (
	"cmp"

	"datapunk/kv"
	"datapunk/kv/store"

	"github.com/cockroachdb/pebble/v2"
)

// A follower applies each commit at the leader's timestamp. It also needs timestamps of its own, for node-local commits
// and for the spilled writes of large transactions that it replays. It takes those right after the last commit, so the
// leader leaves a gap before each commit. If the gap is too small, as after a leader of an older release, replayed
// commits take the next free timestamps until the leader's are ahead again.

// followerGap is the number of timestamps before each commit that a leader leaves for the followers' own commits.
const followerGap = 64

// earliest returns the lowest timestamp for a new command, leaving room for a follower to replay the given number of
// writes. The caller holds the commit mutex.
func (p *sequencer) earliest(writes int) kv.Timestamp {
	switch {
	case p.member.recording && p.mu.ignoresClock:
		return p.Oracle.Last() + kv.Timestamp(followerGap+writes)
	case p.member.recording:
		return max(p.Oracle.Now(), p.Oracle.Last()+kv.Timestamp(followerGap+writes))
	case p.Following(), p.mu.ignoresClock:
		return 0
	}
	return p.Oracle.Now()
}

// stamp sets a command's timestamp: a new one, or for a replayed commit the leader's if that is still free. The caller
// holds the commit mutex.
func (p *sequencer) stamp(c *Command) error {
	if len(c.Redone) == 0 {
		c.TS = p.Oracle.Next(p.earliest(c.Writes), 1)
	}
	for i, at := range c.Redone {
		c.TS = p.Oracle.Next(at, 1)
		if c.Redone[i] = c.TS; c.TS != at && c.XID != 0 && c.Decided == 0 {
			p.noteInexact(c.TS)
		}
	}
	if c.Inexact && p.mu.ignoresClock || c.Backdated != c.Decided || len(c.Redone) > 1 && len(c.Runs) > 0 {
		p.noteInexact(c.lastTimestamp())
	}
	return store.Wrap("commit", p.writeCeiling(c.Batch))
}

func (p *sequencer) writeCeiling(b *pebble.Batch) error {
	if ceiling := p.Oracle.Ceiling(p.InCluster()); ceiling != 0 {
		return b.Set(metaKey(tagTime), metaValue(uint64(ceiling)), nil)
	}
	return nil
}

// timestampOf returns the timestamp for one of the command's row versions, given by its index in Patch and Installs.
// The result differs between versions only if a follower replays several commits in one command.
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
