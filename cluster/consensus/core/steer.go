package core

import "slices"

// troubleLimit is for how many election timeouts a leader bears with its own disk.
const troubleLimit = 3

// steer takes one step towards the policy. No step loses the live majority.
func (c *Core) steer() {
	t := c.tenure
	if c.handOver != nil {
		return
	}
	drained := c.lineup.find(c.self).Drained
	if (drained || c.troubled(troubleLimit*c.o.Election)) && c.now >= t.calmUntil {
		if to := c.successor(); to != 0 {
			c.beginHandOver(to, func(error) {})
			return
		}
	}
	if len(c.requests) > 0 || len(c.lineup.outgoing) > 0 || !c.mayChange() {
		return
	}
	if c.failBack() {
		return
	}
	voters, wanted := c.lineup.voters(), c.policy.Voters
	out := c.worstVoter()
	in := c.spare(out)
	if len(voters) < wanted {
		in = c.spare(0)
	}
	switch {
	case in != 0 && (len(voters) < wanted || drained && len(voters) == 1):
		out = 0
	case in != 0 && out != 0 && (len(voters) <= wanted || wanted <= 0 || drained) && c.unfit(out):
	case wanted > 0 && len(voters) > wanted && !drained:
		in = 0
	case len(c.policy.Regions) > 0:
		in, out = c.bestSwap()
	case c.policy.Zones[in] != "" && c.neighbours(in, out) < c.neighbours(out, out):
	default:
		in, out = 0, 0
	}
	filled := func(id ID) bool { p := t.peer(id); return p == nil || p.match > 0 }
	if in == 0 && out == 0 && !slices.ContainsFunc(c.lineup.empty, filled) {
		return
	}
	next := c.lineup.clone()
	next.empty = slices.DeleteFunc(next.empty, filled)
	if in != 0 {
		next.find(in).Voter = true
	}
	if out != 0 {
		next.find(out).Voter = false
	}
	if in != 0 && out != 0 {
		next.outgoing = voters
	}
	if c.lineup.majority(c.live) && next.majority(c.live) {
		c.change(next)
	}
}

// able tells whether a member could take on more.
func (c *Core) able(p *peer) bool {
	return c.live(p.id) && !p.troubled && !p.filling && !c.lineup.find(p.id).Drained
}

// spare is a learner that could vote, or 0. It is one whose region, and then zone, has the fewest voters once another has left.
func (c *Core) spare(leaving ID) (best ID) {
	var least int
	for _, p := range c.tenure.peers {
		if c.lineup.votes(p.id) || !c.able(p) || !c.tenure.caughtUp(p) {
			continue
		}
		n := c.crowding(p.id, leaving)
		if best == 0 || n < least {
			best, least = p.id, n
		}
	}
	return best
}

// neighbours is how many voters are known to be in a member's zone, but for one.
func (c *Core) neighbours(id, but ID) (n int) {
	zone := c.policy.Zones[id]
	for _, m := range c.lineup.Members {
		if m.Voter && m.ID != but && zone != "" && c.policy.Zones[m.ID] == zone && c.policy.Regions[m.ID] == c.policy.Regions[id] {
			n++
		}
	}
	return n
}

// unfit tells whether a voter should give its place to a spare.
func (c *Core) unfit(id ID) bool {
	after := c.policy.ReplaceAfter
	return c.lineup.find(id).Drained || after > 0 && !c.live(id) && c.now-c.tenure.peer(id).heard > after
}

// worstVoter is the other voter that would be missed least, or 0. Of sound ones it is one of the most crowded region and zone.
func (c *Core) worstVoter() (worst ID) {
	var most uint64
	for _, p := range c.tenure.peers {
		if !c.lineup.votes(p.id) {
			continue
		}
		if faults := bits(p.troubled, !c.live(p.id), c.unfit(p.id))<<32 | uint64(c.placementCost(p.id, p.id)); faults >= most {
			worst, most = p.id, faults
		}
	}
	return worst
}

// successor is the voter that could lead soonest, or 0. A steady one in the preferred region comes first.
func (c *Core) successor() ID {
	var best *peer
	for _, p := range c.tenure.peers {
		if !c.lineup.find(p.id).Voter || !c.able(p) || p.match < c.tenure.marks[ticks-1] {
			continue
		}
		if c.preferred(p.id) && p.steady >= ticks {
			return p.id
		}
		if best == nil || p.applied > best.applied || p.applied == best.applied && p.match > best.match {
			best = p
		}
	}
	if best == nil {
		return 0
	}
	return best.id
}
