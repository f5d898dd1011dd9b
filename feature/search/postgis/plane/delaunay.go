package plane

import (
	"maps"
	"math"
	"slices"

	"datapunk/feature/search/postgis/geo"
	"datapunk/internal/sliceutil"
)

// Mesh is a Delaunay triangulation.
type Mesh struct {
	job   *Job
	sites []coord
	apex  map[arrow]int32 // the third corner of the triangle on the left
}

// arrow is a directed edge between two sites.
type arrow [2]int32

func (e arrow) back() arrow { return arrow{e[1], e[0]} }

// Triangulate sweeps the vertices of g from left to right, joins each to the hull, and restores the Delaunay property by Lawson's flips.
func (j *Job) Triangulate(g *geometry, tolerance float64) *Mesh {
	requireFinite(g)
	j.Reserve(2 * float64(g.NumPoints()))
	sites := sortedSet(Vertices(g))
	moved := j.representatives(sites, tolerance)
	sites = slices.DeleteFunc(sites, func(c coord) bool { _, ok := moved[key(c)]; return ok })
	m := &Mesh{j, sites, make(map[arrow]int32, 6*len(sites))}
	var chains [2][]int32 // the upper and the lower hull
	for p := range int32(len(sites)) {
		for side, chain := range chains {
			for ; len(chain) > 1; chain = chain[:len(chain)-1] {
				e := arrow{chain[len(chain)-2+side], chain[len(chain)-1-side]}
				if orient(sites[e[0]], sites[e[1]], sites[p]) <= 0 {
					break
				}
				m.attach(e, p)
			}
			chains[side] = append(chain, p)
		}
	}
	return m
}

func (m *Mesh) attach(e arrow, p int32) {
	for stack := []arrow{e}; len(stack) > 0; {
		m.job.step(1)
		e, stack = last(stack), stack[:len(stack)-1]
		a, b := e[0], e[1]
		if q, ok := m.apex[e.back()]; ok && inCircle(m.sites[a], m.sites[b], m.sites[p], m.sites[q]) {
			m.remove(e.back())
			stack = append(stack, arrow{a, q}, arrow{q, b})
		} else {
			m.apex[e], m.apex[arrow{b, p}], m.apex[arrow{p, a}] = p, a, b
		}
	}
}

// remove deletes the triangle on the left of e.
func (m *Mesh) remove(e arrow) {
	p := m.apex[e]
	delete(m.apex, e)
	delete(m.apex, arrow{e[1], p})
	delete(m.apex, arrow{p, e[0]})
}

// inCircle reports whether p is certainly inside the circle through a counterclockwise triangle.
func inCircle(a, b, c, p coord) bool {
	var det, size float64
	for range 3 {
		term := ((a.X-p.X)*(a.X-p.X) + (a.Y-p.Y)*(a.Y-p.Y)) * wideCross(p, b, p, c).hi
		det, size, a, b, c = det+term, size+math.Abs(term), b, c, a
	}
	return det > 2e-15*size
}

func (m *Mesh) has(e arrow) bool       { _, ok := m.apex[e]; return ok }
func (m *Mesh) length(e arrow) float64 { return Dist(m.sites[e[0]], m.sites[e[1]]) }

func (m *Mesh) arrows() []arrow {
	return slices.SortedFunc(maps.Keys(m.apex), func(a, b arrow) int { return slices.Compare(a[:], b[:]) })
}

// edges returns each edge once. Collinear sites have edges, but no triangles.
func (m *Mesh) edges() []arrow {
	edges := slices.DeleteFunc(m.arrows(), func(e arrow) bool { return e[0] > e[1] && m.has(e.back()) })
	for i := int32(1); len(m.apex) == 0 && int(i) < len(m.sites); i++ {
		edges = append(edges, arrow{i - 1, i})
	}
	return edges
}

// Edges returns the edges as lines.
func (m *Mesh) Edges() []*geometry {
	return sliceutil.Map(m.edges(), func(e arrow) *geometry { return line([]coord{m.sites[min(e[0], e[1])], m.sites[max(e[0], e[1])]}) })
}

// Triangles returns the triangles, as geometries of type t.
func (m *Mesh) Triangles(t geo.Type) (list []*geometry) {
	for _, e := range m.arrows() {
		if p := m.apex[e]; e[0] < min(e[1], p) {
			list = append(list, polygon([]coord{m.sites[e[0]], m.sites[e[1]], m.sites[p], m.sites[e[0]]}))
			last(list).Type = t
		}
	}
	return list
}

// Voronoi returns the cells or the edges of the dual diagram, in a frame around the sites that also covers extent.
func (m *Mesh) Voronoi(extent *geometry, cells bool) []*geometry {
	if len(m.sites) < 2 {
		return nil
	}
	frame := bounds(line(m.sites))
	frame = frame.grow(frame.size()).union(bounds(extent))
	w := lineworkOf(polygon(frame.ring()))
	for _, e := range m.edges() {
		w.addPath([]coord{m.dualVertex(e, frame), m.dualVertex(e.back(), frame)}, 1, label{line: true})
	}
	g := m.job.arrange(w)
	inside := func(h int32) bool { return g.halves[h].right[0] != 0 }
	if !cells {
		return g.lines(func(h int32) bool { return inside(h) && inside(h^1) })
	}
	sites := newTree(m.sites, spot)
	return slices.DeleteFunc(g.faces(inside), func(cell *geometry) bool { // rounding leaves specks between cocircular sites
		s := Prepare(cell)
		return !sites.any(s.tree.rect, func(i int) bool { m.job.step(1); return s.Locate(m.sites[i]) == Interior })
	})
}

// dualVertex returns the circumcenter on the left of e, or a point of the bisector beyond the frame.
func (m *Mesh) dualVertex(e arrow, frame rect) coord {
	if p, ok := m.apex[e]; ok {
		t := []int32{e[0], e[1], p}
		slices.Sort(t)
		return circumcenter(m.sites[t[0]], m.sites[t[1]], m.sites[t[2]])
	}
	a, b := m.sites[e[0]], m.sites[e[1]]
	middle, reach := along(a, b, .5), 2*frame.size()
	if m.has(e.back()) {
		reach += Dist(middle, m.dualVertex(e.back(), frame))
	}
	_, exponent := math.Frexp(reach / Dist(a, b))
	return shifted(middle, coord{X: a.Y - b.Y, Y: b.X - a.X}, math.Ldexp(1, exponent))
}
