package postgis

import (
	"cmp"
	"math"
	"slices"

	"datapunk/feature/search/postgis/geo"
	"datapunk/feature/search/postgis/plane"
)

func (l *library) overlays() {
	const gridded = twoGeometries + ", gridsize float8 = -1) geometry COST 10000"
	l.planarFn("ST_Intersection"+gridded+" TEXT", overlayKernel(plane.Intersection))
	l.planarFn("ST_Difference"+gridded, overlayKernel(plane.Difference))
	l.planarFn("ST_SymDifference"+gridded, overlayKernel(plane.SymDifference))
	l.planarFn("ST_SymmetricDifference"+twoGeometries+") geometry COST 10000", overlayKernel(plane.SymDifference))
	l.planarFn("ST_Union"+twoGeometries+") geometry COST 10000", overlayKernel(plane.Union))
	l.planarFn("ST_Union"+twoGeometries+", gridsize float8) geometry COST 10000", overlayKernel(plane.Union))
	union := overList((*planarCall).unionAll)
	l.fn("ST_Union(geometry[]) geometry COST 10000", union)
	l.aggregate("ST_Union|ST_MemUnion(geometry) geometry", union)
	l.aggregate("ST_Union(geometry, gridsize float8) geometry", union)
	l.editFn("ST_UnaryUnion(geometry, gridsize float8 = -1) geometry COST 10000", func(c *planarCall, g *geo.Geometry) (any, error) {
		return c.job.UnaryUnion(c.job.Linear(g), c.float(1)), nil
	})
	l.editFn("ST_ReducePrecision(geom geometry, gridsize float8) geometry COST 10000", func(c *planarCall, g *geo.Geometry) (any, error) {
		return c.job.ReducePrecision(c.job.Linear(g), math.Abs(c.float(1))), nil
	})
	l.editFn("ST_ClipByBox2D(geom geometry, box box2d) geometry COST 10000", func(c *planarCall, g *geo.Geometry) (any, error) {
		switch frame, own := c.box(1).Box, c.stored(0).Box(); {
		case frame.Covers(own):
			return g, nil
		case frame.Intersects(own):
			return c.job.Clip(c.job.Linear(g), frame), nil
		}
		return g.New(g.Type), nil
	})
	l.planarFn("ST_Subdivide(geom geometry, maxvertices int4 = 256, gridsize float8 = -1) SETOF geometry COST 10000", func(c *planarCall) (any, error) {
		if c.int(1) < 5 {
			return nil, failf("cannot subdivide to fewer than 5 vertices per output")
		}
		var rows []row
		for _, piece := range c.job.Subdivide(c.linear(0), c.int(1), c.float(2)) {
			rows = append(rows, row{piece})
		}
		return rows, nil
	})
	l.planarFn("ST_Split"+twoGeometries+") geometry COST 10000", func(c *planarCall) (any, error) { return c.job.Split(c.linear(0), c.linear(1)), nil })
}

func overlayKernel(op plane.Op) planarKernel {
	return func(c *planarCall) (any, error) {
		switch a, b := c.stored(0), c.stored(1); {
		case op == plane.Intersection && b.Empty(), (op == plane.Union || op == plane.SymDifference) && a.Empty():
			return b, nil
		case c.eitherEmpty():
			return a, nil
		}
		a, b, grid := c.linear(0), c.linear(1), c.floatOr(2, -1)
		if (op == plane.Union || op == plane.SymDifference) && grid < 0 {
			if both := plane.Combine(a, b); both != nil {
				return both, nil
			}
		}
		return c.job.Overlay(op, a, b, grid), nil
	}
}

func (c *planarCall) unionAll(all *geo.Geometry) (any, error) {
	if all.Empty() || len(all.Parts) == 1 && c.rows == 0 {
		return slices.MaxFunc(all.Parts, func(a, b *geo.Geometry) int { return cmp.Compare(a.Type, b.Type) }), nil
	}
	return c.job.UnaryUnion(c.job.Linear(all), c.floatOr(1, 0)), nil
}
