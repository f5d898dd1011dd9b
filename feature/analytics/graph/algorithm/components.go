package algorithm

import "slices"

// WeakComponents labels each node with a member of its component, by union-find with path halving.
func (g *Graph) WeakComponents() ([]int32, error) {
	memory, err := g.reserve(4, 0)
	if err != nil {
		return nil, err
	}
	defer memory.Release()
	parent := Sequence(g.Nodes)
	find := func(v int32) int32 {
		for ; parent[v] != v; v = parent[v] {
			parent[v] = parent[parent[v]]
		}
		return v
	}
	for i := range g.From {
		u, v := find(g.From[i]), find(g.To[i])
		parent[max(u, v)] = min(u, v)
		if err := g.progress(0); err != nil {
			return nil, err
		}
	}
	for v := range parent {
		parent[v] = find(int32(v))
	}
	return parent, nil
}

// StrongComponents labels each node with a member of its strongly connected component, by Tarjan's algorithm without recursion.
func (g *Graph) StrongComponents() ([]int32, error) {
	a, err := g.adjacency(true)
	if err != nil {
		return nil, err
	}
	memory, err := g.reserve(24, 0)
	if err != nil {
		return nil, err
	}
	defer memory.Release()
	labels, cursor := slices.Repeat([]int32{None}, g.Nodes), slices.Clone(a.offsets)
	index, low, visited := make([]int32, g.Nodes), make([]int32, g.Nodes), int32(0)
	path, open := make([]int32, 0, g.Nodes), make([]int32, 0, g.Nodes)
	visit := func(v int32) {
		visited++
		index[v], low[v], path, open = visited, visited, append(path, v), append(open, v)
	}
	for root := range int32(g.Nodes) {
		if index[root] == 0 {
			visit(root)
		}
		for len(path) > 0 {
			if err := g.progress(0); err != nil {
				return nil, err
			}
			u := path[len(path)-1]
			if cursor[u] == a.offsets[u+1] {
				for path = path[:len(path)-1]; low[u] == index[u] && labels[u] == None; open = open[:len(open)-1] {
					labels[open[len(open)-1]] = u
				}
			} else if v := a.targets[cursor[u]]; index[v] == 0 {
				visit(v) // the edge is examined again when v is finished
			} else if cursor[u]++; labels[v] == None {
				low[u] = min(low[u], low[v])
			}
		}
	}
	return labels, nil
}
