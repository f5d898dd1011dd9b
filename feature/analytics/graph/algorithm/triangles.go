package algorithm

// Triangles returns the number of triangles and of neighbours at each node, ignoring directions, loops and parallel edges.
// Edges are oriented towards the higher degree, which bounds the work by edges^1.5.
func (g *Graph) Triangles() (triangles []int64, degrees []int32, err error) {
	a, err := g.adjacency(false)
	if err != nil {
		return nil, nil, err
	}
	memory, err := g.reserve(16, 0)
	if err != nil {
		return nil, nil, err
	}
	defer memory.Release()
	triangles, degrees = make([]int64, g.Nodes), make([]int32, g.Nodes)
	mark := make([]int32, g.Nodes) // 1 + the last node that had this neighbour
	a.filter(func(u, v int32) bool {
		if u == v || mark[v] == u+1 {
			return false
		}
		mark[v] = u + 1
		degrees[u]++
		return true
	})
	a.filter(func(u, v int32) bool { return degrees[u] < degrees[v] || degrees[u] == degrees[v] && u < v })
	clear(mark)
	for u := range int32(g.Nodes) {
		for _, v := range a.neighbours(u) {
			mark[v] = u + 1
		}
		for _, v := range a.neighbours(u) {
			for _, w := range a.neighbours(v) {
				if mark[w] == u+1 {
					triangles[u]++
					triangles[v]++
					triangles[w]++
				}
			}
			if err := g.progress(len(a.neighbours(v))); err != nil {
				return nil, nil, err
			}
		}
	}
	return triangles, degrees, nil
}

// filter removes edges of an unweighted graph in place.
func (a *adjacency) filter(keep func(u, v int32) bool) {
	nodes, kept := int32(len(a.offsets)-1), int32(0)
	for u := range nodes {
		targets := a.neighbours(u)
		a.offsets[u] = kept
		for _, v := range targets {
			if keep(u, v) {
				a.targets[kept] = v
				kept++
			}
		}
	}
	a.offsets[nodes] = kept
}
