package plane

import (
	"math"
	"slices"

	"datapunk/feature/search/postgis/geo"
)

// RingArea returns the area of a ring by the shoelace formula, positive if it is clockwise.
func RingArea(ring []coord) (sum float64) {
	for i := 1; i < len(ring)-1; i++ {
		sum += (ring[i].X - ring[0].X) * (ring[i-1].Y - ring[i+1].Y)
	}
	return sum / 2
}

// clockwise is exact for a simple ring, however thin: it looks at the turn at the highest vertex.
func clockwise(ring []coord) bool {
	n, top := len(ring), 0
	if n < 4 {
		return false
	}
	for i, c := range ring {
		if c.Y > ring[top].Y || c.Y == ring[top].Y && i > 0 && ring[i-1].Y < c.Y {
			top = i
		}
	}
	neighbor := func(step int) coord {
		i := (top + step) % n
		for i != top && ring[i].Same2D(ring[top]) {
			i = (i + step) % n
		}
		return ring[i]
	}
	if turn := orient(neighbor(n-1), ring[top], neighbor(1)); turn != 0 {
		return turn < 0
	}
	return RingArea(ring) > 0
}

// ringWeight returns 1 if the interior of a polygon is right of its ring number i, or else -1.
func ringWeight(ring []coord, i int) int {
	if clockwise(ring) == (i == 0) {
		return 1
	}
	return -1
}

func last[T any](list []T) T        { return list[len(list)-1] }
func closed(path []coord) bool      { return len(path) > 1 && path[0].Same2D(last(path)) }
func distinct(path []coord) []coord { return slices.CompactFunc(slices.Clone(path), coord.Same2D) }

// Scroll returns a ring that starts at vertex i.
func Scroll(ring []coord, i int) []coord { return slices.Concat(ring[i:len(ring)-1], ring[:i+1]) }

// Vertices returns a copy of all positions.
func Vertices(g *geometry) []coord { return slices.Concat(slices.Collect(g.Paths())...) }

// Extract returns the parts of a basic type that are not empty.
func Extract(g *geometry, t geo.Type) (parts []*geometry) {
	for p := range g.Leaves() {
		if p.Type == t && !p.Empty() {
			parts = append(parts, p)
		}
	}
	return parts
}

// assemble returns the simplest geometry with the given parts.
func assemble(l geo.Layout, parts []*geometry, ifEmpty geo.Type) *geometry {
	switch len(parts) {
	case 0:
		return l.New(ifEmpty)
	case 1:
		return parts[0].SetLayout(l)
	}
	return l.Collect(parts).SetLayout(l)
}

func layoutXY(g *geometry) geo.Layout  { return geo.Layout{SRID: g.SRID} }
func layoutXYZ(g *geometry) geo.Layout { return geo.Layout{SRID: g.SRID, Z: g.Z} }

// Polygonal reports whether t is Polygon or MultiPolygon.
func Polygonal(t geo.Type) bool { return t == geo.Polygon || t == geo.MultiPolygon }

// Lineal reports whether t is LineString or MultiLineString.
func Lineal(t geo.Type) bool { return t == geo.LineString || t == geo.MultiLineString }

func requireFinite(g *geometry) {
	for c := range g.Coords() {
		requireInRange(*c)
	}
}

func requireInRange(c coord) {
	if !(math.Abs(c.X) < maxMagnitude && math.Abs(c.Y) < maxMagnitude) {
		failf("Geometry contains invalid coordinates")
	}
}

// Move replaces each position of g, and returns g.
func Move(g *geometry, to func(coord) coord) *geometry {
	for c := range g.Coords() {
		*c = to(*c)
	}
	return g
}
