package core

import "time"

// The weights of what speaks against a voter's place. Each outweighs all of those below it, and a neighbour in the zone weighs 2.
const (
	regionWeight     = 1 << 16 // for each other voter in its region
	preferenceWeight = 1 << 8  // the preferred region would have no voter
)

// placementCost is what it costs to have a member vote in place of another. It is the member's part of a sum over all voters,
// so swaps that lower it cannot go in a circle.
func (c *Core) placementCost(id, leaving ID) int {
	cost, region := 2*c.neighbours(id, leaving), c.policy.Regions[id]
	represented := c.policy.LeaderRegion == "" || c.preferred(id)
	for _, m := range c.lineup.Members {
		if !m.Voter || m.ID == leaving {
			continue
		}
		represented = represented || c.preferred(m.ID)
		if region != "" && c.policy.Regions[m.ID] == region {
			cost += regionWeight
		}
	}
	if !represented {
		cost += preferenceWeight
	}
	return cost
}

// crowding is the placementCost of a spare. One without a region or zone may stand anywhere, which counts as half a neighbour.
func (c *Core) crowding(id, leaving ID) int {
	cost := c.placementCost(id, leaving)
	if c.policy.Regions[id] == "" {
		cost += regionWeight / 2
	}
	if c.policy.Zones[id] == "" {
		cost++
	}
	return cost
}

// bestSwap returns the spare and the voter whose exchange improves the placement most, or zeros.
func (c *Core) bestSwap() (in, out ID) {
	most, regions := 0, c.policy.Regions
	for _, spare := range c.tenure.peers {
		if c.lineup.votes(spare.id) || spare.steady == 0 {
			continue
		}
		for _, voter := range c.tenure.peers {
			if !c.lineup.votes(voter.id) || (regions[spare.id] == "") != (regions[voter.id] == "") {
				continue
			}
			gain := c.placementCost(voter.id, voter.id) - c.placementCost(spare.id, voter.id)
			if gain > most && (gain > preferenceWeight/2 || c.policy.Zones[spare.id] != "") {
				in, out, most = spare.id, voter.id, gain
			}
		}
	}
	return in, out
}

// preferred reports whether a member is in the region where the leader should be.
func (c *Core) preferred(id ID) bool {
	return c.policy.LeaderRegion != "" && c.policy.Regions[id] == c.policy.LeaderRegion
}

// failback is this member's recent attempts to move leadership to the preferred region. It outlasts a tenure.
type failback struct {
	attempts int
	last     time.Duration
}

// A change of leader ends sessions, so a voter has to prove itself first, and for twice as long after each attempt.
const (
	failbackAfter     = 10   // election timeouts
	failbackMemory    = 1000 // election timeouts without an attempt, after which they are forgotten
	failbackDoublings = 5
)

// failBack begins a hand-over to the preferred region if one is due, and reports whether it did.
func (c *Core) failBack() bool {
	f := &c.failback
	if c.preferred(c.self) || c.now < c.tenure.calmUntil {
		return false
	}
	if c.now-f.last > failbackMemory*c.o.Election {
		f.attempts = 0
	}
	for _, p := range c.tenure.peers {
		if c.preferred(p.id) && c.lineup.votes(p.id) && p.steady >= failbackAfter*ticks<<min(f.attempts, failbackDoublings) {
			f.attempts, f.last, p.steady = f.attempts+1, c.now, 0
			c.o.Host.Log("member %d is ready to lead in the preferred region %s", p.id, c.policy.LeaderRegion)
			c.beginHandOver(p.id, func(error) {})
			return true
		}
	}
	return false
}

// measure takes the round-trip time of a heartbeat. Stalls only lengthen it, so a shorter one counts at once.
func (p *peer) measure(sample time.Duration) {
	if p.roundTrip == 0 || sample < p.roundTrip {
		p.roundTrip = sample
	} else {
		p.roundTrip += (sample - p.roundTrip) / 8
	}
}

// assess updates a peer's steady and near at the leader's tick.
func (c *Core) assess(p *peer) {
	if p.steady++; !c.able(p) || !c.tenure.caughtUp(p) {
		p.steady = 0
	}
	counts := func(p *peer) bool { return c.lineup.votes(p.id) && c.live(p.id) && !p.troubled }
	p.near = len(c.policy.Regions) > 0 && counts(p) && !c.lineup.majority(func(id ID) bool {
		other := c.tenure.peer(id)
		return id == c.self || counts(other) && other.roundTrip < p.roundTrip
	})
}

// keepFresh has a follower outside the leader's region ask for the commit index ahead of need, so that readers who accept some
// staleness never wait for the round trip.
func (c *Core) keepFresh() {
	region := c.policy.Regions[c.self]
	if region != "" && region != c.policy.Regions[c.leader] && c.now-c.fresh.wanted >= 2*c.o.Election/ticks {
		c.fresh.wanted = c.now
	}
}
