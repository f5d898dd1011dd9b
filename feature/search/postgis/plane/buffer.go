package plane

import (
	"math"
	"slices"

	"datapunk/feature/search/postgis/geo"
	"datapunk/internal/sliceutil"
)

// Corner is the shape of a buffer at a bend or an end.
type Corner int

// The shapes.
const (
	Round Corner = iota
	Flat         // a bevel, or a butt end
	Sharp        // a mitre, or a square end
)

// Style is the options of a buffer.
type Style struct {
	QuadSegments int
	Cap, Join    Corner
	MitreLimit   float64
	OneSided     bool // lines grow to the left only, or to the right by a negative distance
}

// Buffer returns the area within a distance of g. It draws raw offset curves, which may cross themselves, and keeps the faces with a
// positive winding number (Chen and McMains).
func (j *Job) Buffer(g *geometry, distance float64, style Style) *geometry {
	requireFinite(g)
	var polygons []*geometry
	sources := 0
	for p := range g.Leaves() {
		polygons, sources = append(polygons, j.bufferPart(p, distance, style)...), sources+1
	}
	if sources > 1 {
		polygons = j.cascade(polygons, newTree(polygons, bounds))
	}
	if distance != 0 {
		polygons = dropSlivers(polygons)
	}
	return assemble(layoutXY(g), polygons, geo.Polygon)
}

func (j *Job) bufferPart(g *geometry, distance float64, style Style) []*geometry {
	p := j.newPen(distance, style)
	curves := p.outline(g, distance)
	if len(curves) == 1 && len(p.detours) == 0 && clockwise(curves[0]) && (g.Type == geo.Point || j.IsSimple(line(curves[0]))) {
		return []*geometry{polygon(curves...)}
	}
	length, perimeter := Lengths(g, Dist)
	jagged := len(p.detours) > 4*sectionSize && float64(len(p.detours))*p.radius > 4*(length+perimeter)
	if jagged && style.Cap == Round && style.Join == Round && !style.OneSided {
		return j.bufferBySections(g, distance, style)
	}
	w := new(linework)
	for _, curve := range curves {
		w.addPath(curve, 0, label{weight: 1})
	}
	return j.arrange(w).region(positive)
}

const sectionSize = 8

// bufferBySections unites the buffers of short sections. The raw curve of a jagged path would cross itself quadratically often.
func (j *Job) bufferBySections(g *geometry, distance float64, style Style) []*geometry {
	var sections []*geometry
	for path := range g.Paths() {
		for i := 0; i < len(path)-1; i += sectionSize {
			sections = append(sections, line(path[i:min(i+sectionSize+1, len(path))]))
		}
	}
	band := j.Buffer(collection(sections), math.Abs(distance), style)
	if distance < 0 {
		band = j.Overlay(Difference, g, band, 0)
	} else if Polygonal(g.Type) {
		band = j.Overlay(Union, g, band, 0)
	}
	return Extract(band, geo.Polygon)
}

// dropSlivers removes the rings that are no wider than a rounding error.
func dropSlivers(polygons []*geometry) []*geometry {
	sliver := func(ring []coord) bool {
		return math.Abs(RingArea(ring)) <= 1e-15*bounds(line(ring)).magnitude()*pathLength(ring, Dist)
	}
	polygons = slices.DeleteFunc(polygons, func(p *geometry) bool { return sliver(p.Rings[0]) })
	for _, p := range polygons {
		p.Rings = slices.DeleteFunc(p.Rings, sliver)
	}
	return polygons
}

// outline returns the raw curves of a Point, LineString or Polygon, with the buffer on their right.
func (p *pen) outline(g *geometry, distance float64) (curves [][]coord) {
	if g.Empty() {
		return nil
	}
	path := distinct(g.Points)
	if g.Type == geo.Polygon {
		if path = distinct(g.Rings[0]); len(path) > 3 {
			return p.polygonOutline(g, distance)
		}
	}
	switch {
	case p.OneSided && len(path) > 1:
		if distance < 0 {
			path = sliceutil.Reversed(path)
		}
		p.curve = sliceutil.Reversed(path)
		p.add(p.offset(path[0], path[0], path[1]))
		p.side(path)
	case distance <= 0:
		return nil
	case len(path) == 1:
		p.dot(path[0])
	case closed(path) && len(path) > 3:
		return [][]coord{p.ring(path), p.ring(sliceutil.Reversed(path))}
	default:
		for range 2 {
			p.side(path)
			p.cap(path[len(path)-2], last(path))
			slices.Reverse(path)
		}
	}
	return [][]coord{p.close()}
}

func (p *pen) polygonOutline(g *geometry, distance float64) (curves [][]coord) {
	for i, ring := range g.Rings {
		ring = distinct(ring)
		r := bounds(line(ring))
		if shrinks := (i == 0) == (distance < 0); len(ring) < 4 || shrinks && min(r.x1-r.x0, r.y1-r.y0) <= 2*p.radius {
			continue
		}
		weight := -1 // by area, so that the larger loop of a self-crossing ring counts
		if (RingArea(ring) > 0) == (i == 0) {
			weight = 1
		}
		if p.hand = weight; distance < 0 {
			p.hand = -weight
		}
		if distance != 0 {
			ring = p.ring(ring)
		} else if !closed(ring) {
			ring = append(ring, ring[0])
		}
		if weight < 0 {
			slices.Reverse(ring)
		}
		curves = append(curves, ring)
	}
	return curves
}

// OffsetCurve returns the parts of the outline of each line's buffer that are on its left, or on its right for a negative distance.
func (j *Job) OffsetCurve(g *geometry, distance float64, style Style) *geometry {
	requireFinite(g)
	var lines []*geometry
	for path := range g.Paths() {
		if path = distinct(path); len(path) > 1 {
			p := j.newPen(distance, style)
			p.hand = sign(distance)
			lines = append(lines, p.offsetLines(path)...)
		}
	}
	return assemble(layoutXY(g), lines, geo.LineString)
}

func (p *pen) offsetLines(path []coord) []*geometry {
	p.add(p.offset(path[0], path[0], path[1]))
	p.side(path)
	w := new(linework)
	onPath := func(i int) bool { _, found := slices.BinarySearch(p.detours, i); return found }
	for i, c := range p.curve[1:] {
		w.addEdge(p.curve[i], c, 1, label{line: !onPath(i) && !onPath(i+1)})
	}
	p.cap(path[len(path)-2], last(path))
	p.side(sliceutil.Reversed(path))
	p.cap(path[1], path[0])
	w.addPath(p.close(), 0, label{weight: int32(p.hand)})
	g := p.arrange(w)
	return newNetwork(collection(g.lines(func(h int32) bool {
		return g.edges[h/2].of[1].line && positive(g.halves[h].right) != positive(g.halves[h^1].right)
	}))).merge(true)
}
