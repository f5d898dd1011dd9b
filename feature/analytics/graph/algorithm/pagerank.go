package algorithm

import (
	"math"
	"slices"
)

// PageRank runs the power iteration until the ranks, which sum to 1, change by less than tolerance in total.
// A node without outgoing weight passes its rank to all nodes.
func (g *Graph) PageRank(directed bool, damping, tolerance float64, iterations int) (ranks []float64, converged bool, err error) {
	a, err := g.adjacency(directed)
	if err != nil {
		return nil, false, err
	}
	memory, err := g.reserve(24, 0)
	if err != nil {
		return nil, false, err
	}
	defer memory.Release()
	n, outgoing := float64(g.Nodes), a.normalize()
	ranks, next := slices.Repeat([]float64{1 / n}, g.Nodes), make([]float64, g.Nodes)
	for ; iterations > 0 && !converged; iterations-- {
		clear(next)
		dangling, change := 0.0, 0.0
		for u, rank := range ranks {
			targets := a.neighbours(int32(u))
			switch {
			case outgoing[u] == 0:
				dangling += rank
			case a.weights == nil:
				share := rank / outgoing[u]
				for _, v := range targets {
					next[v] += share
				}
			default:
				for k, v := range targets {
					next[v] += rank * a.weight(int32(u), k)
				}
			}
			if err := g.progress(len(targets)); err != nil {
				return nil, false, err
			}
		}
		base := (1 - damping + damping*dangling) / n
		for v := range next {
			next[v] = base + damping*next[v]
			change += math.Abs(next[v] - ranks[v])
		}
		ranks, next, converged = next, ranks, change < tolerance
	}
	return ranks, converged, nil
}

// normalize returns each node's outgoing weight, and divides the weights of its edges by that.
func (a *adjacency) normalize() []float64 {
	totals := make([]float64, len(a.offsets)-1)
	for u := range totals {
		if a.weights == nil {
			totals[u] = float64(a.offsets[u+1] - a.offsets[u])
			continue
		}
		weights := a.weights[a.offsets[u]:a.offsets[u+1]]
		for _, w := range weights {
			totals[u] += w
		}
		for k := range weights {
			weights[k] /= totals[u]
		}
	}
	return totals
}
