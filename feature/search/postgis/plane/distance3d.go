package plane

import (
	"math"

	"datapunk/feature/search/postgis/geo"
)

func minus(a, b coord) coord { return coord{X: a.X - b.X, Y: a.Y - b.Y, Z: a.Z - b.Z} }
func dot(a, b coord) float64 { return a.X*b.X + a.Y*b.Y + a.Z*b.Z }

func shifted(p, by coord, times float64) coord {
	return coord{X: p.X + by.X*times, Y: p.Y + by.Y*times, Z: p.Z + by.Z*times}
}

// Dist3D returns the distance between two positions in X, Y and Z.
func Dist3D(a, b coord) float64 { return math.Sqrt(dot(minus(a, b), minus(a, b))) }

func segmentLink3D(a, b, c, d coord) Link {
	u, v, w, l := minus(b, a), minus(d, c), minus(a, c), noLink()
	uu, uv, vv, uw, vw := dot(u, u), dot(u, v), dot(v, v), dot(u, w), dot(v, w)
	det := uu*vv - uv*uv
	for _, t := range [5][2]float64{{0, vw / vv}, {1, (vw + uv) / vv}, {-uw / uu, 0}, {(uv - uw) / uu, 1}, {(uv*vw - vv*uw) / det, (uu*vw - uv*uw) / det}} {
		p, q := along(a, b, clamp(t[0])), along(c, d, clamp(t[1]))
		l.shorten(p, q, Dist3D(p, q))
	}
	return l
}

// Nearest3D returns the shortest link in space. Polygons are taken to be flat.
func (j *Job) Nearest3D(a, b *Shape) Link {
	best := j.nearestSegments(a, b, segmentLink3D)
	for range 2 {
		for _, face := range Extract(b.Geometry, geo.Polygon) {
			j.approachFace(a, face, &best)
		}
		a, b, best.From, best.To = b, a, best.To, best.From
	}
	return best
}

// Farthest3D returns the longest link in space.
func (j *Job) Farthest3D(a, b *Shape) Link {
	return j.farthest(Vertices(a.Geometry), Vertices(b.Geometry), Dist3D)
}

// faceNormal uses Newell's method.
func faceNormal(ring []coord) (n coord) {
	for i := range ring[1:] {
		p, q := minus(ring[i], ring[0]), minus(ring[i+1], ring[0])
		n = shifted(n, coord{X: p.Y*q.Z - p.Z*q.Y, Y: p.Z*q.X - p.X*q.Z, Z: p.X*q.Y - p.Y*q.X}, 1)
	}
	return n
}

// approachFace shortens best by the links from s to the interior of a polygon.
func (j *Job) approachFace(s *Shape, face *geometry, best *Link) {
	n := faceNormal(face.Rings[0])
	flatten := func(c coord) coord {
		switch max(math.Abs(n.X), math.Abs(n.Y), math.Abs(n.Z)) {
		case math.Abs(n.Z):
			return c
		case math.Abs(n.Y):
			return coord{X: c.X, Y: c.Z}
		}
		return coord{X: c.Y, Y: c.Z}
	}
	flat := Prepare(Move(face.Clone(), flatten))
	height := func(c coord) float64 { return dot(minus(c, face.Rings[0][0]), n) / dot(n, n) }
	drop := func(p coord, h float64) {
		if q := shifted(p, n, -h); flat.Locate(flatten(q)) != Exterior {
			best.shorten(p, q, Dist3D(p, q))
		}
	}
	j.each(s.tree, bounds(face).grow(best.Length), func(i int) {
		a, b := *s.segments[i].a, *s.segments[i].b
		ha, hb := height(a), height(b)
		drop(a, ha)
		drop(b, hb)
		if ha*hb < 0 {
			drop(along(a, b, ha/(ha-hb)), 0)
		}
	})
}
