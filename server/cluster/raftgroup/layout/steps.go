package layout

import (
	"fmt"
	"slices"

	"datapunk/internal/sliceutil"
)

// result returns the steps, new groups first, and the groups after them.
func (p *planner) result() (_ []Step, after []Group) {
	var created, changed []Step
	for _, g := range p.groups {
		if after = append(after, g.Group); g.isNew() {
			created = append(created, Step{Action: CreateGroup, Group: g.ID, To: g.Leader, Reason: fmt.Sprintf("the cluster should have %d groups", len(p.groups))})
		} else {
			changed = append(changed, p.steps(g)...)
		}
	}
	return append(created, changed...), after
}

// steps returns the difference between a group and its draft. The leader changes once at most, as early as it can.
func (p *planner) steps(g *draft) (steps []Step) {
	now := g.before
	for {
		if now.Leader != g.Leader && now.has(g.Leader) {
			steps = append(steps, Step{Action: MoveLeader, Group: g.ID, From: now.Leader, To: g.Leader, Reason: p.leaderReason(g)})
			now.Leader = g.Leader
		}
		// Replicas that do not answer go first, and each is replaced within its region if possible.
		out, in := sliceutil.Filter(now.Replicas, func(n uint64) bool { return !g.has(n) }), sliceutil.Filter(g.Replicas, func(n uint64) bool { return !now.has(n) })
		from := least(out, func(n uint64) []int64 { return []int64{bit(n == now.Leader), -int64(p.state(n))} })
		to := least(in, func(n uint64) []int64 {
			return []int64{bit(from == now.Leader && n != g.Leader), p.risk(now.swapped(from, n))}
		})
		s := Step{Action: MoveReplica, Group: g.ID, From: from, To: to, Bytes: g.Bytes, Reason: p.replicaReason(now, from, to)}
		switch {
		case from == 0 && to == 0:
			return steps
		case from == 0:
			s.Action = AddReplica
		case to == 0:
			s.Action, s.Bytes = RemoveReplica, 0
		case from == now.Leader:
			now.Leader = to
		}
		steps, now.Replicas = append(steps, s), now.swapped(from, to)
	}
}

func (p *planner) replicaReason(g Group, from, to uint64) string {
	switch {
	case from != 0 && p.state(from).leaving():
		return fmt.Sprintf("node %d is %s", from, p.state(from))
	case from == 0 || to == 0:
		return fmt.Sprintf("datapunk.voters is %d", p.Voters)
	case p.risk(g.swapped(from, to)) < p.risk(g.Replicas):
		return "spread over regions and zones"
	}
	return "balance replicas"
}

func (p *planner) leaderReason(g *draft) string {
	switch from := g.before.Leader; {
	case p.state(from) != Up:
		return fmt.Sprintf("node %d is %s", from, p.state(from))
	case !p.preferred(from) && p.preferred(g.Leader):
		return "datapunk.leader_region is " + p.LeaderRegion
	case !slices.Contains(g.Replicas, from):
		return "its replica moves"
	}
	return "balance leaders"
}

func (s Step) String() string {
	text := s.Action
	if s.From != 0 {
		text += fmt.Sprintf(" from node %d", s.From)
	}
	if s.To != 0 {
		text += fmt.Sprintf(" to node %d", s.To)
	}
	return text + " (" + s.Reason + ")"
}
