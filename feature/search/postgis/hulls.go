package postgis

import (
	"math"
	"math/rand/v2"

	"datapunk/feature/search/postgis/geo"
	"datapunk/feature/search/postgis/plane"
)

// hulls declares the shapes around, between and inside the vertices of a geometry.
func (l *library) hulls() {
	l.editFn("ST_ConvexHull(geometry) geometry COST 10000", func(c *planarCall, g *geo.Geometry) (any, error) { return plane.ConvexHull(c.job.Linear(g)), nil })
	l.planarFn("ST_ConcaveHull(param_geom geometry, param_pctconvex float8, param_allow_holes bool = false) geometry COST 10000", (*planarCall).concaveHull)
	l.planarFn("ST_OrientedEnvelope(geometry) geometry COST 10000", func(c *planarCall) (any, error) {
		if c.stored(0).Empty() {
			return c.flat().NewPolygon(), nil
		}
		return plane.OrientedEnvelope(c.linear(0)), nil
	})
	l.planarFn("ST_MinimumBoundingCircle(inputgeom geometry, segs_per_quarter int4 = 48) geometry COST 10000", (*planarCall).boundingCircle)
	l.planarFn("ST_MinimumBoundingRadius(geometry, OUT center geometry, OUT radius float8) record COST 10000", func(c *planarCall) (any, error) {
		if c.stored(0).Empty() {
			return row{c.flat().New(geo.Point), 0.0}, nil
		}
		center, radius := c.job.BoundingCircle(c.linear(0))
		return row{c.flat().NewPoint(center), radius}, nil
	})
	l.planarFn("ST_MaximumInscribedCircle(geometry, OUT center geometry, OUT nearest geometry, OUT radius float8) record COST 10000", func(c *planarCall) (any, error) {
		if c.stored(0).Empty() {
			return row{c.flat().New(geo.Point), c.flat().New(geo.Point), 0.0}, nil
		}
		radius := c.job.InscribedCircle(c.linear(0))
		return row{c.flat().NewPoint(radius.From), c.flat().NewPoint(radius.To), radius.Length}, nil
	})
	l.planarFn("ST_DelaunayTriangles(g1 geometry, tolerance float8 = 0, flags int4 = 0) geometry COST 10000", (*planarCall).delaunay)
	const diagram = "(g1 geometry, tolerance float8 = 0, extend_to geometry = NULL) geometry NULLS COST 10000"
	l.planarFn("ST_VoronoiPolygons"+diagram, func(c *planarCall) (any, error) { return c.voronoi(geo.Collection) })
	l.planarFn("ST_VoronoiLines"+diagram, func(c *planarCall) (any, error) { return c.voronoi(geo.MultiLineString) })
	l.planarFn("ST_GeneratePoints(area geometry, npoints int4) geometry VOLATILE LOOKUP COST 500", func(c *planarCall) (any, error) {
		return c.generatePoints(c.Env.Random.Uint64())
	})
	l.planarFn("ST_GeneratePoints(area geometry, npoints int4, seed int4) geometry COST 500", func(c *planarCall) (any, error) {
		if c.int(2) < 1 {
			return nil, failf("ST_GeneratePoints: seed must be greater than zero")
		}
		return c.generatePoints(uint64(c.int(2)))
	})
}

func (c *planarCall) concaveHull() (any, error) {
	if ratio := c.float(1); !(ratio >= 0 && ratio <= 1) {
		return nil, failf("Edge length ratio must be in range [0,1]")
	}
	if c.stored(0).Empty() {
		return c.flat().NewPolygon(), nil
	}
	return c.job.ConcaveHull(c.linear(0), c.float(1), c.bool(2)), nil
}

// boundingCircle returns a regular polygon around the circle.
func (c *planarCall) boundingCircle() (any, error) {
	if c.stored(0).Empty() {
		return c.flat().New(geo.Point), nil
	}
	center, radius := c.job.BoundingCircle(c.linear(0))
	if radius == 0 {
		return c.flat().NewPoint(center), nil
	}
	n := 4 * c.int(1)
	if n <= 0 {
		return nil, failf("Need at least one segment per quarter-circle.")
	}
	c.job.Reserve(float64(n))
	ring, step := make([]geo.Coord, n+1), 2*math.Pi/float64(n)
	radius /= math.Cos(step / 2)
	for i := range ring {
		sin, cos := math.Sincos(float64(i%n) * step)
		ring[i] = geo.Coord{X: center.X + radius*sin, Y: center.Y + radius*cos}
	}
	return c.flat().NewPolygon(ring), nil
}

func (c *planarCall) delaunay() (any, error) {
	g := c.linear(0)
	switch mesh := c.job.Triangulate(g, c.float(1)); c.int(2) {
	case 0:
		return withoutM(g).New(geo.Collection, mesh.Triangles(geo.Polygon)...), nil
	case 1:
		return withoutM(g).New(geo.MultiLineString, mesh.Edges()...), nil
	case 2:
		return withoutM(g).New(geo.TIN, mesh.Triangles(geo.Triangle)...), nil
	}
	return nil, failf("ST_DelaunayTriangles: invalid output type specified %d", c.int(2))
}

func (c *planarCall) voronoi(t geo.Type) (any, error) {
	if !c.has(0) {
		return nil, nil
	}
	if c.floatOr(1, -1) < 0 {
		return nil, failf("Tolerance must be a positive number.")
	}
	extent := c.flat().NewPolygon()
	if c.has(2) {
		extent = c.linear(2)
	}
	return c.flat().New(t, c.job.Triangulate(c.geom(0), c.float(1)).Voronoi(extent, t == geo.Collection)...), nil
}

func (c *planarCall) generatePoints(seed uint64) (any, error) {
	g := c.linear(0)
	if !plane.Polygonal(g.Type) {
		return nil, failf("ST_GeneratePoints: unsupported geometry type '%s'", g.Type)
	}
	if g.Empty() || c.int(1) <= 0 {
		return nil, nil
	}
	return c.flat().New(geo.MultiPoint, c.job.RandomPoints(g, c.int(1), rand.New(rand.NewPCG(seed, 0)))...), nil
}
