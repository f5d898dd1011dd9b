package plane

import (
	"cmp"
	"math"
	"slices"

	"datapunk/feature/search/postgis/geo"
	"datapunk/internal/sliceutil"
)

// Rewrite replaces each LineString (ring -1) and ring of g that is not empty, and returns g. An empty result removes the path, and
// empty parts are removed too.
func Rewrite(g *geometry, edit func(path []coord, ring int) []coord) *geometry {
	if g.Type == geo.LineString && len(g.Points) > 0 {
		g.Points = edit(g.Points, -1)
	}
	var rings [][]coord
	for i, ring := range g.Rings {
		if len(ring) > 0 {
			ring = edit(ring, i)
		}
		if len(ring) > 0 {
			rings = append(rings, ring)
		} else if i == 0 {
			break
		}
	}
	g.Rings, g.Parts = rings, slices.DeleteFunc(g.Parts, func(p *geometry) bool { return Rewrite(p, edit).Empty() })
	return g
}

// minPoints returns the least size of a path in Rewrite.
func minPoints(ring int) int {
	if ring < 0 {
		return 2
	}
	return 4
}

// UnlessCollapsed returns a path for Rewrite, or nil if it is too short.
func UnlessCollapsed(path []coord, ring int) []coord {
	if len(path) < minPoints(ring) {
		return nil
	}
	return path
}

// Reverse reverses each curve of g.
func Reverse(g *geometry) *geometry {
	for path := range g.Paths() {
		slices.Reverse(path)
	}
	for p := range g.All() {
		if p.Type == geo.CompoundCurve {
			slices.Reverse(p.Parts)
		}
	}
	return g
}

// Orient makes shells clockwise or counterclockwise, and holes the opposite. It reports whether they already were.
func Orient(g *geometry, cw bool) (already bool) {
	already = true
	for p := range g.Leaves() {
		for i, ring := range p.Rings {
			if area := RingArea(ring); area != 0 && (area > 0) != (cw == (i == 0)) {
				slices.Reverse(ring)
				already = false
			}
		}
	}
	return already
}

func normalRing(ring []coord, cw bool) []coord {
	if len(ring) < 2 {
		return ring
	}
	ring = Scroll(ring, max(0, slices.IndexFunc(ring, slices.MinFunc(ring, compareXY).Same2D)))
	if clockwise(ring) != cw {
		slices.Reverse(ring)
	}
	return ring
}

func comparePaths(a, b []coord) int {
	return cmp.Or(len(a)-len(b), slices.CompareFunc(a, b, compareXY))
}

func compareGeometries(a, b *geometry) int {
	rank := [...]int{geo.MultiPoint: 1, geo.LineString: 2, geo.MultiLineString: 3, geo.Polygon: 4, geo.MultiPolygon: 5, geo.Collection: 6}
	return cmp.Or(rank[a.Type]-rank[b.Type], comparePaths(a.Points, b.Points), slices.CompareFunc(a.Rings, b.Rings, comparePaths),
		slices.CompareFunc(a.Parts, b.Parts, compareGeometries))
}

// Normalize puts the vertices, holes and parts of g in a canonical order.
func Normalize(g *geometry) *geometry {
	if closed(g.Points) && len(g.Points) > 3 {
		g.Points = normalRing(g.Points, true)
	} else if back := sliceutil.Reversed(g.Points); comparePaths(back, g.Points) < 0 {
		g.Points = back
	}
	for i, ring := range g.Rings {
		g.Rings[i] = normalRing(ring, i == 0)
	}
	if len(g.Rings) > 0 {
		slices.SortFunc(g.Rings[1:], func(a, b []coord) int { return comparePaths(b, a) })
	}
	g.Parts = sliceutil.Map(g.Parts, Normalize)
	slices.SortFunc(g.Parts, func(a, b *geometry) int { return compareGeometries(b, a) })
	return g
}

// SnapToGrid rounds the ordinates whose cell size is positive, and removes repeated points and collapsed paths.
func SnapToGrid(g *geometry, origin, size coord) *geometry {
	snap := func(v, origin, size float64) float64 {
		if size > 0 {
			return math.RoundToEven((v-origin)/size)*size + origin
		}
		return v
	}
	Move(g, func(c coord) coord {
		return coord{X: snap(c.X, origin.X, size.X), Y: snap(c.Y, origin.Y, size.Y), Z: snap(c.Z, origin.Z, size.Z), M: snap(c.M, origin.M, size.M)}
	})
	return Rewrite(g, func(path []coord, ring int) []coord { return UnlessCollapsed(slices.Compact(path), ring) })
}

