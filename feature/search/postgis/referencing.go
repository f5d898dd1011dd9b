package postgis

import (
	"fmt"
	"math"

	"datapunk/feature/search/postgis/geo"
	"datapunk/feature/search/postgis/plane"
)

func (l *library) linearReferencing() {
	l.lineFn("ST_LineInterpolatePoint(geometry, float8) geometry COST 50", interpolator(plane.Dist))
	l.lineFn("ST_3DLineInterpolatePoint(geometry, float8) geometry COST 50", interpolator(plane.Dist3D))
	l.lineFn("ST_LineInterpolatePoints(geometry, float8, repeat bool = true) geometry COST 50", interpolator(plane.Dist))
	l.lineFn("ST_LineLocatePoint"+twoGeometries+") float8 COST 50", func(c *planarCall, g *geo.Geometry) (any, error) { return c.locatePoint(g, false) })
	l.lineFn("ST_InterpolatePoint(line geometry, point geometry) float8 COST 50", func(c *planarCall, g *geo.Geometry) (any, error) { return c.locatePoint(g, true) })
	l.planarFn("ST_LineSubstring(geometry, float8, float8) geometry COST 50", (*planarCall).lineSubstring)
	l.planarFn("ST_AddMeasure(geometry, float8, float8) geometry COST 50", func(c *planarCall) (any, error) {
		if !plane.Lineal(c.stored(0).Type()) {
			return nil, failf("Only LINESTRING and MULTILINESTRING are supported")
		}
		return plane.AddMeasure(c.geom(0), c.float(1), c.float(2)), nil
	})
	l.planarFn("ST_LocateAlong(geometry geometry, measure float8, leftrightoffset float8 = 0) geometry COST 50", func(c *planarCall) (any, error) {
		g := c.linear(0)
		if !g.M {
			return nil, failf("Input geometry does not have a measure dimension")
		}
		if g.Dimension() == 2 {
			return nil, failf("Only linear geometries are supported, %s provided.", g.Type)
		}
		return plane.LocateAlong(g, c.float(1), c.float(2)), nil
	})
	l.planarFn("ST_LocateBetween(geometry geometry, frommeasure float8, tomeasure float8, leftrightoffset float8 = 0) geometry COST 50",
		func(c *planarCall) (any, error) { return c.locateBetween(plane.M) })
	l.planarFn("ST_LocateBetweenElevations(geometry geometry, fromelevation float8, toelevation float8) geometry COST 50",
		func(c *planarCall) (any, error) { return c.locateBetween(plane.Z) })
}

func isFraction(x float64) bool { return x >= 0 && x <= 1 }

func interpolator(dist plane.Metric) func(*planarCall, *geo.Geometry) (any, error) {
	return func(c *planarCall, line *geo.Geometry) (any, error) {
		f := c.float(1)
		if !isFraction(f) {
			return nil, failf("line_interpolate_point: 2nd arg isn't within [0,1]")
		}
		if line.Empty() {
			return line.New(geo.Point), nil
		}
		ruler := plane.NewRuler(line.Points, dist)
		if !c.has(2) || !c.bool(2) || f == 0 || f > .5 {
			return line.NewPoint(ruler.At(f * ruler.Length)), nil
		}
		c.job.Reserve(1 / f)
		points := make([]*geo.Geometry, int(1/f))
		for i := range points {
			points[i] = line.NewPoint(ruler.At(float64(i+1) * f * ruler.Length))
		}
		return line.Collect(points), nil
	}
}

func (c *planarCall) locatePoint(line *geo.Geometry, measure bool) (any, error) {
	switch {
	case c.stored(1).Type() != geo.Point:
		return nil, failf("Second argument must be a POINT")
	case measure && !line.M:
		return nil, failf("ST_InterpolatePoint only accepts geometries that have an M dimension")
	case c.eitherEmpty():
		return nil, nil
	}
	p, _ := c.stored(1).XY()
	at, fraction := plane.NewRuler(line.Points, plane.Dist).Locate(p)
	if measure {
		return at.M, nil
	}
	return fraction, nil
}

func (c *planarCall) lineSubstring() (any, error) {
	g, from, to := c.geom(0), c.float(1), c.float(2)
	switch {
	case !isFraction(from):
		return nil, failf("line_interpolate_point: 2nd arg isn't within [0,1]")
	case !isFraction(to):
		return nil, failf("line_interpolate_point: 3rd arg isn't within [0,1]")
	case from > to:
		return nil, failf("2nd arg must be smaller then 3rd arg")
	case !plane.Lineal(g.Type):
		return nil, failf("line_substring: 1st arg isn't a line")
	case g.Empty():
		return nil, nil
	}
	return plane.Substring(g, from, to), nil
}

func (c *planarCall) locateBetween(axis plane.Axis) (any, error) {
	g, from, to, offset := c.geom(0), c.float(1), c.float(2), c.floatOr(3, 0)
	switch {
	case axis == plane.M && !g.M:
		return nil, failf("This function only accepts geometries that have an M dimension.")
	case axis == plane.Z && !g.Z:
		return nil, failf("This function only accepts geometries with Z dimensions.")
	case axis == plane.M && from == to:
		return plane.LocateAlong(c.job.Linear(g), from, offset), nil
	case !g.Empty():
		g = c.job.Linear(g)
	}
	if g = plane.Between(g, axis, min(from, to), max(from, to)); offset == 0 || g.Empty() {
		return g, nil
	}
	style, err := parseBufferStyle("")
	return c.flat().New(geo.MultiLineString, plane.Extract(c.job.OffsetCurve(g, offset, style.Style), geo.LineString)...), err
}

func (l *library) trajectories() {
	l.planarFn("ST_IsValidTrajectory(geometry) bool", func(c *planarCall) (any, error) {
		flaw := trajectoryFlaw(c.geom(0))
		if flaw != "" {
			c.noticef("%s", flaw)
		}
		return flaw == "", nil
	})
	approach := func(signature string, never any, result func(c *call, time, distance float64) any) {
		l.fn(signature, func(c *call) (any, error) {
			a, b := c.geom(0), c.geom(1)
			switch {
			case !a.M || !b.M:
				return nil, failf("Both input geometries must have a measure dimension")
			case a.Type != geo.LineString || b.Type != geo.LineString:
				return nil, failf("Both input geometries must be linestrings")
			case len(a.Points) < 2 || len(b.Points) < 2:
				return nil, failf("Both input lines must have at least 2 points")
			}
			if time, distance := plane.ClosestApproach(a.Points, b.Points); !math.IsInf(distance, 0) {
				return result(c, time, distance), nil
			}
			return never, nil
		})
	}
	approach("ST_ClosestPointOfApproach(geometry, geometry) float8", nil, func(_ *call, time, _ float64) any { return time })
	approach("ST_DistanceCPA(geometry, geometry) float8", nil, func(_ *call, _, distance float64) any { return distance })
	approach("ST_CPAWithin(geometry, geometry, float8) bool", false, func(c *call, _, distance float64) any { return distance <= c.float(2) })
}

func trajectoryFlaw(g *geo.Geometry) string {
	if g.Type != geo.LineString {
		return "Geometry is not a LINESTRING"
	}
	if !g.M {
		return "Line does not have M dimension"
	}
	for i := 1; i < len(g.Points); i++ {
		if m, before := g.Points[i].M, g.Points[i-1].M; m <= before {
			return fmt.Sprintf("Measure of vertex %d (%g) not bigger than measure of vertex %d (%g)", i, m, i-1, before)
		}
	}
	return ""
}
