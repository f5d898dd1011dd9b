package graph

import (
	"math"
	"slices"

	"datapunk/ext"
	"datapunk/feature/analytics/graph/algorithm"
	"datapunk/internal/budget"
)

func pageRank(g *graph, args arguments) (*result, error) {
	iterations := int(argument[int64](args, "max_iterations", 200))
	ranks, converged, err := g.PageRank(argument(args, "directed", true), argument(args, "damping", 0.85), argument(args, "tolerance", 1e-7), iterations)
	if err == nil && !converged {
		return nil, ext.Errorf("22000", "PageRank did not converge in %d iterations", iterations).WithHint("Raise max_iterations or tolerance.")
	}
	return g.perNode(numbers(func(v int) float64 { return ranks[v] })), err
}

// search returns nil if the start is not a node of the graph.
func search(g *graph, args arguments, goal int32) (*algorithm.Paths, error) {
	start, err := g.find(args["start"])
	if start == algorithm.None {
		return nil, err
	}
	return g.ShortestPaths(argument(args, "directed", true), start, goal, argument(args, "max_distance", math.Inf(1)))
}

func shortestPath(g *graph, args arguments) (*result, error) {
	goal, err := g.find(args["goal"])
	if goal == algorithm.None {
		return newResult(0), err
	}
	p, err := search(g, args, goal)
	if p == nil {
		return newResult(0), err
	}
	path := p.To(goal)
	return newResult(len(path), numbers(func(i int) int64 { return int64(i) }), g.keys(func(i int) int32 { return path[i] }),
		numbers(func(i int) float64 { return p.Distance[path[i]] })), nil
}

func shortestPaths(g *graph, args arguments) (*result, error) {
	p, err := search(g, args, algorithm.None)
	if p == nil {
		return newResult(0), err
	}
	return newResult(len(p.Reached), g.keys(func(i int) int32 { return p.Reached[i] }),
		numbers(func(i int) float64 { return p.Distance[p.Reached[i]] }), g.keys(func(i int) int32 { return p.Previous[p.Reached[i]] })), nil
}

func weakComponents(g *graph, _ arguments) (*result, error) { return g.partition(g.WeakComponents()) }
func strongComponents(g *graph, _ arguments) (*result, error) {
	return g.partition(g.StrongComponents())
}

func louvain(g *graph, args arguments) (*result, error) {
	err := budget.Check(4 * int64(g.Nodes))
	if err != nil {
		return nil, err
	}
	order, compare, compared := algorithm.Sequence(g.Nodes), g.keyOrder(), 0
	slices.SortFunc(order, func(u, v int32) int {
		if err != nil {
			return 0 // ends the sort in linear time
		} else if compared++; compared&0xffff == 0 {
			err = g.Interrupt()
		}
		return compare(u, v)
	})
	if err != nil {
		return nil, err
	}
	return g.partition(g.Louvain(order, argument(args, "resolution", 1.0)))
}

// partition returns each node with the least key among the nodes of the same label.
func (g *graph) partition(labels []int32, err error) (*result, error) {
	if err == nil {
		err = budget.Check(4 * int64(g.Nodes))
	}
	if err != nil {
		return nil, err
	}
	least, compare := slices.Repeat([]int32{algorithm.None}, g.Nodes), g.keyOrder()
	for v, label := range labels {
		if least[label] == algorithm.None || compare(int32(v), least[label]) < 0 {
			least[label] = int32(v)
		}
	}
	return g.perNode(g.keys(func(v int) int32 { return least[labels[v]] })), nil
}

func triangles(g *graph, _ arguments) (*result, error) {
	counts, degrees, err := g.Triangles()
	return g.perNode(numbers(func(v int) int64 { return counts[v] }), numbers(func(v int) float64 {
		return 2 * float64(counts[v]) / max(float64(degrees[v])*float64(degrees[v]-1), 1)
	})), err
}
