package plane

import (
	"math"
	"slices"

	"datapunk/feature/search/postgis/geo"
	"datapunk/internal/sliceutil"
)

// loop is a simple ring of half-edges.
type loop struct {
	ring []coord
	walk int32 // loops of the same walk bound the same face
}

// loops walks around the faces on the right of the selected half-edges, and cuts a walk where it returns to a node.
func (g *graph) loops(selected func(h int32) bool) (loops []loop) {
	done, position := make([]bool, len(g.halves)), make([]int, len(g.nodes))
	var stack []int32
	for start := range int32(len(g.halves)) {
		if done[start] || !selected(start) {
			continue
		}
		for h := start; !done[h]; {
			g.step(1)
			stack = append(stack, h)
			done[h], position[g.halves[h].from] = true, len(stack)
			if at := position[g.halves[h^1].from] - 1; at >= 0 {
				if len(stack)-at > 2 {
					loops = append(loops, loop{g.ring(stack[at:]), start})
				}
				for _, k := range stack[at:] {
					position[g.halves[k].from] = 0
				}
				stack = stack[:at]
			}
			for h = g.halves[h^1].ccw; !selected(h); h = g.halves[h].ccw {
				g.step(1)
			}
		}
	}
	return loops
}

// ring starts at the junction before the earliest input edge.
func (g *graph) ring(cycle []int32) []coord {
	n := len(cycle)
	first := slices.Index(cycle, slices.Min(cycle)) + n
	for first > 0 && !g.from(cycle[first%n]).junction {
		first--
	}
	ring := make([]coord, n+1)
	for i := range ring {
		ring[i] = g.from(cycle[(first+i)%n]).coord
	}
	return ring
}

// faces returns the bounded faces on the right of the selected half-edges, with clockwise shells.
func (g *graph) faces(selected func(h int32) bool) (polygons []*geometry) {
	var holes []loop
	byWalk := map[int32]*geometry{}
	for _, l := range g.loops(selected) {
		if clockwise(l.ring) {
			polygons = append(polygons, polygon(l.ring))
			byWalk[l.walk] = last(polygons)
		} else {
			holes = append(holes, l)
		}
	}
	if len(holes) == 0 {
		return polygons
	}
	t, areas, shells := newTree(polygons, bounds), sliceutil.Map(polygons, Area), make([]*Shape, len(polygons))
	for _, hole := range holes {
		owner, least := byWalk[hole.walk], math.Inf(1)
		if owner == nil {
			g.each(t, spot(hole.ring[0]), func(i int) {
				if shells[i] == nil {
					shells[i] = Prepare(polygon(polygons[i].Rings[0]))
				}
				if areas[i] < least && shells[i].Locate(hole.ring[0]) == Interior {
					owner, least = polygons[i], areas[i]
				}
			})
		}
		if owner != nil {
			owner.Rings = append(owner.Rings, hole.ring)
		}
	}
	return polygons
}

func polygon(rings ...[]coord) *geometry     { return geo.Layout{Z: true}.NewPolygon(rings...) }
func line(path []coord) *geometry            { return geo.Layout{Z: true}.NewLine(path) }
func point(c coord) *geometry                { return geo.Layout{Z: true}.NewPoint(c) }
func collection(parts []*geometry) *geometry { return geo.Layout{Z: true}.Collect(parts) }

func everyEdge(int32) bool  { return true }
func positive(d depth) bool { return d[0] > 0 }

// region returns the union of the faces that are inside.
func (g *graph) region(inside func(depth) bool) []*geometry {
	return g.faces(func(h int32) bool { return inside(g.halves[h].right) && !inside(g.halves[h^1].right) })
}

// lines returns the selected edges, joined from junction to junction, in the direction of the input.
func (g *graph) lines(selected func(h int32) bool) (lines []*geometry) {
	done := make([]bool, len(g.edges))
	for i := range int32(len(g.edges)) {
		if done[i] || !selected(2*i) {
			continue
		}
		path := []coord{g.from(2 * i).coord}
		for h := 2 * i; !done[h/2] && selected(h); h = g.halves[h^1].ccw {
			done[h/2], path = true, append(path, g.from(h^1).coord)
			if g.from(h ^ 1).junction {
				break
			}
		}
		lines = append(lines, line(path))
	}
	return lines
}
