package postgis

import (
	"math"

	"datapunk/feature/search/postgis/geo"
	"datapunk/feature/search/postgis/plane"
)

func (l *library) measures() {
	l.planarFn("ST_Area|ST_Area2D(geometry) float8 TEXT COST 50", func(c *planarCall) (any, error) { return plane.Area(c.linear(0)), nil })
	lengths := func(length, perimeter string, dist plane.Metric) {
		l.fn(length, func(c *call) (any, error) { x, _ := plane.Lengths(c.geom(0), dist); return x, nil })
		l.fn(perimeter, func(c *call) (any, error) { _, x := plane.Lengths(c.geom(0), dist); return x, nil })
	}
	lengths("ST_Length|ST_Length2D(geometry) float8 TEXT", "ST_Perimeter|ST_Perimeter2D(geometry) float8", plane.Dist)
	lengths("ST_3DLength(geometry) float8", "ST_3DPerimeter(geometry) float8", plane.Dist3D)
	l.planarFn("ST_Centroid(geometry) geometry TEXT COST 500", func(c *planarCall) (any, error) {
		if s := c.stored(0); s.Empty() {
			return s.Layout().New(geo.Point), nil
		}
		return c.flat().NewPoint(plane.Centroid(c.linear(0))), nil
	})
	l.planarFn("ST_PointOnSurface(geometry) geometry COST 500", func(c *planarCall) (any, error) {
		g := c.linear(0)
		if g.Empty() {
			return g.New(geo.Point), nil
		}
		return geo.Layout{SRID: g.SRID, Z: g.Z && g.Dimension() < 2}.NewPoint(plane.PointOnSurface(g)), nil
	})
	l.planarFn("ST_Azimuth"+twoGeometries+") float8", (*planarCall).azimuth)
	l.planarFn("ST_Angle(pt1 geometry, pt2 geometry, pt3 geometry, pt4 geometry = 'POINT EMPTY') float8", (*planarCall).angle)
	l.planarFn("ST_Angle(line1 geometry, line2 geometry) float8", func(c *planarCall) (any, error) {
		a, b := c.geom(0), c.geom(1)
		if len(a.Points) < 2 || len(b.Points) < 2 {
			return nil, nil
		}
		return angleBetween(a.Points[0], a.Points[len(a.Points)-1], b.Points[0], b.Points[len(b.Points)-1]), nil
	})
	l.fn("ST_PointInsideCircle(geometry, float8, float8, float8) bool", func(c *call) (any, error) {
		p, ok := c.stored(0).XY()
		if !ok {
			return nil, nil
		}
		return plane.Dist(p, geo.Coord{X: c.float(1), Y: c.float(2)}) < c.float(3), nil
	})
}

func (c *planarCall) azimuth() (any, error) {
	a, _ := c.stored(0).XY()
	b, _ := c.stored(1).XY()
	switch {
	case c.stored(0).Type() != geo.Point || c.stored(1).Type() != geo.Point:
		return nil, failf("Argument must be POINT geometries")
	case c.eitherEmpty():
		return nil, failf("Error extracting point")
	case a == b:
		return nil, nil
	}
	return plane.Azimuth(a, b), nil
}

func (c *planarCall) angle() (any, error) {
	var p [4]geo.Coord
	for k := range p {
		s := c.stored(k)
		switch p[k], _ = s.XY(); {
		case s.Empty() && k == 3:
			return angleBetween(p[1], p[0], p[1], p[2]), nil
		case s.Empty():
			return nil, failf("Empty geometry")
		case s.Type() != geo.Point:
			return nil, failf("Argument must be POINT geometries")
		case s.SRID() != c.stored(0).SRID():
			return nil, failf("Operation on mixed SRID geometries")
		}
	}
	return angleBetween(p[0], p[1], p[2], p[3]), nil
}

// angleBetween returns the clockwise angle from ab to cd, or nil if either has no direction.
func angleBetween(a, b, c, d geo.Coord) any {
	if a.Same2D(b) || c.Same2D(d) {
		return nil
	}
	angle := plane.Azimuth(c, d) - plane.Azimuth(a, b)
	if angle < 0 {
		angle += 2 * math.Pi
	}
	return angle
}
