package plane

import (
	"datapunk/feature/search/postgis/geo"
	"datapunk/internal/sliceutil"
)

// BoundaryRule says which end points of lines are their boundary.
type BoundaryRule int

// The rules, by the number of lines that end at a point.
const (
	Mod2        BoundaryRule = iota + 1 // an odd number, as in the OGC standard
	Endpoint                            // any
	Multivalent                         // several
	Monovalent                          // one
)

func (r BoundaryRule) holds(ends int32) bool {
	return r == Mod2 && ends%2 == 1 || r == Endpoint && ends > 0 || r == Multivalent && ends > 1 || r == Monovalent && ends == 1
}

// Relate returns the DE-9IM matrix. A collection stands for the union of its parts.
func (j *Job) Relate(a, b *geometry, rule BoundaryRule) string {
	return j.relate(Prepare(a), Prepare(b), rule)
}

func (j *Job) relate(a, b *Shape, rule BoundaryRule) string {
	if j.anySegments(a, b, crosses) && j.regular(a) && j.regular(b) {
		return j.relateCrossing(a, b, rule)
	}
	return j.relateArranged(a.Geometry, b.Geometry, rule)
}

// relateArranged takes any geometries. It uses their arrangement, unless that would round a crossing.
func (j *Job) relateArranged(a, b *geometry, rule BoundaryRule) string {
	w := *lineworkOf(a).add(b, 1)
	j.Reserve(2 * float64(len(w)))
	cuts, bent := j.findCuts(w, w.index())
	if bent {
		return j.relateCrossing(Prepare(a), Prepare(b), rule)
	}
	return j.arrangeNoded(w.divide(cuts)).matrix(rule)
}

func (g *graph) matrix(rule BoundaryRule) string {
	m := []byte("FFFFFFFF2")
	for i := range g.nodes {
		m[3*g.locateNode(&g.nodes[i], 0, rule)+g.locateNode(&g.nodes[i], 1, rule)] = '0'
	}
	for i := range int32(len(g.edges)) {
		m[3*g.locateEdge(2*i, 0)+g.locateEdge(2*i, 1)] = '1'
	}
	for _, h := range g.halves {
		m[3*location(false, h.right[0] != 0)+location(false, h.right[1] != 0)] = '2'
	}
	return string(m)
}

func (g *graph) locateEdge(h int32, operand int) Location {
	l := g.edges[h/2].of[operand]
	inside := g.halves[h].right[operand] != 0 && g.halves[h^1].right[operand] != 0
	return location(l.ring && !inside, inside || l.line)
}

func (g *graph) locateNode(n *node, operand int, rule BoundaryRule) Location {
	l := n.of[operand]
	switch {
	case l.ring && g.anyAround(n, func(h int32) bool { return g.locateEdge(h, operand) == Boundary }):
		return Boundary
	case n.west[operand] != 0:
		return Interior
	}
	return location(rule.holds(l.ends), l.line || l.point || l.ring)
}

// Matches compares a matrix with a pattern. Both have nine characters.
func Matches(matrix, pattern string) bool {
	for i := range 9 {
		if p, m := pattern[i], matrix[i]; p != '*' && p != m && (p != 'T' || m == 'F') {
			return false
		}
	}
	return true
}

func (j *Job) related(a, b *Shape, pattern string) bool {
	return Matches(j.relate(a, b, Mod2), pattern)
}

// encloses tests a pattern of containment. It needs an arrangement only if b touches the boundary of a.
func (j *Job) encloses(a, b *Shape, pattern string) bool {
	if !Polygonal(a.Type) {
		return j.Intersects(a, b) && j.related(a, b, pattern)
	}
	if _, outside := j.findStart(a, b, Exterior); outside {
		return false
	}
	if !j.anySegments(a, b, meets) {
		_, hole := j.findStart(b, a, Interior)
		return !hole
	}
	if j.anySegments(a, b, crosses) {
		if len(a.starts) == 1 {
			return false
		}
		if j.regular(a) && j.regular(b) {
			return Matches(j.relateCrossing(a, b, Mod2), pattern)
		}
	}
	return Matches(j.relateArranged(trim(a.Geometry, b.tree.rect), b.Geometry, Mod2), pattern)
}

// Contains reports whether a covers b and their interiors meet. Like the other predicates, it takes shapes that are not empty.
func (j *Job) Contains(a, b *Shape) bool { return j.encloses(a, b, "T*****FF*") }

// Covers reports whether no point of b is outside a.
func (j *Job) Covers(a, b *Shape) bool { return j.encloses(a, b, "******FF*") }

// ContainsProperly reports whether b lies in the interior of a.
func (j *Job) ContainsProperly(a, b *Shape) bool { return j.encloses(a, b, "T**FF*FF*") }

// Equals reports whether two shapes are the same set of points.
func (j *Job) Equals(a, b *Shape) bool { return j.related(a, b, "T*F**FFF*") }

// Touches reports whether two shapes meet, but not their interiors.
func (j *Job) Touches(a, b *Shape) bool {
	return j.anySegments(a, b, meets) && !j.outlinesCross(a, b) && j.related(a, b, "F********")
}

// Crosses reports whether the interiors meet in a lower dimension, and neither shape covers the other.
func (j *Job) Crosses(a, b *Shape) bool {
	if a.Dimension() == b.Dimension() {
		return a.Dimension() == 1 && j.Intersects(a, b) && j.related(a, b, "0********")
	}
	if a.Dimension() > b.Dimension() {
		a, b = b, a
	}
	return j.Intersects(a, b) && j.related(a, b, "T*T******")
}

// Overlaps reports whether the shapes and their intersection have the same dimension, and neither covers the other.
func (j *Job) Overlaps(a, b *Shape) bool {
	d := a.Dimension()
	return d == b.Dimension() && j.Intersects(a, b) && (j.outlinesCross(a, b) || j.related(a, b, "012"[d:d+1]+"*T***T**"))
}

// outlinesCross is a quick proof that two polygons of one ring each overlap.
func (j *Job) outlinesCross(a, b *Shape) bool {
	return a.hasArea && b.hasArea && len(a.starts)+len(b.starts) == 2 && j.anySegments(a, b, crosses)
}

// trim drops vertices of large rings that are far from r. Within r, the result is the same as g.
func trim(g *geometry, r rect) *geometry {
	const largeRing = 20
	if !Polygonal(g.Type) {
		return g
	}
	out := g.New(geo.MultiPolygon)
	for p := range g.Leaves() {
		if !bounds(p).meets(r) {
			continue
		}
		out.Parts = append(out.Parts, g.NewPolygon(sliceutil.Map(p.Rings, func(ring []coord) []coord {
			if len(ring) >= largeRing {
				if short := trimRing(ring, r); clockwise(short) == clockwise(ring) {
					return short
				}
			}
			return ring
		})...))
	}
	return out
}

func trimRing(ring []coord, r rect) []coord {
	short := []coord{ring[0]}
	for i := 1; i < len(ring)-1; i++ {
		if span(ring[i], ring[i+1]).union(spot(last(short))).meets(r) {
			short = append(short, ring[i])
		}
	}
	return append(short, last(ring))
}
