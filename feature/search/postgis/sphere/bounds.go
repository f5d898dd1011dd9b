package sphere

import (
	"math"

	"github.com/golang/geo/r3"
	"github.com/golang/geo/s2"

	"datapunk/feature/search/postgis/geo"
)

// Normalize brings all positions into the ranges of longitude and latitude, and reports whether that changed any.
func Normalize(g *geo.Geometry) (changed bool) {
	for c := range g.Coords() {
		if math.Abs(c.X) > 180 || math.Abs(c.Y) > 90 {
			changed = true
			if math.Abs(c.X)-180 < 1e-10 { // a rounding error does not cross the antimeridian or a pole
				c.X = min(max(c.X, -180), 180)
			}
			if math.Abs(c.Y)-90 < 1e-10 {
				c.Y = min(max(c.Y, -90), 90)
			}
			if c.X, c.Y = math.Remainder(c.X, 360), math.Remainder(c.Y, 360); math.Abs(c.Y) > 90 {
				c.Y = math.Copysign(180, c.Y) - c.Y
			}
		}
	}
	return changed
}

// Finite reports whether all positions are on the globe.
func Finite(g *geo.Geometry) bool {
	for c := range g.Coords() {
		if sum := c.X + c.Y; math.IsNaN(sum) || math.IsInf(sum, 0) {
			return false
		}
	}
	return true
}

// Bounds returns the longitudes and latitudes within an angle of a geography. Across the antimeridian it has all longitudes.
func Bounds(s geo.Stored, angle float64) geo.Box {
	b := s.Box()
	if s.Empty() {
		return b
	}
	if s.Type() != geo.Point {
		r := rect(s.Decode())
		b.Min.Y, b.Max.Y = r.Lat.Lo/degree, r.Lat.Hi/degree
		if r.Lng.IsInverted() || r.Lng.IsFull() {
			b.Min.X, b.Max.X = -180, 180
		}
	}
	angle += tolerance
	wider := 360.0
	if highest := max(-b.Min.Y, b.Max.Y) * degree; highest+angle < math.Pi/2 {
		wider = math.Asin(min(math.Sin(angle)/math.Cos(highest), 1)) / degree
	}
	if b = b.Expand(geo.Coord{X: wider, Y: angle / degree}); b.Min.X <= -180 || b.Max.X >= 180 {
		b.Min.X, b.Max.X = -180, 180
	}
	return b
}

// GeocentricBox returns the bounding box in X, Y and Z of a geography on the unit sphere.
func GeocentricBox(g *geo.Geometry) geo.Box {
	axes := [...]r3.Vector{{X: 1}, {X: -1}, {Y: 1}, {Y: -1}, {Z: 1}, {Z: -1}}
	box := geo.NoBox()
	add := func(v r3.Vector) { box.Add(geo.Coord{X: v.X, Y: v.Y, Z: v.Z}) }
	for path := range g.Paths() {
		list := points(path)
		add(list[0].Vector)
		for i, b := range list[1:] {
			add(b.Vector)
			normal := list[i].PointCross(b).Normalize()
			leaving, arriving := normal.Cross(list[i].Vector), normal.Cross(b.Vector)
			for _, axis := range axes {
				if leaving.Dot(axis) > tolerance && arriving.Dot(axis) < -tolerance { // the edge has a maximum between its ends
					add(normal.Cross(axis).Cross(normal).Normalize())
				}
			}
		}
	}
	for p := range g.Leaves() {
		if len(p.Rings) == 0 {
			continue
		}
		shell := loop(p.Rings[0])
		for _, axis := range axes {
			if shell.ContainsPoint(s2.Point{Vector: axis}) {
				add(axis)
			}
		}
	}
	return box.Expand(geo.Coord{X: tolerance, Y: tolerance, Z: tolerance})
}

func rect(g *geo.Geometry) s2.Rect {
	all := s2.EmptyRect()
	for path := range g.Paths() {
		bounder := s2.NewRectBounder()
		for _, c := range path {
			bounder.AddPoint(point(c))
		}
		all = all.Union(bounder.RectBound())
	}
	for p := range g.Leaves() {
		if all.Lng.Length() >= math.Pi && len(p.Rings) > 0 { // it may enclose a pole
			all = all.Union(loop(p.Rings[0]).RectBound())
		}
	}
	return all
}

// Centre returns the middle of the bounding rectangle, and its width and height.
func Centre(g *geo.Geometry) (centre, size geo.Coord) {
	r := rect(g)
	return geo.Coord{X: r.Lng.Center() / degree, Y: r.Lat.Center() / degree}, geo.Coord{X: r.Lng.Length() / degree, Y: r.Lat.Length() / degree}
}
