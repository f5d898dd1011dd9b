package plane

import (
	"cmp"
	"math"
	"slices"

	"datapunk/feature/search/postgis/geo"
	"datapunk/internal/sliceutil"
)

func (j *Job) clip(g *geometry, r rect, grid float64) *geometry {
	return j.Overlay(Intersection, g, layoutXY(g).NewPolygon(r.ring()), grid)
}

// Clip cuts each part of g to a box, and drops what loses its dimension and the points on the edge.
func (j *Job) Clip(g *geometry, box geo.Box) *geometry {
	var parts []*geometry
	r := span(box.Min, box.Max)
	for p := range g.Leaves() {
		if b := bounds(p); !p.Empty() && r.x0 < b.x0 && b.x1 < r.x1 && r.y0 < b.y0 && b.y1 < r.y1 {
			parts = append(parts, p)
		} else if p.Type == geo.Polygon {
			parts = append(parts, Extract(Normalize(j.clip(p, r, 0)), p.Type)...)
		} else {
			parts = append(parts, clipLine(p.Points, r)...)
		}
	}
	return assemble(layoutXYZ(g), parts, geo.Collection)
}

func clipLine(path []coord, r rect) (lines []*geometry) {
	for _, strip := range between(path, X, r.x0, r.x1) {
		for _, piece := range between(strip, Y, r.y0, r.y1) {
			if len(piece) > 1 {
				lines = append(lines, line(piece))
			}
		}
	}
	return lines
}

// Subdivide halves the parts of g of the highest dimension, until each has at most limit vertices.
func (j *Job) Subdivide(g *geometry, limit int, grid float64) (pieces []*geometry) {
	const maxDepth = 50
	requireFinite(g)
	dimension := g.Dimension()
	var divide func(g *geometry, depth int)
	divide = func(g *geometry, depth int) {
		switch {
		case g.Empty() || g.Dimension() < dimension:
		case g.Type.HasParts() && g.Type != geo.MultiPoint:
			for _, p := range g.Parts {
				divide(p, depth)
			}
		case g.NumPoints() <= limit || depth > maxDepth || bounds(g).size() <= max(grid, 0):
			pieces = append(pieces, g)
		default:
			low := layoutXY(g).NewPolygon(lowerHalf(g).ring())
			for _, op := range []Op{Intersection, Difference} {
				divide(j.Simplify(j.Overlay(op, g, low, grid), 0, true), depth+1)
			}
		}
	}
	divide(g, 0)
	return pieces
}

// lowerHalf cuts across the longer side of g: through a vertex near the middle for a polygon, so that fewer new ones arise.
func lowerHalf(g *geometry) rect {
	r := bounds(g)
	half := r.grow(r.size())
	axis, low, high, side := Y, r.y0, r.y1, &half.y1
	if r.x1-r.x0 > r.y1-r.y0 {
		axis, low, high, side = X, r.x0, r.x1, &half.x1
	}
	if *side = (low + high) / 2; g.Type != geo.Polygon {
		return half
	}
	ring := g.Rings[0]
	if g.NumPoints() >= 2*len(ring) {
		ring = slices.MaxFunc(g.Rings[1:], func(a, b []coord) int { return cmp.Compare(math.Abs(RingArea(a)), math.Abs(RingArea(b))) })
	}
	pivot := math.Inf(1)
	for i := range ring {
		if v := *axis.Of(&ring[i]); math.Abs(v-*side) < math.Abs(pivot-*side) {
			pivot = v
		}
	}
	if low < pivot && pivot < high {
		*side = pivot
	}
	return half
}

// Split divides lines by any blade, and polygons by lines.
func (j *Job) Split(g, blade *geometry) *geometry {
	out := g.New(geo.Collection)
	for p := range g.Leaves() {
		switch {
		case p.Type == geo.Point:
			failf("Splitting of Point geometries is unsupported")
		case p.Type == geo.Polygon && !Lineal(blade.Type):
			failf("Splitting a Polygon by a %s is unsupported", blade.Type)
		case blade.Type == geo.Collection:
			failf("Splitting a Line by a %s is unsupported", blade.Type)
		case blade.Dimension() == 0:
			out.Parts = append(out.Parts, sliceutil.Map(j.splitAtPoints(p.Points, Vertices(blade)), g.NewLine)...)
		default:
			out.Parts, out.M = append(out.Parts, j.splitByLines(p, blade)...), false
		}
	}
	fillZ(out, g)
	return out
}

func (j *Job) splitByLines(p, blade *geometry) []*geometry {
	g := j.arrange(lineworkOf(p).add(blade, 1))
	if p.Type == geo.Polygon {
		return g.faces(func(h int32) bool { return g.halves[h].right[0] != 0 })
	}
	return g.lines(func(h int32) bool {
		of := g.edges[h/2].of
		if of[0].line && (of[1].line || of[1].ring) {
			failf("Splitter line has linear intersection with input")
		}
		return of[0].line
	})
}

func (j *Job) splitAtPoints(path, points []coord) [][]coord {
	pieces := [][]coord{path}
	for _, p := range points {
		var next [][]coord
		for _, piece := range pieces {
			j.step(len(piece))
			i, q := nearestOn(piece, p)
			if len(piece) < 2 || p.Same2D(piece[0]) || p.Same2D(last(piece)) || !q.Same2D(p) && !onSegment(p, piece[i], piece[i+1]) {
				next = append(next, piece)
				continue
			}
			q.X, q.Y = p.X, p.Y
			next = append(next, slices.Compact(slices.Concat(piece[:i+1], []coord{q})), slices.Compact(slices.Concat([]coord{q}, piece[i+1:])))
		}
		pieces = next
	}
	return pieces
}

// WrapX cuts g at x, and shifts what is left of x by a positive amount, or what is right of it by a negative one.
func (j *Job) WrapX(g *geometry, x, amount float64) *geometry {
	shift := func(p *geometry) *geometry {
		if r := bounds(p); ((r.x0+r.x1)/2-x)*amount < 0 {
			Move(p, func(c coord) coord { c.X += amount; return c })
		}
		return p
	}
	r := bounds(g)
	switch {
	case amount == 0 || !(r.x0 < x && x < r.x1) && !g.Type.HasParts():
		return shift(g)
	case g.Type.HasParts():
		g.Parts = sliceutil.Map(g.Parts, func(p *geometry) *geometry { return j.WrapX(p, x, amount) })
		if slices.ContainsFunc(g.Parts, func(p *geometry) bool { return !g.Type.Allows(p.Type) }) {
			g.Type = geo.Collection
		}
		return g
	}
	blade := layoutXY(g).NewLine([]coord{{X: x, Y: r.y0 - 1}, {X: x, Y: r.y1 + 1}})
	return j.UnaryUnion(g.Collect(sliceutil.Map(j.Split(g, blade).Parts, shift)), 0)
}
