package plane

import (
	"slices"

	"datapunk/feature/search/postgis/geo"
	"datapunk/internal/sliceutil"
)

// Repair is the options of MakeValid.
type Repair struct {
	Structure     bool // unite the shells and subtract the holes, instead of the even-odd rule
	DropCollapsed bool
}

// MakeValid returns g if it is valid, or else a valid geometry with its linework. It changes g.
func (j *Job) MakeValid(g *geometry, how Repair) *geometry {
	if g.Type == geo.Collection {
		return layoutXYZ(g).New(g.Type, sliceutil.Map(g.Parts, func(p *geometry) *geometry { return j.MakeValid(p, how) })...)
	}
	for p := range g.Leaves() {
		p.Points = slices.DeleteFunc(p.Points, func(c coord) bool { return !finite(c) })
	}
	Rewrite(g, func(path []coord, ring int) []coord {
		if path = slices.DeleteFunc(path, func(c coord) bool { return !finite(c) }); ring >= 0 && len(path) > 0 && !closed(path) {
			return append(path, path[0])
		}
		return path
	})
	if j.Validate(g, false) == nil {
		return g.SetLayout(layoutXYZ(g))
	}
	var parts []*geometry
	switch {
	case Lineal(g.Type):
		for path := range g.Paths() {
			parts = append(parts, pointOrLine(distinct(path)))
		}
	case how.Structure:
		parts = j.repairStructure(g)
	default:
		parts = j.repairLinework(g)
	}
	var groups []*geometry
	for _, t := range []geo.Type{geo.Polygon, geo.LineString, geo.Point} {
		if list := Extract(collection(parts), t); len(list) > 0 && !(how.DropCollapsed && list[0].Dimension() < g.Dimension()) {
			groups = append(groups, assemble(g.Layout, list, t))
		}
	}
	out := assemble(layoutXYZ(g), groups, g.Type)
	if g.Type.HasParts() && !out.Type.HasParts() {
		return out.New(out.Type.Multi(), out)
	}
	return out
}

func pointOrLine(path []coord) *geometry {
	if len(path) == 1 {
		return point(path[0])
	}
	return line(path)
}

func odd(d depth) bool     { return d[0]%2 != 0 }
func nonzero(d depth) bool { return d[0] != 0 }

// repairLinework applies the even-odd rule to the distinct edges. If some coincide, it peels off outlines until none is left, and
// keeps the remaining edges as lines.
func (j *Job) repairLinework(p *geometry) (parts []*geometry) {
	g := j.arrange(lineworkOf(p))
	for _, n := range g.nodes {
		if n.first < 0 {
			parts = append(parts, point(n.coord))
		}
	}
	if !slices.ContainsFunc(g.edges, func(e edge) bool { return e.shared }) {
		return append(parts, g.region(odd)...)
	}
	outlines, rest := new(linework), g.lines(everyEdge)
	for {
		area := collection(j.alternateFaces(j.arrange(lineworkOf(collection(rest))).faces(everyEdge)))
		if area.Empty() {
			return slices.Concat(j.arrange(outlines).region(odd), rest, parts)
		}
		outlines.add(area, 0)
		g = j.arrange(lineworkOf(collection(rest)).add(area, 1))
		rest = g.lines(func(h int32) bool { return !g.edges[h/2].of[1].ring })
	}
}

func (j *Job) repairStructure(g *geometry) (parts []*geometry) {
	fill := func(ring []coord) *geometry { return collection(j.arrange(lineworkOf(polygon(ring))).region(nonzero)) }
	for _, p := range Extract(g, geo.Polygon) {
		shell := Prepare(fill(p.Rings[0]))
		if shell.Empty() {
			parts = append(parts, pointOrLine(distinct(p.Rings[0])))
			continue
		}
		w := lineworkOf(shell.Geometry)
		for _, hole := range sliceutil.Map(p.Rings[1:], fill) {
			if j.Intersects(shell, Prepare(hole)) {
				w.add(hole, 1)
			} else {
				parts = append(parts, hole)
			}
		}
		parts = append(parts, j.arrange(w).region(func(d depth) bool { return d[0] != 0 && d[1] == 0 })...)
	}
	if g.Type == geo.Polygon && len(g.Rings) == 1 {
		return parts
	}
	return []*geometry{j.UnaryUnion(collection(parts), 0)}
}
