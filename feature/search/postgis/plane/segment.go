package plane

import (
	"cmp"
	"math"

	"datapunk/feature/search/postgis/geo"
)

// xy is a position as the key of a map.
type xy struct{ x, y float64 }

func key(c coord) xy { return xy{c.X, c.Y} }

func compareXY(a, b coord) int {
	if a.X != b.X {
		return cmp.Compare(a.X, b.X)
	}
	return cmp.Compare(a.Y, b.Y)
}

func finite(c coord) bool {
	return math.Abs(c.X) <= math.MaxFloat64 && math.Abs(c.Y) <= math.MaxFloat64
}

// Dist returns the distance between two positions in X and Y.
func Dist(a, b coord) float64 { return math.Sqrt((a.X-b.X)*(a.X-b.X) + (a.Y-b.Y)*(a.Y-b.Y)) }

// cross returns twice the area of a triangle, positive if it is counterclockwise.
func cross(a, b, c coord) float64 { return (b.X-a.X)*(c.Y-a.Y) - (b.Y-a.Y)*(c.X-a.X) }

// fraction returns where the segment ab is nearest to p, from 0 to 1.
func fraction(p, a, b coord) float64 {
	dx, dy := b.X-a.X, b.Y-a.Y
	return clamp(((p.X-a.X)*dx + (p.Y-a.Y)*dy) / (dx*dx + dy*dy))
}

func clamp(t float64) float64 {
	if t > 0 {
		return min(t, 1)
	}
	return 0
}

// along interpolates, and is exact at both ends.
func along(a, b coord, t float64) coord {
	switch t {
	case 0:
		return a
	case 1:
		return b
	}
	return geo.Lerp(a, b, t)
}

func project(p, a, b coord) coord       { return along(a, b, fraction(p, a, b)) }
func segmentDist(p, a, b coord) float64 { return Dist(p, project(p, a, b)) }
func onSegment(p, a, b coord) bool      { return span(a, b).has(p) && orient(a, b, p) == 0 }

// crosses reports whether two segments meet in one point that is an end of neither.
func crosses(a, b, c, d coord) bool {
	return orient(a, b, c)*orient(a, b, d) < 0 && orient(c, d, a)*orient(c, d, b) < 0
}

func meets(a, b, c, d coord) bool {
	return span(a, b).meets(span(c, d)) && orient(a, b, c)*orient(a, b, d) <= 0 && orient(c, d, a)*orient(c, d, b) <= 0
}

// crossing returns the common point of two segments that cross.
func crossing(a, b, c, d coord) coord {
	return span(a, b).clamp(span(c, d).clamp(lineCrossing(a, b, c, d)))
}

// winding returns what the segment ab adds to the clockwise winding number of p, by a ray to the left, and whether p is on it.
func winding(p, a, b coord) (turns int, on bool) {
	if (a.Y > p.Y) == (b.Y > p.Y) {
		return 0, (a.Y == p.Y || b.Y == p.Y) && onSegment(p, a, b)
	}
	side, up := orient(a, b, p), sign(b.Y-a.Y)
	if side == -up {
		return up, false
	}
	return 0, side == 0
}
