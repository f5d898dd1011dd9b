package postgis

import (
	"slices"

	"datapunk/feature/search/postgis/geo"
)

// pointKernel takes the ordinates, and then perhaps an SRID.
func pointKernel(z, m bool) kernel {
	return func(c *call) (any, error) {
		l, p := geo.Layout{Z: z, M: m}, geo.Coord{X: c.float(0), Y: c.float(1)}
		if l.SRID = c.srid(l.Dims()); z {
			p.Z = c.float(2)
		}
		if m {
			p.M = c.float(l.Dims() - 1)
		}
		return l.NewPoint(p), nil
	}
}

func (l *library) constructors() {
	const xy, srid = "(xcoordinate float8, ycoordinate float8, ", ", srid int4 = 0) geometry"
	l.fn("ST_MakePoint|ST_Point(float8, float8) geometry", pointKernel(false, false))
	l.fn("ST_Point(float8, float8, srid int4) geometry", pointKernel(false, false))
	l.fn("ST_MakePoint(float8, float8, float8) geometry", pointKernel(true, false))
	l.fn("ST_MakePointM(float8, float8, float8) geometry", pointKernel(false, true))
	l.fn("ST_MakePoint(float8, float8, float8, float8) geometry", pointKernel(true, true))
	l.fn("ST_PointZ"+xy+"zcoordinate float8"+srid, pointKernel(true, false))
	l.fn("ST_PointM"+xy+"mcoordinate float8"+srid, pointKernel(false, true))
	l.fn("ST_PointZM"+xy+"zcoordinate float8, mcoordinate float8"+srid, pointKernel(true, true))
	l.fn("ST_MakeEnvelope(float8, float8, float8, float8, int4 = 0) geometry", func(c *call) (any, error) {
		b := geo.Box{Min: geo.Coord{X: c.float(0), Y: c.float(1)}, Max: geo.Coord{X: c.float(2), Y: c.float(3)}}
		return geo.Layout{SRID: c.srid(4)}.NewPolygon(b.Ring()), nil
	})
	l.fn("ST_TileEnvelope(zoom int4, x int4, y int4, bounds geometry = 'SRID=3857;LINESTRING(-20037508.342789244 -20037508.342789244, "+
		"20037508.342789244 20037508.342789244)', margin float8 = 0.0) geometry", (*call).tileEnvelope)
	l.fn("ST_MakePolygon(geometry) geometry", (*call).makePolygon)
	l.fn("ST_MakePolygon(geometry, geometry[]) geometry", (*call).makePolygon)
	l.wrap("ST_Polygon(geometry, int4) geometry", "@ST_SetSRID(@ST_MakePolygon($1), $2)")
	l.fn("ST_LineFromMultiPoint(geometry) geometry", func(c *call) (any, error) {
		if c.stored(0).Type() != geo.MultiPoint {
			return nil, failf("makeline: input must be a multipoint")
		}
		return lineThrough([]*geo.Geometry{c.geom(0)})
	})
	l.combiner("ST_MakeLine", "", lineThrough)
	l.combiner("ST_Collect", " NULLS", func(list []*geo.Geometry) (any, error) {
		if slices.ContainsFunc(list, func(g *geo.Geometry) bool { return g.Layout != list[0].Layout }) {
			return nil, failf("Cannot ST_Collect geometries with differing dimensionality.")
		}
		return list[0].Collect(list), nil
	})
}

// combiner declares a function of two geometries, one of an array, and an aggregate.
func (l *library) combiner(name, flags string, combine func([]*geo.Geometry) (any, error)) {
	many := func(c *call) (any, error) {
		list, err := c.geoms(0)
		if len(list) == 0 {
			return nil, err
		}
		return combine(list)
	}
	l.fn(name+"(geometry[]) geometry", many)
	l.aggregate(name+"(geometry) geometry", many)
	l.fn(name+"(geom1 geometry, geom2 geometry) geometry"+flags, func(c *call) (any, error) {
		if !c.has(0) || !c.has(1) {
			return valueIf(c.has(0) || c.has(1), c.textOr(0, c.textOr(1, "")))
		}
		return combine([]*geo.Geometry{c.geom(0), c.geom(1)})
	})
}

// lineThrough connects points and lines, and ignores other types.
func lineThrough(list []*geo.Geometry) (any, error) {
	line, found := geo.Layout{SRID: list[0].SRID}.NewLine(nil), false
	for _, g := range list {
		if g.Type != geo.Point && g.Type != geo.MultiPoint && g.Type != geo.LineString {
			continue
		}
		found, line.Z, line.M = true, line.Z || g.Z, line.M || g.M
		for path := range g.Paths() {
			if n := len(line.Points); g.Type == geo.LineString && n > 0 && line.Points[n-1].Same2D(path[0]) {
				path = path[1:]
			}
			line.Points = append(line.Points, path...)
		}
	}
	return valueIf(found, line)
}

func (c *call) makePolygon() (any, error) {
	rings := []*geo.Geometry{c.geom(0)}
	if c.has(1) {
		holes, err := c.geoms(1)
		if err != nil {
			return nil, err
		}
		rings = append(rings, holes...)
	}
	polygon, role := rings[0].NewPolygon(), "shell"
	for i, ring := range rings {
		switch first, last := ring.Ends(); {
		case ring.Type != geo.LineString && i == 0:
			return nil, failf("Shell is not a line")
		case ring.Type != geo.LineString:
			return nil, failf("Hole %d is not a line", i-1)
		case ring.SRID != polygon.SRID:
			return nil, failf("lwpoly_from_lwlines: mixed SRIDs in input lines")
		case ring.Layout != polygon.Layout:
			return nil, failf("lwpoly_construct: mixed dimensioned rings")
		case len(ring.Points) < 4:
			return nil, failf("lwpoly_from_lwlines: %s must have at least 4 points", role)
		case !first.Same2D(last):
			return nil, failf("lwpoly_from_lwlines: %s must be closed", role)
		}
		polygon.Rings, role = append(polygon.Rings, ring.Points), "holes"
	}
	return polygon, nil
}

func (c *call) tileEnvelope() (any, error) {
	zoom, x, y, world, margin := c.int(0), float64(c.int(1)), float64(c.int(2)), c.stored(3).Box(), c.float(4)
	n := float64(int64(1) << (zoom & 31))
	width, height := (world.Max.X-world.Min.X)/n, (world.Max.Y-world.Min.Y)/n
	switch {
	case margin < -0.5:
		return nil, failf("ST_TileEnvelope: Margin must not be less than -50%%, margin=%f", margin)
	case width <= 0 || height <= 0:
		return nil, failf("ST_TileEnvelope: Geometric bounds are too small")
	case zoom < 0 || zoom >= 32:
		return nil, failf("ST_TileEnvelope: Invalid tile zoom value, %d", zoom)
	case x < 0 || x >= n:
		return nil, failf("ST_TileEnvelope: Invalid tile x value, %.0f", x)
	case y < 0 || y >= n:
		return nil, failf("ST_TileEnvelope: Invalid tile y value, %.0f", y)
	}
	tile := world
	if 1+2*margin <= n {
		tile.Min.X, tile.Max.X = world.Min.X+width*(x-margin), world.Min.X+width*(x+1+margin)
	}
	tile.Min.Y, tile.Max.Y = max(world.Max.Y-height*(y+1+margin), world.Min.Y), min(world.Max.Y-height*(y-margin), world.Max.Y)
	return geo.Layout{SRID: c.stored(3).SRID()}.NewPolygon(tile.Ring()), nil
}
