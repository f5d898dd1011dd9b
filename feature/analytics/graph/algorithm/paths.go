package algorithm

import (
	"container/heap"
	"math"
	"slices"
)

// None stands for no node.
const None = -1

// Paths is a tree of shortest paths.
type Paths struct {
	// Reached lists nodes by ascending distance. Distance and Previous are indexed by node, and valid for those.
	Reached  []int32
	Distance []float64
	Previous []int32
}

// ShortestPaths searches from start up to a distance, and stops at goal, which may be None.
// It uses Dijkstra's algorithm, or breadth-first search if there are no weights.
func (g *Graph) ShortestPaths(directed bool, start, goal int32, limit float64) (*Paths, error) {
	if g.Weights == nil {
		return g.breadthFirst(directed, start, goal, limit)
	}
	a, err := g.adjacency(directed)
	if err != nil {
		return nil, err
	}
	memory, err := g.reserve(28, 0)
	if err != nil {
		return nil, err
	}
	defer memory.Release()
	p := &Paths{make([]int32, 0, g.Nodes), slices.Repeat([]float64{math.Inf(1)}, g.Nodes), make([]int32, g.Nodes)}
	p.Distance[start], p.Previous[start] = 0, None
	queue := &frontier{nodes: make([]int32, 0, g.Nodes), position: slices.Repeat([]int32{None}, g.Nodes), distance: p.Distance}
	for queue.update(start); queue.Len() > 0; {
		u := queue.next()
		if p.Reached = append(p.Reached, u); u == goal {
			break
		}
		for k, v := range a.neighbours(u) {
			if d := p.Distance[u] + a.weight(u, k); d < p.Distance[v] && d <= limit {
				p.Distance[v], p.Previous[v] = d, u
				queue.update(v)
			}
		}
		if err := g.progress(len(a.neighbours(u))); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// To returns the nodes from the start to the goal of the search, or nil if it was not reached.
func (p *Paths) To(goal int32) (path []int32) {
	for v := goal; v != None && !math.IsInf(p.Distance[v], 1); v = p.Previous[v] {
		path = append(path, v)
	}
	slices.Reverse(path)
	return path
}

// frontier is an indexed binary heap of nodes by distance.
type frontier struct {
	nodes, position []int32
	distance        []float64
}

func (f *frontier) update(v int32) {
	if f.position[v] == None {
		heap.Push(f, v)
	} else {
		heap.Fix(f, int(f.position[v]))
	}
}

func (f *frontier) next() int32 {
	v := f.nodes[0]
	heap.Pop(f)
	return v
}

func (f *frontier) Len() int           { return len(f.nodes) }
func (f *frontier) Less(i, j int) bool { return f.distance[f.nodes[i]] < f.distance[f.nodes[j]] }

func (f *frontier) Swap(i, j int) {
	f.nodes[i], f.nodes[j] = f.nodes[j], f.nodes[i]
	f.position[f.nodes[i]], f.position[f.nodes[j]] = int32(i), int32(j)
}

func (f *frontier) Push(v any) {
	f.position[v.(int32)] = int32(len(f.nodes))
	f.nodes = append(f.nodes, v.(int32))
}

func (f *frontier) Pop() any {
	f.nodes = f.nodes[:len(f.nodes)-1]
	return nil
}
