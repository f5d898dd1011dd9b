package plane

import (
	"math"
	"slices"

	"datapunk/feature/search/postgis/geo"
	"datapunk/internal/sliceutil"
)

// Op is a set operation.
type Op int

// The operations.
const (
	Intersection Op = iota
	Union
	Difference
	SymDifference
)

func (op Op) keeps(a, b bool) bool { return [...]bool{a && b, a || b, a && !b, a != b}[op] }

// Combine is the union of two geometries whose boxes are apart, which is just their parts. For others it returns nil.
func Combine(a, b *geometry) *geometry {
	if bounds(a).meets(bounds(b)) {
		return nil
	}
	l := geo.Layout{SRID: a.SRID, Z: a.Z || b.Z}
	return l.Collect(slices.AppendSeq(slices.Collect(a.Leaves()), b.Leaves()))
}

// overlay returns the polygons, lines and points of a set operation. Rings start where PostGIS starts them.
func (g *graph) overlay(op Op) []*geometry {
	face := func(d depth) bool { return op.keeps(d[0] != 0, d[1] != 0) }
	byFace := func(h int32) bool { return face(g.halves[h].right) || face(g.halves[h^1].right) }
	in := func(h int32, k int) bool {
		l := g.edges[h/2].of[k]
		return l.line || l.ring && op == Intersection || g.halves[h].right[k] != 0 || g.halves[h^1].right[k] != 0
	}
	kept := func(h int32) bool { return op.keeps(in(h, 0), in(h, 1)) }
	parts := g.region(face)
	for _, p := range parts {
		p.Rings = sliceutil.Map(p.Rings, func(ring []coord) []coord { return Scroll(ring, 1) })
	}
	parts = append(parts, g.lines(func(h int32) bool { return !byFace(h) && kept(h) })...)
	var points []coord
	for i := range g.nodes {
		n := &g.nodes[i]
		at := func(k int) bool {
			return n.of[k].point || n.west[k] != 0 || g.anyAround(n, func(h int32) bool { return in(h, k) })
		}
		if n.junction && !face(n.west) && op.keeps(at(0), at(1)) && !g.anyAround(n, func(h int32) bool { return byFace(h) || kept(h) }) {
			points = append(points, n.coord)
		}
	}
	return append(parts, sliceutil.Map(sortedSet(points), point)...)
}

// Overlay computes a set operation, on a grid if its size is positive. Z is interpolated, and M is dropped.
func (j *Job) Overlay(op Op, a, b *geometry, grid float64) *geometry {
	l, da, db := geo.Layout{SRID: a.SRID, Z: a.Z || b.Z}, a.Dimension(), b.Dimension()
	ifEmpty := geo.Point + geo.Type([...]int{min(da, db), max(da, db), da, max(da, db)}[op])
	if ra, rb := bounds(a), bounds(b); !(grid > 0) && op == Intersection {
		if !ra.meets(rb) {
			return layoutXY(a).New(ifEmpty)
		}
		a, b = trim(a, rb), trim(b, ra)
	}
	w := lineworkOf(a).add(b, 1)
	var parts []*geometry
	if grid > 0 {
		parts = j.gridOverlay(op, *w, 1/grid)
	} else {
		parts = j.overlay(op, w)
	}
	l.Z = l.Z && len(parts) > 0
	out := assemble(l, parts, ifEmpty)
	if a.Z && !b.Z {
		fillZ(out, a)
	} else if b.Z && !a.Z {
		fillZ(out, b)
	}
	return out
}

// gridOverlay keeps the parts of polygons that collapse as lines.
func (j *Job) gridOverlay(op Op, w linework, scale float64) []*geometry {
	w = j.snapRound(w, scale)
	for i := range w {
		for k, l := range w[i].of {
			w[i].of[k].line = l.line || l.ring
		}
	}
	return Move(collection(j.overlay(op, &w)), func(c coord) coord { return coord{X: c.X / scale, Y: c.Y / scale, Z: c.Z} }).Parts
}

