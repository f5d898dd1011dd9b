package plane

import (
	"cmp"
	"math"
	"slices"
)

// edge is a segment of the linework of one or two operands. One with equal ends marks a node.
type edge struct {
	a, b   coord
	of     [2]label
	shared bool // several input segments coincide here
	noded  bool // it needs no test against other noded edges
}

// label is what an edge means to one operand.
type label struct {
	weight            int32 // the winding number on the right less that on the left
	ends              int32 // the number of lines that end at this node
	ring, line, point bool
}

func (l *label) merge(o label, direction int32) {
	*l = label{l.weight + direction*o.weight, l.ends + o.ends, l.ring || o.ring, l.line || o.line, l.point || o.point}
}

func edgeBox(e edge) rect { return span(e.a, e.b) }

// linework is the input of an arrangement. An unknown Z is NaN.
type linework []edge

// flush sets ordinates to zero whose products would underflow, and make orient inexact.
func flush(c coord) coord {
	if math.Abs(c.X) < 1/maxMagnitude {
		c.X = 0
	}
	if math.Abs(c.Y) < 1/maxMagnitude {
		c.Y = 0
	}
	return c
}

func (w *linework) addEdge(a, b coord, operand int, l label) {
	e := edge{a: flush(a), b: flush(b)}
	e.of[operand] = l
	*w = append(*w, e)
}

func (w *linework) addPath(path []coord, operand int, l label) {
	if len(path) == 0 {
		return
	}
	*w = slices.Grow(*w, len(path)+1)
	for i, c := range path[1:] {
		if !c.Same2D(path[i]) {
			w.addEdge(path[i], c, operand, l)
		}
	}
	if l.line {
		l.ends = 1
		w.addEdge(last(path), last(path), operand, l)
	}
	w.addEdge(path[0], path[0], operand, l)
}

func (w *linework) add(g *geometry, operand int) *linework {
	start := len(*w)
	*w = slices.Grow(*w, g.NumPoints()+1)
	for p := range g.Leaves() {
		w.addPath(p.Points, operand, label{line: len(p.Points) > 1, point: len(p.Points) == 1})
		for i, ring := range p.Rings {
			if len(ring) > 0 && finite(ring[0]) && !closed(ring) {
				failf("Points of LinearRing do not form a closed linestring")
			}
			w.addPath(ring, operand, label{weight: int32(ringWeight(ring, i)), ring: true})
		}
	}
	for i := start; i < len(*w) && !g.Z; i++ {
		(*w)[i].a.Z, (*w)[i].b.Z = math.NaN(), math.NaN()
	}
	return w
}

func lineworkOf(g *geometry) *linework { return new(linework).add(g, 0) }

// cut is a position at which an edge has to be divided.
type cut struct {
	edge int
	at   coord
}

const (
	exactRounds  = 4
	maxRounds    = 24
	maxMagnitude = 1e100 // lineCrossing multiplies three ordinates
)

// node divides edges until they meet only at their ends, or coincide (iterated noding). Rounding a crossing bends its edges, which
// can make new crossings. If that does not settle, vertices and edges are snapped, with a growing tolerance.
func (j *Job) node(w linework) linework {
	for round := range maxRounds {
		j.Reserve(2 * float64(len(w)))
		if round > 0 {
			w = w.dissolve()
		}
		t := w.index()
		if round >= exactRounds {
			tolerance := math.Ldexp(t.magnitude(), round-50)
			j.mergeVertices(w, 4*tolerance)
			w = j.bendToVertices(w, tolerance)
			t = newTree(w, edgeBox)
		}
		cuts, bent := j.findCuts(w, t)
		if w = w.divide(cuts); !bent {
			return w
		}
	}
	failf("TopologyException: noding did not converge")
	return nil
}

// index checks the coordinates, and returns a tree of the edges.
func (w linework) index() *tree {
	for i := range w {
		requireInRange(w[i].a)
		requireInRange(w[i].b)
	}
	return newTree(w, edgeBox)
}

