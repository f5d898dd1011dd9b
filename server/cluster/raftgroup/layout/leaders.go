package layout

func (p *planner) preferred(node uint64) bool {
	return p.LeaderRegion == "" || p.nodes[node].Region == p.LeaderRegion
}

// unfitness is 0 for a node that should lead, and higher the less it should.
func (p *planner) unfitness(node uint64) int64 {
	return 2*int64(p.state(node)) + bit(!p.preferred(node))
}

// placeLeaders chooses a leader for each group that needs one, or has a fitter replica.
func (p *planner) placeLeaders() {
	for _, g := range p.groups {
		if g.frozen() {
			continue
		}
		loads := leaders{p}.loads()
		best := least(g.Replicas, func(n uint64) []int64 {
			return []int64{p.unfitness(n), bit(n != g.Leader), loads[n].count, loads[n].weight}
		})
		if !g.has(g.Leader) || p.state(best) == Up {
			g.Leader = best
		}
	}
}

// leaders is the resource of that name.
type leaders struct{ *planner }

func (p leaders) loads() map[uint64]load {
	loads := map[uint64]load{}
	for _, g := range p.groups {
		loads[g.Leader] = load{loads[g.Leader].count + 1, loads[g.Leader].weight + int64(g.Rate)}
	}
	return loads
}

func (leaders) holds(g *draft, node uint64) bool { return g.Leader == node }

func (p leaders) allows(g *draft, from, to uint64) bool {
	return g.has(to) && p.unfitness(to) <= p.unfitness(from)
}

func (leaders) cost(g *draft, from uint64) []int64 {
	return []int64{bit(from == g.before.Leader), int64(g.Rate)}
}

func (leaders) move(g *draft, _, to uint64) { g.Leader = to }
