package postgis

import (
	"datapunk/feature/search/postgis/geo"
	"datapunk/feature/search/postgis/plane"
)

func (l *library) linework() {
	l.fn("ST_Boundary(geometry) geometry COST 500", func(c *call) (any, error) { return plane.BoundaryOf(c.geom(0)), nil })
	l.planarFn("ST_Node(g geometry) geometry COST 10000", func(c *planarCall) (any, error) {
		g := c.linear(0)
		if g.Dimension() != 1 {
			return nil, failf("Noding geometries of dimension != 1 is unsupported")
		}
		return c.job.Node(g), nil
	})
	for _, directed := range []string{"", ", bool"} {
		l.editFn("ST_LineMerge(geometry"+directed+") geometry COST 10000", func(c *planarCall, g *geo.Geometry) (any, error) {
			return plane.LineMerge(c.job.Linear(g), c.has(1) && c.bool(1)), nil
		})
	}
	l.planarFn("ST_SharedPaths"+twoGeometries+") geometry COST 10000", func(c *planarCall) (any, error) {
		a, b := c.linear(0), c.linear(1)
		if !plane.Lineal(a.Type) || !plane.Lineal(b.Type) {
			return nil, failf("Geometry is not lineal")
		}
		return c.job.SharedPaths(a, b), nil
	})
	polygonize := overList(func(c *planarCall, all *geo.Geometry) (any, error) {
		return withoutM(all).New(geo.Collection, c.job.Polygonize(c.job.Linear(all))...), nil
	})
	l.fn("ST_Polygonize(geometry[]) geometry COST 10000", polygonize)
	l.aggregate("ST_Polygonize(geometry) geometry", polygonize)
	l.planarFn("ST_BuildArea(geometry) geometry COST 10000", func(c *planarCall) (any, error) {
		if area := c.job.BuildArea(c.linear(0)); !area.Empty() || c.stored(0).Empty() {
			return area, nil
		}
		return nil, nil
	})
}
