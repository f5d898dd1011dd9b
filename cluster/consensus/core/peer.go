package core

import (
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
)

// peer is what a leader knows of another member.
type peer struct {
	id       ID
	heard    time.Duration
	missed   int    // ticks since
	stamp    uint64 // of the last heartbeat that it answered
	match    uint64
	applied  uint64
	troubled bool

	sent      uint64        // the last index
	told      uint64        // the commit index
	toldWant  uint64        // the index whose applying it shall report
	needs     uint64        // a commit index for which somebody there waits
	tellAt    time.Duration // when it is told the commit index, if no entry takes it there before; 0: it knows it
	filling   bool          // from its want of an image until it has caught up
	sending   bool          // an image is on its way
	image     uint64        // the index of its last image
	movedAt   time.Duration // when its log last grew, or its image arrived
	nextImage time.Duration // none before then
}

// tellDelay is how long a new commit index waits for an entry to travel with.
const tellDelay = 5 * time.Millisecond

func (t *Tenure) peer(id ID) *peer {
	for _, p := range t.peers {
		if p.id == id {
			return p
		}
	}
	return nil
}

// ofPeers makes a value of every member from the leader's own and one of peers.
func (c *Core) ofPeers(own uint64, value func(*peer) uint64) func(ID) uint64 {
	return func(id ID) uint64 {
		if id == c.self {
			return own
		}
		return value(c.tenure.peer(id))
	}
}

// muster makes the peers those of the roster.
func (c *Core) muster() {
	t := c.tenure
	t.peers = slices.DeleteFunc(t.peers, func(p *peer) bool { return c.lineup.find(p.id) == nil })
	for _, m := range c.lineup.Members {
		if m.ID != c.self && t.peer(m.ID) == nil {
			t.peers = append(t.peers, &peer{id: m.ID, heard: c.now, filling: slices.Contains(c.lineup.empty, m.ID)})
		}
	}
}

// live tells whether a member has answered lately.
func (c *Core) live(id ID) bool {
	p := c.tenure.peer(id)
	return id == c.self || p != nil && p.stamp != 0 && p.missed <= ticks/2
}

// caughtUp tells whether a member has, and has applied, what was committed an election timeout ago.
func (t *Tenure) caughtUp(p *peer) bool {
	return !p.sending && min(p.match, p.applied) >= max(t.marks[ticks-1], p.image)
}

// hear notes what a follower's message says of it.
func (c *Core) hear(m *Message) {
	p := c.tenure.peer(m.From)
	if p == nil || m.term != c.tenure.Term || m.kind != kindAppended && m.kind != kindBeaten && m.kind != kindHasApplied {
		return
	}
	p.heard, p.missed, p.applied, p.troubled = c.now, 0, m.applied, m.troubled
	if m.kind == kindBeaten && m.stamp <= uint64(c.now) {
		p.stamp = max(p.stamp, m.stamp)
	} else if m.kind == kindAppended && !m.reject && m.index > p.match {
		p.match, p.movedAt = m.index, c.now
	}
}

// tell adds the leader's part to a message, and notes what it says.
func (c *Core) tell(m *Message) {
	t := c.tenure
	p := t.peer(m.To)
	switch {
	case p == nil:
	case m.kind == kindAppend:
		p.sent = m.index + uint64(len(m.entries))
		p.told, p.tellAt = max(p.told, min(m.commit, p.sent)), 0
	case m.kind == kindBeat:
		if m.keep = c.keep; t.Applied < t.wantApplied {
			m.want = t.wantApplied
		}
		p.told, p.toldWant, p.tellAt = max(p.told, m.commit), m.want, 0
	}
}

// onlyCommits tells an append by which raft would only spread the commit index. That is left to spread. One that follows the
// answer to a heartbeat finds out whether entries were lost.
func (c *Core) onlyCommits(r *pb.Message) bool {
	if len(r.Entries) > 0 || c.tenure == nil || c.cause != nil && (c.cause.kind == kindBeaten || c.cause.reject) {
		return false
	}
	p := c.tenure.peer(ID(r.GetTo()))
	return p == nil || p.sent == r.GetIndex()
}

// spread tells members the commit index: at once if somebody waits for that, else after a while.
func (c *Core) spread() {
	t := c.tenure
	for _, p := range t.peers {
		news := min(p.match, c.log.state.Commit) > p.told
		switch {
		case news && (p.told < max(p.needs, t.wantApplied, c.lineup.index) || p.tellAt != 0 && c.now >= p.tellAt),
			t.wantApplied > max(t.Applied, p.toldWant, p.applied) && p.told >= t.wantApplied:
			c.tellCommit(p)
		case news && p.tellAt == 0:
			p.tellAt = c.now + tellDelay
		}
	}
}

// tellCommit sends a heartbeat that wants no answer.
func (c *Core) tellCommit(p *peer) {
	c.send(&Message{kind: kindBeat, To: p.id, term: c.tenure.Term, commit: min(p.match, c.log.state.Commit)})
}

func (t *Tenure) due() time.Duration {
	due := never
	for _, p := range t.peers {
		if p.tellAt != 0 {
			due = min(due, p.tellAt)
		}
	}
	return due
}
