package layout

import (
	"slices"

	"datapunk/internal/sliceutil"
)

// What speaks against a set of replicas. Each weight exceeds any sum of those below it.
const (
	sameRegion     = 1 << 16 // for each pair
	noLeaderRegion = 1 << 8
	sameZone       = 1 // for each pair
)

// risk is lower the more failures of regions and zones a set of replicas survives.
func (p *planner) risk(nodes []uint64) (risk int64) {
	preferred := false
	for i, id := range nodes {
		a := p.nodes[id]
		preferred = preferred || p.preferred(id)
		for _, other := range nodes[:i] {
			if b := p.nodes[other]; a.Region == b.Region {
				risk += sameRegion + sameZone*bit(a.Zone == b.Zone)
			}
		}
	}
	return risk + noLeaderRegion*bit(!preferred)
}

// target returns the best node for a replica in place of another, or for one more if that is 0. It is 0 if there is none.
func (p *planner) target(g *draft, from uint64) uint64 {
	loads := replicas{p}.loads()
	return least(sliceutil.Filter(p.usable, func(n uint64) bool { return !g.has(n) }), func(n uint64) []int64 {
		return []int64{p.risk(g.swapped(from, n)), loads[n].count, loads[n].weight}
	})
}

// replicate gives each group the right number of replicas, on nodes that stay.
func (p *planner) replicate() {
	for _, g := range p.groups {
		if g.frozen() {
			continue
		}
		for len(g.Replicas) > p.Voters {
			g.Replicas = g.swapped(p.surplus(g), 0)
		}
		for len(g.Replicas) < p.Voters && p.target(g, 0) != 0 {
			g.Replicas = g.swapped(0, p.target(g, 0))
		}
		for _, state := range []State{Removed, Lost, Drained} {
			for _, from := range sliceutil.Filter(g.Replicas, func(n uint64) bool { return p.state(n) == state }) {
				if to := p.target(g, from); to != 0 || state == Removed && len(g.Replicas) > 1 {
					g.Replicas = g.swapped(from, to)
				}
			}
		}
	}
}

// surplus returns the replica that would be missed least.
func (p *planner) surplus(g *draft) uint64 {
	loads := replicas{p}.loads()
	return least(g.Replicas, func(n uint64) []int64 {
		return []int64{-int64(p.state(n)), p.risk(g.swapped(n, 0)), bit(n == g.Leader), -loads[n].count}
	})
}

// movable reports whether a group can afford a move that is not a repair.
func (p *planner) movable(g *draft) bool {
	if slices.ContainsFunc(g.Replicas, func(n uint64) bool { return p.state(n) >= Down }) {
		return false
	}
	return !g.frozen()
}

// diversify moves replicas as long as that lowers a group's risk.
func (p *planner) diversify() {
	for _, g := range sliceutil.Filter(p.groups, p.movable) {
		for p.target(g, 0) != 0 {
			loads := replicas{p}.loads()
			moved := func(from uint64) []uint64 { return g.swapped(from, p.target(g, from)) }
			next := moved(least(g.Replicas, func(n uint64) []int64 { return []int64{p.risk(moved(n)), bit(n == g.Leader), -loads[n].count} }))
			if p.risk(next) >= p.risk(g.Replicas) {
				break
			}
			g.Replicas = next
		}
	}
}

// replicas is the resource of that name.
type replicas struct{ *planner }

func (p replicas) loads() map[uint64]load {
	loads := map[uint64]load{}
	for _, g := range p.groups {
		for _, n := range g.Replicas {
			loads[n] = load{loads[n].count + 1, loads[n].weight + g.Bytes}
		}
	}
	return loads
}

func (p replicas) holds(g *draft, node uint64) bool { return g.has(node) && p.movable(g) }

func (p replicas) allows(g *draft, from, to uint64) bool {
	return !g.has(to) && p.risk(g.swapped(from, to)) <= p.risk(g.Replicas)
}

func (replicas) cost(g *draft, from uint64) []int64 {
	return []int64{bit(g.before.has(from)), bit(from == g.Leader), g.Bytes}
}

func (replicas) move(g *draft, from, to uint64) { g.Replicas = g.swapped(from, to) }
