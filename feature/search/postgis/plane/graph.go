package plane

import (
	"math"
	"slices"
)

// graph is a planar arrangement as a half-edge structure. Edge i has the half-edges 2i, in its own direction, and 2i+1.
type graph struct {
	*Job
	edges  linework
	nodes  []node
	halves []half
}

// depth is the winding number of a face for each operand.
type depth [2]int32

type node struct {
	coord
	of       [2]label // of the node and all its edges
	first    int32    // the half-edge that follows west counterclockwise, or -1
	west     depth    // of the face to the west
	junction bool     // lines of a result end here
}

type half struct {
	from  int32
	ccw   int32 // the next half-edge around from
	right depth
}

// arrange builds the arrangement of w, which it consumes.
func (j *Job) arrange(w *linework) *graph { return j.arrangeNoded(j.node(*w)) }

func (j *Job) arrangeNoded(w linework) *graph {
	g := &graph{Job: j}
	g.connect(w)
	g.sortStars()
	g.windFaces()
	return g
}

func (g *graph) from(h int32) *node { return &g.nodes[g.halves[h].from] }

// connect numbers the nodes, and merges edges that coincide.
func (g *graph) connect(w linework) {
	ids, seen := make(map[[2]uint64]int32, len(w)), make(map[[2]int32]int32, len(w))
	g.edges, g.nodes, g.halves = w[:0], make([]node, 0, len(w)), make([]half, 0, 2*len(w))
	var id int32
	visit := func(c coord, e *edge) int32 {
		if len(g.nodes) == 0 || !g.nodes[id].Same2D(c) {
			var ok bool
			bits := [2]uint64{math.Float64bits(c.X + 0), math.Float64bits(c.Y + 0)} // faster to hash; adding 0 turns -0 into 0
			if id, ok = ids[bits]; !ok {
				id = int32(len(g.nodes))
				ids[bits], g.nodes = id, append(g.nodes, node{coord: c, first: -1})
			}
		}
		n := &g.nodes[id]
		if math.IsNaN(n.Z) {
			n.Z = c.Z
		}
		n.of[0].merge(e.of[0], 0)
		n.of[1].merge(e.of[1], 0)
		return id
	}
	for _, e := range w {
		g.step(1)
		a := visit(e.a, &e)
		if e.a.Same2D(e.b) {
			g.nodes[a].junction = true
			continue
		}
		b := visit(e.b, &e)
		ends := [2]int32{min(a, b), max(a, b)}
		if i, ok := seen[ends]; ok {
			g.edges[i].absorb(&e)
			continue
		}
		seen[ends] = int32(len(g.edges))
		g.edges, g.halves = append(g.edges, e), append(g.halves, half{from: a}, half{from: b})
	}
}

// compareAngle orders the directions from o to p and q counterclockwise, with west last.
func compareAngle(o, p, q coord) int {
	rank := func(c coord) int {
		if c.Y == o.Y && c.X < o.X {
			return 2
		}
		return sign(c.Y - o.Y)
	}
	if d := rank(p) - rank(q); d != 0 {
		return d
	}
	return -orient(o, p, q)
}

// sortStars links the half-edges around each node.
func (g *graph) sortStars() {
	for h := range int32(len(g.halves)) {
		n := g.from(h)
		g.halves[h].ccw, n.first = n.first, h
		n.junction = n.junction || g.edges[h/2].shared
	}
	var star []int32
	for i := range g.nodes {
		n := &g.nodes[i]
		star = star[:0]
		for h := n.first; h >= 0; h = g.halves[h].ccw {
			star = append(star, h)
		}
		slices.SortFunc(star, func(a, b int32) int { return compareAngle(n.coord, g.from(a^1).coord, g.from(b^1).coord) })
		for k, h := range star {
			n.first, g.halves[h].ccw = star[0], star[(k+1)%len(star)]
		}
		n.junction = n.junction || len(star) != 2
	}
}

func (d depth) plus(e *edge, times int32) depth {
	return depth{d[0] + times*e.of[0].weight, d[1] + times*e.of[1].weight}
}

// windFaces computes the winding numbers: by a ray for one face of each connected component, and from there across the edges.
func (g *graph) windFaces() {
	t, done := newTree(g.edges, edgeBox), make([]bool, len(g.nodes))
	for i := range g.nodes {
		if done[i] {
			continue
		}
		n := &g.nodes[i]
		g.each(t, leftRay(n.coord), func(k int) {
			turns, _ := winding(n.coord, g.edges[k].a, g.edges[k].b)
			n.west = n.west.plus(&g.edges[k], int32(turns))
		})
		if done[i] = true; n.first < 0 {
			continue
		}
		// The ray passes just above the node, and so on the right of an edge that leaves due west.
		h := n.first
		for g.halves[h].ccw != n.first {
			h = g.halves[h].ccw
		}
		if to := g.from(h ^ 1); to.Y != n.Y || to.X > n.X {
			h = n.first
		}
		g.halves[h].right = n.west
		g.spreadDepth(h, done)
	}
}

func (g *graph) spreadDepth(seed int32, done []bool) {
	for stack := []int32{seed}; len(stack) > 0; {
		start := last(stack)
		stack = stack[:len(stack)-1]
		d := g.halves[start].right
		for h := start; ; {
			g.halves[h].right = d
			d = d.plus(&g.edges[h/2], 2*(h&1)-1)
			if twin := &g.halves[h^1]; !done[twin.from] {
				done[twin.from], twin.right, stack = true, d, append(stack, h^1)
			}
			if h = g.halves[h].ccw; h == start {
				break
			}
		}
		n := g.from(start)
		n.west = g.halves[n.first].right
	}
}

// anyAround reports whether test is true for a half-edge that leaves n.
func (g *graph) anyAround(n *node, test func(h int32) bool) bool {
	for h := n.first; h >= 0; {
		if test(h) {
			return true
		}
		if h = g.halves[h].ccw; h == n.first {
			break
		}
	}
	return false
}
