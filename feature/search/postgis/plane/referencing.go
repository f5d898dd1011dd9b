package plane

import (
	"math"
	"slices"
	"sort"

	"datapunk/feature/search/postgis/geo"
	"datapunk/internal/sliceutil"
)

// Axis names an ordinate.
type Axis int

// The axes.
const (
	X Axis = iota
	Y
	Z
	M
)

// Of returns the ordinate of a position.
func (a Axis) Of(c *coord) *float64 { return [...]*float64{&c.X, &c.Y, &c.Z, &c.M}[a] }

// Ruler addresses a path that is not empty by the distance from its start.
type Ruler struct {
	path   []coord
	marks  []float64
	Length float64
}

// NewRuler measures a path.
func NewRuler(path []coord, dist Metric) Ruler {
	marks := make([]float64, len(path))
	for i, c := range path[1:] {
		marks[i+1] = marks[i] + dist(path[i], c)
	}
	return Ruler{path, marks, last(marks)}
}

// At returns the position at a distance.
func (r Ruler) At(d float64) coord {
	i := sort.SearchFloat64s(r.marks, d)
	switch {
	case i == 0:
		return r.path[0]
	case i == len(r.path) || d >= r.Length:
		return last(r.path)
	}
	return along(r.path[i-1], r.path[i], (d-r.marks[i-1])/(r.marks[i]-r.marks[i-1]))
}

// Locate returns the position nearest to p, and its fraction of the length.
func (r Ruler) Locate(p coord) (coord, float64) {
	i, q := nearestOn(r.path, p)
	return q, clamp((r.marks[i] + Dist(r.path[i], q)) / r.Length)
}

// nearestOn returns the first segment that is nearest to p, and the position on it.
func nearestOn(path []coord, p coord) (segment int, at coord) {
	least := math.Inf(1)
	for i, a := range path {
		if q := project(p, a, path[min(i+1, len(path)-1)]); Dist(p, q) < least && (i == 0 || i < len(path)-1) {
			segment, at, least = i, q, Dist(p, q)
		}
	}
	return segment, at
}

// Substring returns the part of a LineString or MultiLineString between two fractions of its length.
func Substring(g *geometry, from, to float64) *geometry {
	total, _ := Lengths(g, Dist)
	from, to = from*total, to*total
	var parts []*geometry
	start := 0.0
	for path := range g.Paths() {
		r := NewRuler(path, Dist)
		if end := start + r.Length; from <= end && to >= start {
			piece := []coord{r.At(from - start)}
			for i, mark := range r.marks {
				if from < start+mark && start+mark <= to {
					piece = append(piece, path[i])
				}
			}
			if to < end {
				piece = append(piece, r.At(to-start))
			}
			parts = append(parts, pointOrLine(slices.Compact(piece)))
		}
		start += r.Length
	}
	if g.Type == geo.LineString {
		return assemble(g.Layout, parts, g.Type)
	}
	return g.Collect(parts)
}

// AddMeasure sets M in proportion to the distance along the lines of g.
func AddMeasure(g *geometry, from, to float64) *geometry {
	total, _ := Lengths(g, Dist)
	start := 0.0
	for path := range g.Paths() {
		r := NewRuler(path, Dist)
		for i, mark := range r.marks {
			if path[i].M = from + (to-from)*(start+mark)/total; total == 0 {
				path[i].M = from + (to-from)*float64(i)/float64(max(1, len(path)-1))
			}
		}
		start += r.Length
	}
	g.M = true
	return g
}

// reach returns the position of the segment pq with the ordinate v.
func (a Axis) reach(p, q coord, v float64) coord {
	c := along(p, q, clamp((v-*a.Of(&p))/(*a.Of(&q)-*a.Of(&p))))
	*a.Of(&c) = v
	return c
}

// between returns the pieces of a path whose ordinate is in a range.
func between(path []coord, axis Axis, low, high float64) (pieces [][]coord) {
	for i, b := range path {
		a := path[max(i-1, 0)]
		u, v := *axis.Of(&a), *axis.Of(&b)
		if !(min(u, v) <= high && max(u, v) >= low) {
			continue
		}
		if len(pieces) == 0 || u < low || u > high {
			pieces = append(pieces, []coord{axis.reach(a, b, min(max(u, low), high))})
		}
		if v < low || v > high {
			b = axis.reach(a, b, min(max(v, low), high))
		}
		if piece := last(pieces); last(piece) != b {
			pieces[len(pieces)-1] = append(piece, b)
		}
	}
	return pieces
}

// Between returns the parts of g whose ordinate is in a range. Rings are cut as by Sutherland and Hodgman.
func Between(g *geometry, axis Axis, low, high float64) *geometry {
	var parts []*geometry
	for p := range g.Leaves() {
		parts = append(parts, sliceutil.Map(between(p.Points, axis, low, high), pointOrLine)...)
		face := Rewrite(polygon(p.Rings...), func(ring []coord, i int) []coord {
			if ring = slices.Concat(between(ring, axis, low, high)...); len(ring) > 0 {
				ring = slices.Compact(append(ring, ring[0]))
			}
			return UnlessCollapsed(ring, i)
		})
		if !face.Empty() {
			parts = append(parts, face)
		}
	}
	if len(parts) > 0 {
		return g.Collect(parts)
	}
	if g.Type.HasParts() {
		return g.New(g.Type)
	}
	return g.New(g.Type.Multi())
}

// LocateAlong returns the points with a measure, moved to the left by offset.
func LocateAlong(g *geometry, m, offset float64) *geometry {
	var points []coord
	for path := range g.Paths() {
		var found []coord
		for i := min(1, len(path)-1); i < len(path); i++ {
			a, b := path[max(i-1, 0)], path[i]
			if !(min(a.M, b.M) <= m && m <= max(a.M, b.M)) {
				continue
			}
			p := M.reach(a, b, m)
			if a.M == b.M {
				p = along(a, b, .5)
			}
			if !a.Same2D(b) {
				p = sideways(p, a, b, offset)
			}
			found = append(found, p)
		}
		points = append(points, slices.Compact(found)...)
	}
	return g.New(geo.MultiPoint, sliceutil.Map(points, g.NewPoint)...)
}

// ClosestApproach returns when two trajectories, whose M is the time, are nearest. The distance is infinite if they share no time.
func ClosestApproach(a, b []coord) (time, distance float64) {
	timeOf := func(c coord) float64 { return c.M }
	p, q := Ruler{a, sliceutil.Map(a, timeOf), last(a).M}, Ruler{b, sliceutil.Map(b, timeOf), last(b).M}
	times := slices.DeleteFunc(slices.Concat(p.marks, q.marks), func(t float64) bool { return t < max(a[0].M, b[0].M) || t > min(p.Length, q.Length) })
	slices.Sort(times)
	distance = math.Inf(1)
	for i, end := range times {
		start := times[max(i-1, 0)]
		gap := minus(p.At(start), q.At(start))
		change := minus(minus(p.At(end), q.At(end)), gap)
		t := clamp(-dot(gap, change) / dot(change, change))
		if d := Dist3D(shifted(gap, change, t), coord{}); d < distance {
			time, distance = start+(end-start)*t, d
		}
	}
	return time, distance
}
