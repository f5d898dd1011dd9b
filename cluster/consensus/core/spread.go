package core

import (
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
)

// A message and a sync cost far more than the bytes in them. So a member hears at once only what somebody waits for: entries if
// their majority needs it, and the commit index if a reader does. All else is gathered for a short time.
const (
	patience   = 10 * time.Millisecond // how long nothing may happen: then the commit index is told, or the other members are asked
	gatherTime = 50 * time.Millisecond // between two batches, while entries keep coming
)

// onlyCommits tells an append by which raft would only spread the commit index. That is left to spread. One that follows the
// answer to a heartbeat finds out whether entries were lost.
func (c *Core) onlyCommits(r *pb.Message) bool {
	if len(r.Entries) > 0 || c.tenure == nil || c.cause != nil && (c.cause.kind == kindBeaten || c.cause.reject) {
		return false
	}
	p := c.tenure.peer(ID(r.GetTo()))
	return p == nil || p.sent == r.GetIndex()
}

// gather sends an append, or joins it to those that wait for the same member.
func (c *Core) gather(p *peer, m *Message) {
	if g := p.gathered; g != nil && m.index == p.sent && m.missing == 0 {
		g.entries = append(g.entries, m.entries...)
	} else {
		c.sendGathered(p)
		p.gathered = m
	}
	p.sent, p.gatheredBytes = m.index+uint64(len(m.entries)), p.gatheredBytes+m.Size()
	if p.needed || c.now < p.hurry || c.cause != nil && c.cause.From == p.id && c.cause.reject || p.gatheredBytes >= parcelBytes {
		c.sendGathered(p)
	} else if p.tellAt == 0 {
		p.tellAt = c.now + patience
	}
}

func (c *Core) sendGathered(p *peer) {
	if m := p.gathered; m != nil {
		p.gathered, p.gatheredBytes, p.sentAt, m.commit = nil, 0, c.now, c.log.state.Commit
		c.send(m)
	}
}

// chooseNeeded picks the voters that make a majority with the leader: those that are furthest. If one of them stalls, another
// overtakes it, and so takes its place. A leader whose own disk is slow does not count on itself.
// The nearest voters are added, since one that gets batches could never overtake a distant one.
func (c *Core) chooseNeeded() {
	t := c.tenure
	sound := !c.disk.busy() || c.now-c.disk.since < patience
	enough := func(id ID) bool { return id == c.self && sound || id != c.self && t.peer(id).needed }
	for _, p := range t.peers {
		p.rank, p.needed = p.match<<1|bits(p.needed), false
	}
	for !c.lineup.majority(enough) {
		var best *peer
		for _, p := range t.peers {
			if !p.needed && c.lineup.votes(p.id) && (best == nil || p.rank > best.rank) {
				best = p
			}
		}
		if best == nil {
			break
		}
		best.needed = true
	}
	for _, p := range t.peers {
		p.needed = p.needed || p.near
	}
}

// spread sends what was gathered, and the commit index: at once if somebody waits for that, else when it is due.
func (c *Core) spread() {
	t := c.tenure
	for _, p := range t.peers {
		if t.wantApplied > t.Applied {
			p.hurry = c.now + c.o.Election/ticks
		}
		if p.gathered != nil && c.now >= p.tellAt {
			p.tellAt = min(p.sentAt+gatherTime, c.stallsAt())
		}
		due := p.tellAt != 0 && c.now >= p.tellAt
		if due || p.needed || c.now < p.hurry {
			c.sendGathered(p)
		}
		news := min(p.match, c.log.state.Commit) > p.told
		switch {
		case news && (due || p.told < max(p.needs, t.wantApplied, c.lineup.index)),
			t.wantApplied > max(t.Applied, p.toldWant, p.applied) && p.told >= t.wantApplied:
			c.tellCommit(p)
		case news && p.tellAt == 0:
			p.tellAt = c.now + patience
		}
	}
}

// stallsAt is when the members that are needed will have taken too long, unless they answer before.
func (c *Core) stallsAt() time.Duration {
	commit := c.log.state.Commit
	for _, p := range c.tenure.flying {
		if p.index > commit {
			return p.postedAt + patience
		}
	}
	if commit < c.log.last() { // an entry of the group's own
		return c.now
	}
	return c.now + patience
}

// offer lets the member's reader see what is committed. While entries keep coming, a follower redoes many at once, unless
// somebody waits for them.
func (c *Core) offer() {
	awaited := c.tenure != nil || c.leader == 0 || c.owed != 0 || len(c.fresh.answers) > 0 || c.offered < max(c.log.base, c.lineup.index)
	if c.offered < c.readable && (awaited || c.now >= c.offerAt) {
		c.offered, c.offerAt = c.readable, c.now+gatherTime
	}
}

// tellCommit sends a heartbeat that wants no answer.
func (c *Core) tellCommit(p *peer) {
	c.send(&Message{kind: kindBeat, To: p.id, term: c.tenure.Term, commit: min(p.match, c.log.state.Commit)})
}

// tell adds the leader's part to a message, and notes what it says.
func (c *Core) tell(m *Message) {
	t := c.tenure
	p := t.peer(m.To)
	switch {
	case p == nil:
		return
	case m.kind == kindAppend:
		p.told = max(p.told, min(m.commit, m.index+uint64(len(m.entries))))
	case m.kind == kindBeat:
		if m.keep = c.keep; t.Applied < t.wantApplied {
			m.want = t.wantApplied
		}
		p.told, p.toldWant = max(p.told, m.commit), m.want
	default:
		return
	}
	if p.gathered == nil {
		p.tellAt = 0
	}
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
