// Package algorithm has graph algorithms on numbered nodes. It knows nothing of SQL.
//
// Each algorithm reserves an upper bound of its memory before it starts (internal/budget), and polls Graph.Interrupt.
package algorithm

import "datapunk/internal/budget"

// Graph is a list of edges between the nodes 0 to Nodes-1. It may have loops and parallel edges.
type Graph struct {
	Nodes    int
	From, To []int32
	// Weights are finite and not negative. If it is nil, each edge weighs 1.
	Weights []float64
	// Interrupt returns an error if the algorithm has to stop.
	Interrupt func() error

	work int // since the last poll
}

// MaxEdges keeps the offsets of an undirected adjacency list, and the number of nodes, within int32.
const MaxEdges = 1<<30 - 1

// progress counts steps, and polls Interrupt now and then.
func (g *Graph) progress(steps int) error {
	if g.work += steps + 1; g.work < 1<<16 {
		return nil
	}
	g.work = 0
	return g.Interrupt()
}

func (g *Graph) reserve(bytesPerNode, bytesPerEdge int) (budget.Claim, error) {
	return budget.NewClaim(int64(g.Nodes)*int64(bytesPerNode) + int64(len(g.From))*int64(bytesPerEdge))
}

func weightAt(weights []float64, i int) float64 {
	if weights == nil {
		return 1
	}
	return weights[i]
}

// adjacency is a graph in compressed sparse row (CSR) form.
type adjacency struct {
	offsets, targets []int32
	weights          []float64
}

func (a *adjacency) neighbours(v int32) []int32    { return a.targets[a.offsets[v]:a.offsets[v+1]] }
func (a *adjacency) weight(v int32, k int) float64 { return weightAt(a.weights, int(a.offsets[v])+k) }

// adjacency sorts the edges by their source. An undirected edge is listed at both ends, and a loop once.
func (g *Graph) adjacency(directed bool) (*adjacency, error) {
	perEdge := 4
	if g.Weights != nil {
		perEdge += 8
	}
	if !directed {
		perEdge *= 2
	}
	memory, err := g.reserve(4, perEdge)
	if err != nil {
		return nil, err
	}
	defer memory.Release()
	a := &adjacency{offsets: make([]int32, g.Nodes+1)}
	for i, u := range g.From {
		if a.offsets[u]++; !directed && u != g.To[i] {
			a.offsets[g.To[i]]++
		}
	}
	for v := range g.Nodes {
		a.offsets[v+1] += a.offsets[v]
	}
	if a.targets = make([]int32, a.offsets[g.Nodes]); g.Weights != nil {
		a.weights = make([]float64, len(a.targets))
	}
	place := func(u, v int32, edge int) {
		a.offsets[u]--
		if a.targets[a.offsets[u]] = v; a.weights != nil {
			a.weights[a.offsets[u]] = g.Weights[edge]
		}
	}
	for i, u := range g.From {
		if place(u, g.To[i], i); !directed && u != g.To[i] {
			place(g.To[i], u, i)
		}
		if i&0xffff == 0 {
			if err := g.Interrupt(); err != nil {
				return nil, err
			}
		}
	}
	return a, nil
}

// Sequence returns the nodes 0 to n-1.
func Sequence(n int) []int32 {
	list := make([]int32, n)
	for i := range list {
		list[i] = int32(i)
	}
	return list
}
