package plane

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/peterstace/simplefeatures/geom"

	"datapunk/feature/search/postgis/geo"
)

// hull returns the corners of the convex hull, clockwise from the lowest, by Andrew's monotone chain. It reorders points.
func hull(points []coord) (out []coord) {
	slices.SortFunc(points, func(a, b coord) int { return cmp.Or(cmp.Compare(a.Y, b.Y), cmp.Compare(a.X, b.X)) })
	if points = slices.CompactFunc(points, coord.Same2D); len(points) < 3 {
		return points
	}
	for range 2 {
		base := len(out)
		for _, p := range points {
			for len(out) >= base+2 && orient(out[len(out)-2], last(out), p) >= 0 {
				out = out[:len(out)-1]
			}
			out = append(out, p)
		}
		out = out[:len(out)-1]
		slices.Reverse(points)
	}
	return out
}

// ConvexHull returns a Point, LineString or Polygon for a geometry that is not empty.
func ConvexHull(g *geometry) *geometry {
	requireFinite(g)
	switch corners, l := hull(Vertices(g)), layoutXYZ(g); len(corners) {
	case 1:
		return l.NewPoint(corners[0])
	case 2:
		if g.NumPoints() == 2 {
			corners = Vertices(g)
		}
		return l.NewLine(corners)
	default:
		return l.NewPolygon(append(corners, corners[0]))
	}
}

// OrientedEnvelope returns the narrowest rectangle around a geometry that is not empty.
func OrientedEnvelope(g *geometry) *geometry {
	if g = ConvexHull(g); g.Type != geo.Polygon {
		return g
	}
	defer func() { // simplefeatures panics if rounding makes its own hull invalid
		if r := recover(); r != nil {
			failf("cannot compute an oriented envelope: %v", r)
		}
	}()
	return geo.FromSimple(geom.RotatedMinimumWidthBoundingRectangle(g.Simple()), g.SRID)
}

func circumcenter(a, b, c coord) coord {
	u, v, d := minus(b, a), minus(c, a), 2*wideCross(a, b, a, c).hi
	uu, vv := u.X*u.X+u.Y*u.Y, v.X*v.X+v.Y*v.Y
	return coord{X: a.X + (v.Y*uu-u.Y*vv)/d, Y: a.Y + (u.X*vv-v.X*uu)/d}
}

// BoundingCircle returns the smallest circle around g, by Welzl's randomized incremental algorithm.
func (j *Job) BoundingCircle(g *geometry) (center coord, radius float64) {
	requireFinite(g)
	points := hull(Vertices(g))
	rand.New(rand.NewPCG(1, 1)).Shuffle(len(points), func(i, k int) { points[i], points[k] = points[k], points[i] })
	slack := bounds(g).magnitude() * 1e-15
	var enclose func(points []coord, rim ...coord)
	enclose = func(points []coord, rim ...coord) {
		if len(rim) == 3 {
			center, points = circumcenter(rim[0], rim[1], rim[2]), nil
		} else if len(rim) > 0 {
			center = along(rim[0], last(rim), .5)
		}
		radius = math.Inf(-1)
		for _, p := range rim {
			radius = max(radius, Dist(center, p))
		}
		j.step(len(points))
		for i, p := range points {
			if Dist(center, p) > radius+slack {
				enclose(points[:i], append(rim, p)...)
			}
		}
	}
	enclose(points)
	return center, j.farthest([]coord{center}, points, Dist).Length
}
