package postgis

import (
	"slices"
	"strings"

	"datapunk/feature/search/postgis/geo"
	"datapunk/feature/search/postgis/plane"
)

func (l *library) editors() {
	edit := func(signature string, f func(*geo.Geometry) *geo.Geometry) {
		l.editFn(signature+" geometry", func(_ *planarCall, g *geo.Geometry) (any, error) { return f(g), nil })
	}
	edit("ST_Reverse(geometry)", plane.Reverse)
	l.editFn("ST_Normalize(geom geometry) geometry", func(c *planarCall, g *geo.Geometry) (any, error) {
		return plane.Normalize(c.job.Linear(g)).SetLayout(withoutM(g)), nil
	})
	edit("ST_ForcePolygonCW|ST_ForceRHR(geometry)", func(g *geo.Geometry) *geo.Geometry { plane.Orient(g, true); return g })
	edit("ST_ForcePolygonCCW(geometry)", func(g *geo.Geometry) *geo.Geometry { plane.Orient(g, false); return g })
	edit("ST_FlipCoordinates(geometry)", func(g *geo.Geometry) *geo.Geometry { return swapAxes(g, plane.X, plane.Y) })
	edit("ST_ShiftLongitude(geometry)", func(g *geo.Geometry) *geo.Geometry { return plane.Move(g, shiftLongitude) })
	l.fn("ST_IsPolygonCW(geometry) bool", func(c *call) (any, error) { return plane.Orient(c.geom(0), true), nil })
	l.fn("ST_IsPolygonCCW(geometry) bool", func(c *call) (any, error) { return plane.Orient(c.geom(0), false), nil })
	l.editFn("ST_WrapX(geom geometry, wrap float8, move float8) geometry COST 500", func(c *planarCall, g *geo.Geometry) (any, error) {
		return c.job.WrapX(c.job.Linear(g), c.float(1), c.float(2)), nil
	})
	l.planarFn("ST_SwapOrdinates(geom geometry, ords cstring) geometry", (*planarCall).swapOrdinates)
	l.lineFn("ST_AddPoint"+twoGeometries+") geometry MIXED", (*planarCall).addPoint)
	l.lineFn("ST_AddPoint"+twoGeometries+", int4) geometry MIXED", (*planarCall).addPoint)
	l.lineFn("ST_SetPoint(geometry, int4, geometry) geometry", (*planarCall).setPoint)
	l.lineFn("ST_RemovePoint(geometry, int4) geometry", (*planarCall).removePoint)
	l.lineFn("ST_Scroll(geometry, geometry) geometry MIXED", (*planarCall).scroll)
}

// lineFn declares a function of a LineString.
func (l *library) lineFn(signature string, k func(c *planarCall, line *geo.Geometry) (any, error)) {
	l.planarFn(signature, func(c *planarCall) (any, error) {
		if c.stored(0).Type() != geo.LineString {
			return nil, failf("First argument must be a LINESTRING")
		}
		return k(c, c.geom(0))
	})
}

func shiftLongitude(p geo.Coord) geo.Coord {
	if p.X < 0 {
		p.X += 360
	} else if p.X > 180 {
		p.X -= 360
	}
	return p
}

func swapAxes(g *geo.Geometry, a, b plane.Axis) *geo.Geometry {
	for p := range g.Coords() {
		*a.Of(p), *b.Of(p) = *b.Of(p), *a.Of(p)
	}
	return g
}

func (c *planarCall) swapOrdinates() (any, error) {
	g, names := c.geom(0), []rune(strings.ToLower(c.text(1)))
	if len(names) != 2 {
		return nil, failf("Invalid ordinate specification. Need two letters from the set (x,y,z,m). Got '%s'", c.text(1))
	}
	var axes [2]plane.Axis
	for i, name := range names {
		switch axes[i] = plane.Axis(strings.IndexRune("xyzm", name)); {
		case axes[i] < 0:
			return nil, failf("Invalid ordinate name '%c'. Expected x,y,z or m", name)
		case axes[i] == plane.M && !g.M:
			return nil, failf("Geometry does not have an M ordinate")
		case axes[i] == plane.Z && !g.Z:
			return nil, failf("Geometry does not have a Z ordinate")
		}
	}
	return swapAxes(g, axes[0], axes[1]), nil
}

func (c *planarCall) addPoint(line *geo.Geometry) (any, error) {
	at := len(line.Points)
	if c.has(2) && c.int(2) != -1 {
		at = c.int(2)
	}
	switch {
	case c.stored(1).Type() != geo.Point:
		return nil, failf("Second argument must be a POINT")
	case at < 0 || at > len(line.Points):
		return nil, failf("Invalid offset")
	}
	return line.NewLine(slices.Insert(line.Points, at, c.geom(1).Points...)), nil
}

func (c *planarCall) setPoint(line *geo.Geometry) (any, error) {
	p, ok := c.vertex(2)
	at, n := c.int(1), len(line.Points)
	switch {
	case !ok:
		return nil, failf("Third argument must be a POINT")
	case n == 0:
		return nil, failf("Line has no points")
	case at < -n || at >= n:
		return nil, failf("abs(Point index) out of range (-)(0..%d)", n-1)
	}
	line.Points[(at+n)%n] = p
	return line, nil
}

func (c *planarCall) removePoint(line *geo.Geometry) (any, error) {
	at, n := c.int(1), len(line.Points)
	switch {
	case at < 0 || at >= n:
		return nil, failf("Point index out of range (0..%d)", n-1)
	case n < 3:
		return nil, failf("Can't remove points from a single segment line")
	}
	return line.NewLine(slices.Delete(line.Points, at, at+1)), nil
}

func (c *planarCall) scroll(line *geo.Geometry) (any, error) {
	p, ok := c.vertex(1)
	at := slices.Index(line.Points, p)
	if at < 0 {
		at = slices.IndexFunc(line.Points, p.Same2D)
	}
	switch first, last := line.Ends(); {
	case !ok:
		return nil, failf("Second argument must be a point")
	case !first.Same2D(last):
		return nil, failf("ST_Scroll: the line is not closed")
	case at < 0:
		return nil, failf("ST_Scroll: the point is not a vertex of the line")
	}
	return line.NewLine(plane.Scroll(line.Points, at)), nil
}