// overlay keeps isolated points from dividing the lines of the result.
func (j *Job) overlay(op Op, w *linework) []*geometry {
	isPoint := func(e edge) bool { return e.of[0].point || e.of[1].point }
	if !slices.ContainsFunc(*w, isPoint) {
		return j.arrange(w).overlay(op)
	}
	rest := slices.DeleteFunc(slices.Clone(*w), isPoint)
	parts := slices.DeleteFunc(j.arrange(&rest).overlay(op), func(p *geometry) bool { return p.Type == geo.Point })
	return append(parts, Extract(collection(j.arrange(w).overlay(op)), geo.Point)...)
}

// fillZ replaces each unknown Z by the mean of the source's vertices in the same cell of a 3 by 3 grid, or else of all cells.
func fillZ(g, source *geometry) {
	r := bounds(source).union(bounds(g))
	var cells [9]moment
	cell := func(c *coord) *moment {
		return &cells[3*min(2, int(3*clamp((c.X-r.x0)/(r.x1-r.x0))))+min(2, int(3*clamp((c.Y-r.y0)/(r.y1-r.y0))))]
	}
	for c := range source.Coords() {
		cell(c).add(c.Z, 0, 1)
	}
	var all moment
	for _, m := range cells {
		if m.mass > 0 {
			all.add(m.x/m.mass, 0, 1)
		}
	}
	for c := range g.Coords() {
		for _, m := range [2]moment{*cell(c), all} {
			if math.IsNaN(c.Z) && m.mass > 0 {
				c.Z = m.x / m.mass
			}
		}
	}
}

// UnaryUnion returns the union of the parts of g.
func (j *Job) UnaryUnion(g *geometry, grid float64) *geometry {
	polygons := Extract(g, geo.Polygon)
	others := append(Extract(g, geo.Point), Extract(g, geo.LineString)...)
	if len(polygons) > 1 {
		polygons = Extract(collection(sliceutil.Map(polygons, j.untangle)), geo.Polygon)
		polygons = j.cascade(polygons, newTree(polygons, bounds))
	}
	if len(others) == 0 {
		if grid > 0 {
			polygons = Extract(j.Overlay(Union, g.Collect(polygons), g.New(geo.Polygon), grid), geo.Polygon)
		}
		return assemble(layoutXYZ(g), polygons, geo.Point+geo.Type(g.Dimension()))
	}
	return j.Overlay(Union, g.Collect(others), g.Collect(polygons), grid)
}

// untangle applies the nonzero rule to an invalid polygon, whose inverted loops would cancel the polygons that they overlap.
func (j *Job) untangle(p *geometry) *geometry {
	if j.Validate(p, false) == nil {
		return p
	}
	return collection(j.arrange(lineworkOf(p)).region(nonzero))
}

// cascade unites neighbors first (cascaded union), so that inner edges vanish before they can cross many others.
func (j *Job) cascade(polygons []*geometry, t *tree) (apart []*geometry) {
	var parts []*geometry
	if t.split() {
		parts = append(j.cascade(polygons, &t.halves[0]), j.cascade(polygons, &t.halves[1])...)
	} else {
		parts = sliceutil.Map(t.items, func(it item) *geometry { return polygons[it.id] })
	}
	var near []*geometry
	for _, p := range parts {
		if r := bounds(p); t.halves == nil || r.meets(t.halves[0].rect) && r.meets(t.halves[1].rect) {
			near = append(near, p)
		} else {
			apart = append(apart, p)
		}
	}
	return append(j.arrange(lineworkOf(collection(near))).overlay(Union), apart...)
}

// ReducePrecision rounds g to a grid. Polygons stay valid, and what collapses is removed.
func (j *Job) ReducePrecision(g *geometry, grid float64) *geometry {
	switch {
	case !(grid > 0):
		return g
	case g.Type == geo.Collection:
		parts := sliceutil.Map(g.Parts, func(p *geometry) *geometry { return j.ReducePrecision(p, grid) })
		return layoutXYZ(g).New(g.Type, slices.DeleteFunc(parts, (*geometry).Empty)...)
	case Polygonal(g.Type):
		return j.UnaryUnion(g, grid)
	}
	scale := 1 / grid
	Move(g, func(c coord) coord {
		return coord{X: math.Floor(c.X*scale+.5) / scale, Y: math.Floor(c.Y*scale+.5) / scale, Z: c.Z}
	})
	return Rewrite(g, func(path []coord, ring int) []coord { return UnlessCollapsed(distinct(path), ring) }).SetLayout(layoutXYZ(g))
}
