package algorithm

import (
	"math/rand/v2"
	"slices"
)

// Louvain labels each node of an undirected graph with its community, a number below Nodes (Blondel et al., 2008).
// order lists all nodes. The result depends on it, and not on the nodes' numbers. The graph's edges are overwritten.
func (g *Graph) Louvain(order []int32, resolution float64) ([]int32, error) {
	memory, err := g.reserve(56, 0)
	if err != nil {
		return nil, err
	}
	defer memory.Release()
	labels := make([]int32, g.Nodes)
	for i, position := range rand.New(rand.NewPCG(1, 1)).Perm(g.Nodes) { // visiting neighbours in sequence gives worse partitions
		labels[order[i]] = int32(position)
	}
	degrees := make([]float64, g.Nodes)
	for i := range g.From {
		degrees[g.From[i]] += weightAt(g.Weights, i)
		degrees[g.To[i]] += weightAt(g.Weights, i)
	}
	level := *g
	degrees = level.contract(labels, g.Nodes, degrees)
	for {
		communities, err := level.moveNodes(degrees, resolution)
		if err != nil {
			return nil, err
		}
		count := renumber(communities)
		if count == level.Nodes {
			return labels, nil
		}
		for v, c := range labels {
			labels[v] = communities[c]
		}
		degrees = level.contract(communities, count, degrees)
	}
}

// contract replaces nodes by their communities, whose degrees it returns. It drops loops and edges without weight.
func (g *Graph) contract(communities []int32, count int, degrees []float64) []float64 {
	kept, sums := 0, make([]float64, count)
	for i := range g.From {
		if u, v := communities[g.From[i]], communities[g.To[i]]; u != v && weightAt(g.Weights, i) > 0 {
			if g.From[kept], g.To[kept] = u, v; g.Weights != nil {
				g.Weights[kept] = g.Weights[i]
			}
			kept++
		}
	}
	g.Nodes, g.From, g.To = count, g.From[:kept], g.To[:kept]
	for v, c := range communities {
		sums[c] += degrees[v]
	}
	return sums
}

// minimumGain is the rise in modularity for which another pass over the nodes is made.
const minimumGain = 1e-5

// moveNodes moves each node to the neighbouring community that raises modularity most, until a pass gains little.
func (g *Graph) moveNodes(degrees []float64, resolution float64) ([]int32, error) {
	a, err := g.adjacency(false)
	if err != nil {
		return nil, err
	}
	total := 0.0
	for _, d := range degrees {
		total += d
	}
	communities, volumes, links := Sequence(g.Nodes), slices.Clone(degrees), make([]float64, g.Nodes)
	var linked []int32
	for gained := total; gained > minimumGain*total; {
		gained = 0
		for u := range int32(g.Nodes) {
			linked = linked[:0]
			for k, v := range a.neighbours(u) {
				c := communities[v]
				if links[c] == 0 {
					linked = append(linked, c)
				}
				links[c] += a.weight(u, k)
			}
			own, penalty := communities[u], resolution*(degrees[u]/total)
			volumes[own] -= degrees[u]
			staying := links[own] - penalty*volumes[own]
			best, most := own, staying
			for _, c := range linked {
				if gain := links[c] - penalty*volumes[c]; gain > most || gain == most && best != own && c < best {
					best, most = c, gain
				}
				links[c] = 0
			}
			volumes[best] += degrees[u]
			communities[u], gained = best, gained+2*(most-staying)
			if err := g.progress(len(a.neighbours(u))); err != nil {
				return nil, err
			}
		}
	}
	return communities, nil
}

// renumber makes labels consecutive, and returns their number.
func renumber(labels []int32) (count int) {
	numbers := make([]int32, len(labels))
	for v, label := range labels {
		if numbers[label] == 0 {
			count++
			numbers[label] = int32(count)
		}
		labels[v] = numbers[label] - 1
	}
	return count
}