func (j *Job) findCuts(w linework, t *tree) (cuts []cut, bent bool) {
	touch := func(i int, p coord) {
		if e := &w[i]; !p.Same2D(e.a) && !p.Same2D(e.b) && onSegment(p, e.a, e.b) {
			if math.IsNaN(p.Z) {
				p.Z = project(p, e.a, e.b).Z
			}
			j.Reserve(1)
			cuts = append(cuts, cut{i, p})
		}
	}
	j.anyPair(t, t, func(i, k int) bool {
		switch e, f := &w[i], &w[k]; {
		case e.noded && f.noded, e.leadsTo(f), f.leadsTo(e):
		case !e.a.Same2D(e.b) && crosses(e.a, e.b, f.a, f.b):
			p := flush(crossing(e.a, e.b, f.a, f.b))
			p.Z = meanZ(project(p, e.a, e.b).Z, project(p, f.a, f.b).Z)
			j.Reserve(2)
			cuts, bent = append(cuts, cut{i, p}, cut{k, p}), true
		default:
			touch(i, f.a)
			touch(i, f.b)
			touch(k, e.a)
			touch(k, e.b)
		}
		return false
	})
	j.Reserve(float64(len(cuts)))
	return cuts, bent
}

// leadsTo is a quick test for the commonest pair: f continues e, and does not turn back.
func (e *edge) leadsTo(f *edge) bool {
	return e.b.Same2D(f.a) && (e.b.X-e.a.X)*(f.b.X-f.a.X)+(e.b.Y-e.a.Y)*(f.b.Y-f.a.Y) >= 0
}

func meanZ(a, b float64) float64 {
	switch {
	case math.IsNaN(a):
		return b
	case math.IsNaN(b):
		return a
	}
	return (a + b) / 2
}

// compareAlong orders two positions in the direction of an edge.
func (e *edge) compareAlong(p, q coord) int {
	dx, dy := e.b.X-e.a.X, e.b.Y-e.a.Y
	x, y := sign(dx)*sign(p.X-q.X), sign(dy)*sign(p.Y-q.Y)
	if math.Abs(dx) >= math.Abs(dy) {
		return cmp.Or(x, y)
	}
	return cmp.Or(y, x)
}

func (w linework) divide(cuts []cut) linework {
	if len(cuts) == 0 {
		return w
	}
	slices.SortFunc(cuts, func(p, q cut) int {
		if p.edge != q.edge {
			return p.edge - q.edge
		}
		return w[p.edge].compareAlong(p.at, q.at)
	})
	out := make(linework, 0, len(w)+len(cuts))
	for i, e := range w {
		for e.noded = true; len(cuts) > 0 && cuts[0].edge == i; cuts = cuts[1:] {
			e.noded = false
			if p := cuts[0].at; !p.Same2D(e.a) && !p.Same2D(e.b) {
				out = append(out, e)
				out[len(out)-1].b, e.a = p, p
			}
		}
		out = append(out, e)
	}
	return out
}

func (e *edge) absorb(o *edge) {
	direction := int32(1)
	if !e.a.Same2D(o.a) {
		direction = -1
	}
	e.of[0].merge(o.of[0], direction)
	e.of[1].merge(o.of[1], direction)
	e.shared = true
}

// dissolve merges the new edges that coincide.
func (w linework) dissolve() linework {
	seen, out := map[[2]xy]int{}, w[:0]
	for _, e := range w {
		if !e.noded {
			ends := [2]xy{key(e.a), key(e.b)}
			if compareXY(e.a, e.b) > 0 {
				ends[0], ends[1] = ends[1], ends[0]
			}
			if i, ok := seen[ends]; ok {
				out[i].absorb(&e)
				continue
			}
			seen[ends] = len(out)
		}
		out = append(out, e)
	}
	return out
}
