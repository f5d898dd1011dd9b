package layout

import (
	"slices"

	"datapunk/internal/sliceutil"
)

// resource is what nodes should have equally many of.
type resource interface {
	loads() map[uint64]load
	holds(g *draft, node uint64) bool
	allows(g *draft, from, to uint64) bool
	// cost ranks a move. Its first element is 0 if the move only changes what is planned anyway.
	cost(g *draft, from uint64) []int64
	move(g *draft, from, to uint64)
}

// hop is the last of a chain of moves, each of which ends where the next begins. The first hop of a chain has only its node.
type hop struct {
	previous *hop
	group    *draft
	node     uint64
}

func (h *hop) uses(g *draft) bool { return h != nil && (h.group == g || h.previous.uses(g)) }

// level takes one from a node and gives one to a node that has at least two fewer, and reports whether it could.
// Each call lowers the sum of the squared counts, so repeating it ends.
func (p *planner) level(r resource) bool {
	loads := r.loads()
	nodes := slices.SortedStableFunc(slices.Values(p.usable), func(a, b uint64) int { return loads[a].compare(loads[b]) })
	for _, free := range []bool{true, false} {
		for _, from := range slices.Backward(nodes) {
			if loads[from].count < loads[nodes[0]].count+2 {
				break
			}
			if h := p.chain(r, from, nodes, free, func(n uint64) bool { return loads[n].count+2 <= loads[from].count }); h != nil {
				for ; h.previous != nil; h = h.previous {
					r.move(h.group, h.previous.node, h.node)
				}
				return true
			}
		}
	}
	return false
}

// chain finds a shortest chain from a node to a goal by breadth-first search, or returns nil. With free, its moves cost nothing.
func (p *planner) chain(r resource, from uint64, nodes []uint64, free bool, goal func(uint64) bool) *hop {
	seen := map[uint64]bool{from: true}
	for queue := []*hop{{node: from}}; len(queue) > 0; queue = queue[1:] {
		at := queue[0]
		groups := sliceutil.Filter(p.groups, func(g *draft) bool {
			return r.holds(g, at.node) && !at.uses(g) && (!free || r.cost(g, at.node)[0] == 0)
		})
		slices.SortStableFunc(groups, func(a, b *draft) int { return slices.Compare(r.cost(a, at.node), r.cost(b, at.node)) })
		for _, g := range groups {
			for _, to := range nodes {
				if seen[to] || !r.allows(g, at.node, to) {
					continue
				}
				next := &hop{at, g, to}
				if goal(to) {
					return next
				}
				seen[to], queue = true, append(queue, next)
			}
		}
	}
	return nil
}
