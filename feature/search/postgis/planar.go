package postgis

import (
	"datapunk/feature/search/postgis/geo"
	"datapunk/feature/search/postgis/plane"
	"datapunk/internal/budget"
)

// planar declares the functions that compute in the plane.
func (l *library) planar() {
	l.predicates()
	l.measures()
	l.distances()
	l.overlays()
	l.linework()
	l.buffers()
	l.hulls()
	l.validity()
	l.simplifiers()
	l.affineTransforms()
	l.editors()
	l.linearReferencing()
	l.trajectories()
	l.clustering()
	l.grids()
	l.vectorTiles()
}

// planarCall is a call site of a planar function.
type planarCall struct {
	*call
	job     *plane.Job
	lastBox geo.Box // for worthIndexing
	repeats int
}

type planarKernel = func(c *planarCall) (any, error)

func (l *library) planarFn(signature string, k planarKernel) { l.fn(signature, withJob(k)) }

// withJob gives a kernel a plane.Job, and returns the job's failure as its error.
func withJob(k planarKernel) kernel {
	return func(c *call) (result any, err error) {
		p, ok := c.state.(*planarCall)
		if !ok {
			p = &planarCall{job: &plane.Job{Room: budget.Check}}
			c.state = p
		}
		p.call, p.job.Interrupt = c, c.Env.Interrupt
		defer plane.Catch(&err)
		return k(p)
	}
}

func (c *planarCall) shape(k int) *plane.Shape   { return prepared(c.call, k, c.job.Prepare) }
func (c *planarCall) linear(k int) *geo.Geometry { return c.job.Linear(c.geom(k)) }
func (c *planarCall) eitherEmpty() bool          { return c.stored(0).Empty() || c.stored(1).Empty() }

// flat returns the two-dimensional layout with the SRID of the first argument.
func (c *planarCall) flat() geo.Layout { return geo.Layout{SRID: c.stored(0).SRID()} }

func (c *planarCall) floatOr(k int, absent float64) float64 {
	if c.has(k) {
		return c.float(k)
	}
	return absent
}

// editFn declares a function of a geometry that returns an empty one unchanged.
func (l *library) editFn(signature string, edit func(c *planarCall, g *geo.Geometry) (any, error)) {
	l.planarFn(signature, func(c *planarCall) (any, error) {
		if s := c.stored(0); s.Empty() {
			return s, nil
		}
		return edit(c, c.geom(0))
	})
}

// overList makes the kernel of an aggregate and its array variant. It yields null if there are no geometries.
func overList(k func(c *planarCall, all *geo.Geometry) (any, error)) kernel {
	return withJob(func(c *planarCall) (any, error) {
		list, err := c.geoms(0)
		if len(list) == 0 {
			return nil, err
		}
		all := list[0].New(geo.Collection, list...)
		for _, g := range list {
			all.Z = all.Z || g.Z
		}
		return k(c, all)
	})
}

func withoutM(g *geo.Geometry) geo.Layout { return geo.Layout{SRID: g.SRID, Z: g.Z} }

// vertex returns all ordinates of an argument, if it is a Point that is not empty.
func (c *planarCall) vertex(k int) (geo.Coord, bool) {
	if !c.has(k) || c.stored(k).Type() != geo.Point || c.stored(k).Empty() {
		return geo.Coord{}, false
	}
	return c.geom(k).Points[0], true
}

// worthIndexing reports whether a geometry is large and has come in many consecutive rows. Others are faster to scan in place.
func (c *planarCall) worthIndexing(s geo.Stored) bool {
	const largeBytes, manyRows = 2048, 16
	if len(s) < largeBytes {
		return false
	}
	if c.repeats++; s.Box() != c.lastBox {
		c.lastBox, c.repeats = s.Box(), 0
	}
	return c.repeats > manyRows
}
