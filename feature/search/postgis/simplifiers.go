package postgis

import (
	"datapunk/feature/search/postgis/geo"
	"datapunk/feature/search/postgis/plane"
)

// simplifiers declares the functions that remove, add and snap vertices.
func (l *library) simplifiers() {
	for _, keep := range []string{"", ", bool"} {
		l.editFn("ST_Simplify(geometry, float8"+keep+") geometry COST 500", func(c *planarCall, g *geo.Geometry) (any, error) {
			if c.job.Simplify(g, c.float(1), c.has(2) && c.bool(2)).Empty() {
				return nil, nil
			}
			return g, nil
		})
	}
	l.editFn("ST_SimplifyPreserveTopology(geometry, float8) geometry COST 10000", func(c *planarCall, g *geo.Geometry) (any, error) {
		if !(c.float(1) >= 0) {
			return nil, failf("Tolerance must be non-negative")
		}
		if g.Type == geo.TIN || g.Type == geo.Triangle {
			return g, nil
		}
		if g = c.job.SimplifyPreservingTopology(c.job.Linear(g), c.float(1)); len(g.Parts) == 1 && g.Type != geo.Collection {
			return g.Parts[0], nil
		}
		return g, nil
	})
	l.editFn("ST_SimplifyVW(geometry, float8) geometry COST 500", (*planarCall).visvalingam)
	l.editFn("ST_SetEffectiveArea(geometry, float8 = -1, int4 = 1) geometry COST 500", (*planarCall).visvalingam)
	l.editFn("ST_ChaikinSmoothing(geometry, int4 = 1, bool = false) geometry COST 500", func(c *planarCall, g *geo.Geometry) (any, error) {
		if c.int(1) < 1 || c.int(1) > 5 {
			return nil, failf("Number of iterations must be between 1 and 5")
		}
		for range c.int(1) {
			g = c.job.Chaikin(c.job.Linear(g), c.bool(2))
		}
		return g, nil
	})
	l.editFn("ST_RemoveRepeatedPoints(geom geometry, tolerance float8 = 0) geometry COST 500", func(c *planarCall, g *geo.Geometry) (any, error) {
		return c.job.RemoveRepeated(g, c.float(1)), nil
	})
	l.editFn("ST_Segmentize(geometry, float8) geometry COST 500", func(c *planarCall, g *geo.Geometry) (any, error) {
		if g.Dimension() == 0 || g.Type > geo.Collection {
			return g, nil
		}
		if !(c.float(1) > 0) {
			return nil, failf("ST_Segmentize: invalid max_distance %g (must be >= 0)", c.float(1))
		}
		return c.job.Segmentize(g, c.float(1)), nil
	})
	l.editFn("ST_Snap"+twoGeometries+", float8) geometry COST 10000", func(c *planarCall, g *geo.Geometry) (any, error) {
		return c.job.Snap(c.job.Linear(g), c.linear(1), c.float(2)), nil
	})
	l.snapToGrid()
}

func (c *planarCall) visvalingam(g *geo.Geometry) (any, error) {
	return c.job.Visvalingam(g, c.float(1), c.has(2) && c.int(2) != 0), nil
}

func (l *library) snapToGrid() {
	for _, sizes := range []string{"float8", "float8, float8"} {
		l.editFn("ST_SnapToGrid(geometry, "+sizes+") geometry", func(c *planarCall, g *geo.Geometry) (any, error) {
			return plane.SnapToGrid(g, geo.Coord{}, geo.Coord{X: c.float(1), Y: c.floatOr(2, c.float(1))}), nil
		})
	}
	l.editFn("ST_SnapToGrid(geometry, float8, float8, float8, float8) geometry", func(c *planarCall, g *geo.Geometry) (any, error) {
		return plane.SnapToGrid(g, geo.Coord{X: c.float(1), Y: c.float(2)}, geo.Coord{X: c.float(3), Y: c.float(4)}), nil
	})
	l.editFn("ST_SnapToGrid"+twoGeometries+", float8, float8, float8, float8) geometry MIXED", func(c *planarCall, g *geo.Geometry) (any, error) {
		origin, ok := c.vertex(1)
		if !ok {
			return nil, failf("Offset geometry must be a point")
		}
		return plane.SnapToGrid(g, origin, geo.Coord{X: c.float(2), Y: c.float(3), Z: c.float(4), M: c.float(5)}), nil
	})
}