// RemoveRepeated drops the vertices within tolerance of their predecessor, and such members of a MultiPoint.
func (j *Job) RemoveRepeated(g *geometry, tolerance float64) *geometry {
	for p := range g.All() {
		if p.Type != geo.MultiPoint {
			continue
		}
		points := sortedSet(Vertices(p))
		moved := j.representatives(points, math.Nextafter(tolerance, math.Inf(1)))
		p.Parts = sliceutil.Map(slices.DeleteFunc(points, func(c coord) bool { _, ok := moved[key(c)]; return ok }), p.NewPoint)
	}
	repeats := func(a, b coord) bool { return a == b || tolerance > 0 && Dist(a, b) <= tolerance }
	return Rewrite(g, func(path []coord, ring int) []coord {
		out := path[:1]
		for i := 1; i < len(path); i++ {
			if len(out)+len(path)-i <= minPoints(ring) || !repeats(last(out), path[i]) {
				out = append(out, path[i])
			} else if i == len(path)-1 {
				out[len(out)-1] = path[i]
			}
		}
		return out
	})
}

// Segmentize divides each segment into equal pieces that are no longer than limit.
func (j *Job) Segmentize(g *geometry, limit float64) *geometry {
	return Rewrite(g, func(path []coord, _ int) []coord {
		j.Reserve(pathLength(path, Dist) / limit)
		out := []coord{path[0]}
		for i, b := range path[1:] {
			for k, n := 1.0, math.Ceil(Dist(path[i], b)/limit); k < n; k++ {
				out = append(out, along(path[i], b, k/n))
			}
			if b != last(out) || len(path) == 2 {
				out = append(out, b)
			}
		}
		return out
	})
}

// Chaikin cuts each corner once. Lines keep their ends, and so do rings with keepEnds.
func (j *Job) Chaikin(g *geometry, keepEnds bool) *geometry {
	return Rewrite(g, func(path []coord, ring int) (out []coord) {
		if len(path) < 3 {
			return path
		}
		j.Reserve(2 * float64(len(path)))
		for i, b := range path[1:] {
			out = append(out, along(path[i], b, .25), along(path[i], b, .75))
		}
		if ring >= 0 && !keepEnds {
			return append(out, out[0])
		}
		out[0], out[len(out)-1] = path[0], last(path)
		return out
	})
}

// Snap moves the vertices of g to those of target within tolerance, and then bends segments to the remaining ones.
func (j *Job) Snap(g, target *geometry, tolerance float64) *geometry {
	targets := Vertices(target)
	t := newTree(targets, spot)
	snap := func(path []coord, _ int) []coord {
		var near []int
		j.each(t, bounds(line(path)).grow(tolerance), func(i int) { near = append(near, i) })
		slices.Sort(near)
		return j.snapPath(path, sliceutil.Map(near, func(i int) coord { return targets[i] }), tolerance)
	}
	for _, p := range Extract(g, geo.Point) {
		p.Points = snap(p.Points, -1)
	}
	return Rewrite(g, snap).SetLayout(layoutXYZ(g))
}

func (j *Job) snapPath(path, targets []coord, tolerance float64) []coord {
	isRing := closed(path)
	for _, p := range targets {
		j.step(len(path))
		nearest, least := -1, tolerance
		for i, c := range path {
			if d := Dist(c, p); d < least {
				nearest, least = i, d
			}
		}
		if nearest >= 0 {
			path[nearest] = p
		}
		if isRing {
			path[len(path)-1] = path[0]
		}
	}
	for _, p := range targets {
		j.step(len(path))
		i, q := nearestOn(path, p)
		if len(path) < 2 || !(Dist(p, q) < tolerance) || slices.ContainsFunc(path, p.Same2D) {
			continue
		}
		if !isRing && q == path[0] {
			i--
		} else if !isRing && q == last(path) {
			i++
		}
		path = slices.Insert(path, i+1, p)
	}
	return path
}
