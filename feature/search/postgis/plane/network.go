package plane

import (
	"slices"

	"datapunk/feature/search/postgis/geo"
	"datapunk/internal/sliceutil"
)

// network connects lines at their ends. Line i has the ends 2i and 2i+1.
type network struct {
	paths [][]coord
	ends  map[xy][]int
	used  []bool
}

func newNetwork(g *geometry) *network {
	n := &network{ends: map[xy][]int{}}
	for path := range g.Paths() {
		if path = distinct(path); len(path) > 1 {
			n.paths, n.used = append(n.paths, path), append(n.used, false)
		}
	}
	for end := range 2 * len(n.paths) {
		at := key(n.at(end))
		n.ends[at] = append(n.ends[at], end)
	}
	return n
}

func (n *network) at(end int) coord {
	if end%2 == 0 {
		return n.paths[end/2][0]
	}
	return last(n.paths[end/2])
}

// partner returns the only other end at the same place, or -1.
func (n *network) partner(end int, directed bool) int {
	if ends := n.ends[key(n.at(end))]; len(ends) == 2 && (!directed || ends[0]%2 != ends[1]%2) {
		return ends[0] + ends[1] - end
	}
	return -1
}

// follow joins the lines from an end onwards, in the direction of most of them.
func (n *network) follow(end int, directed bool) []coord {
	path, balance := []coord{n.at(end)}, 0
	for ; end >= 0 && !n.used[end/2]; end = n.partner(end^1, directed) {
		next := n.paths[end/2]
		if end%2 == 1 {
			next = sliceutil.Reversed(next)
		}
		n.used[end/2], path, balance = true, append(path, next[1:]...), balance+1-2*(end%2)
	}
	if balance < 0 {
		slices.Reverse(path)
	}
	return path
}

func (n *network) merge(directed bool) (lines []*geometry) {
	ends := indexes(2 * len(n.paths))
	slices.SortStableFunc(ends, func(a, b int) int { return compareXY(n.at(a), n.at(b)) })
	for _, cycles := range []bool{false, true} {
		for _, end := range ends {
			if !n.used[end/2] && (cycles || n.partner(end, directed) < 0) {
				lines = append(lines, line(n.follow(end, directed)))
			}
		}
	}
	return lines
}

// LineMerge joins lines wherever exactly two end.
func LineMerge(g *geometry, directed bool) *geometry {
	return assemble(layoutXYZ(g), newNetwork(collection(Extract(g, geo.LineString))).merge(directed), geo.Collection)
}

// Node divides lines where they meet, and removes duplicates.
func (j *Job) Node(g *geometry) *geometry {
	n := newNetwork(collection(j.arrange(lineworkOf(g)).lines(everyEdge)))
	for path := range g.Paths() {
		delete(n.ends, key(path[0]))
		delete(n.ends, key(last(path)))
	}
	return g.New(geo.MultiLineString, n.merge(false)...).SetLayout(layoutXYZ(g))
}

// SharedPaths returns the lines that a and b have in common: those in the same direction, and those in the opposite one.
func (j *Job) SharedPaths(a, b *geometry) *geometry {
	w := lineworkOf(a)
	for path := range b.Paths() {
		w.addPath(path, 1, label{weight: 1, line: true})
	}
	g := j.arrange(w)
	return layoutXYZ(a).New(geo.Collection, sliceutil.Map([]bool{true, false}, func(same bool) *geometry {
		return a.New(geo.MultiLineString, g.lines(func(h int32) bool {
			of := g.edges[h/2].of
			return of[0].line && of[1].line && (of[1].weight >= 0) == same
		})...)
	})...)
}

// BoundaryOf returns the rings of surfaces, and the ends of curves by the mod-2 rule. g may have arcs.
func BoundaryOf(g *geometry) *geometry {
	var parts []*geometry
	switch {
	case g.Type == geo.Collection || g.Dimension() == 2 && g.Type.IsMulti():
		for _, p := range g.Parts {
			if b := BoundaryOf(p); b.Type.IsMulti() {
				parts = append(parts, b.Parts...)
			} else if !b.Empty() {
				parts = append(parts, b)
			}
		}
		return assemble(g.Layout, parts, geo.Collection)
	case g.Type == geo.CurvePolygon:
		return g.New(geo.MultiCurve, g.Parts...)
	case g.Dimension() == 2:
		return assemble(g.Layout, sliceutil.Map(g.Rings, g.NewLine), geo.MultiLineString)
	case g.Dimension() == 0:
		return g.New(g.Type)
	}
	n := newNetwork(g)
	ends, unpaired := sliceutil.Map(indexes(2*len(n.paths)), n.at), map[coord]bool{}
	place := func(c coord) coord { c.M = 0; return c }
	for _, c := range ends {
		unpaired[place(c)] = !unpaired[place(c)]
	}
	for _, c := range ends {
		if unpaired[place(c)] {
			parts, unpaired[place(c)] = append(parts, g.NewPoint(c)), false
		}
	}
	return g.New(geo.MultiPoint, parts...)
}
