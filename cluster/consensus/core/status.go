package core

import (
	"time"

	"datapunk/cluster/consensus/logfile"
)

// Status is what a member knows.
type Status struct {
	Self, Leader             ID // Leader is 0 if none is known
	Term                     uint64
	Roster                   Roster
	Last, Committed, Applied uint64
	LogBytes                 int64
	Troubled                 bool          // as Peer.Troubled, of this member
	LeaderSilent             time.Duration // at a follower: since it heard the leader
	Peers                    map[ID]Peer   // at the leader alone; it is not among them
}

// Peer is what the leader knows of another member.
type Peer struct {
	Sent, Match, Applied uint64
	Silent               time.Duration // since it was heard
	Filling              bool          // it gets an image, or catches up from one
	Troubled             bool          // its disk is full, or a write of its Raft log hangs
}

// Status lacks LogBytes, which the files know.
func (c *Core) Status(now time.Duration) Status {
	s := Status{
		Self: c.self, Leader: c.leader, Term: c.log.state.Term, Roster: c.lineup.Roster.clone(),
		Last: c.log.last(), Committed: c.log.state.Commit, Applied: c.applied, Troubled: c.troubled(c.o.Election),
	}
	if c.tenure != nil {
		s.Peers = map[ID]Peer{}
		for _, p := range c.tenure.peers {
			s.Peers[p.id] = Peer{Sent: max(p.sent, p.match), Match: p.match, Applied: p.applied, Silent: max(now-p.heard, 0), Filling: p.filling,
				Troubled: p.troubled}
		}
	} else {
		s.LeaderSilent = max(now-(c.election.quietUntil-c.o.Election), 0)
	}
	return s
}

// Changes counts the changes of leader and roster.
func (c *Core) Changes() uint64 { return c.changes }

// Base is the index after which the log begins.
func (c *Core) Base() uint64 { return c.log.base }

// Readable is the last index for the member's reader. It is committed, and in the files.
func (c *Core) Readable() uint64 { return c.offered }

// Recent gives readable entries from an index on, or nil if that one is in the files alone. The slice holds until the next call of
// the core, the data for ever.
func (c *Core) Recent(from uint64, maxBytes int) []logfile.Entry {
	return c.log.recent(from, c.offered+1, maxBytes)
}
