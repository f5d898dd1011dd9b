package core

import (
	"slices"
	"time"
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

	roundTrip time.Duration // of heartbeats, smoothed
	near      bool          // it belongs to the nearest majority; only with regions
	steady    int           // for how many ticks it has been healthy and caught up

	needed        bool          // for a majority: it gets each entry at once
	rank          uint64        // chooseNeeded's
	hurry         time.Duration // until then it gets all at once, since readers wait
	gathered      *Message      // entries that wait for more
	gatheredBytes int
	sentAt        time.Duration // when entries last left for it
	sent          uint64        // the last index that was sent or gathered
	told          uint64        // the commit index
	toldWant      uint64        // the index whose applying it shall report
	needs         uint64        // a commit index for which somebody there waits
	tellAt        time.Duration // when what waits for it is sent; 0: nothing does

	filling   bool          // from its want of an image until it has caught up
	sending   bool          // an image is on its way
	image     uint64        // the index of its last image
	movedAt   time.Duration // when its log last grew, or its image arrived
	nextImage time.Duration // none before then
}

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
			t.peers = append(t.peers, &peer{id: m.ID, heard: c.now, needed: m.Voter, filling: slices.Contains(c.lineup.empty, m.ID)})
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
		if m.stamp > p.stamp {
			p.measure(c.now - time.Duration(m.stamp))
		}
		p.stamp = max(p.stamp, m.stamp)
	} else if m.kind == kindAppended && !m.reject && m.index > p.match {
		p.match, p.movedAt = m.index, c.now
	}
}
