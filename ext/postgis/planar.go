package postgis

import (
	"datapunk/ext/postgis/geo"
	"datapunk/ext/postgis/plane"
	"datapunk/internal/room"
)

// planar declares the functions that compute in the plane.
func (l *library) planar() {
	l.predicates()
	l.measures()
	l.distances()
}

// planarCall is a call site of a planar function.
type planarCall struct {
	*call
	job     *plane.Job
	lastBox geo.Box // of the polygon in the previous rows
	repeats int
}

type planarKernel = func(c *planarCall) (any, error)

func (l *library) planarFn(signature string, k planarKernel) { l.fn(signature, withJob(k)) }

// withJob gives a kernel a plane.Job, and returns the job's failure as its error.
func withJob(k planarKernel) kernel {
	return func(c *call) (result any, err error) {
		p, ok := c.state.(*planarCall)
		if !ok {
			p = &planarCall{job: &plane.Job{Room: room.For}}
			c.state = p
		}
		p.call, p.job.Interrupt = c, c.Env.Interrupt
		defer plane.Catch(&err)
		return k(p)
	}
}

func (c *planarCall) shape(k int) *plane.Shape   { return prepared(c.call, k, plane.Prepare) }
func (c *planarCall) linear(k int) *geo.Geometry { return c.geom(k).Linear() }
func (c *planarCall) eitherEmpty() bool          { return c.stored(0).Empty() || c.stored(1).Empty() }

// flat returns the two-dimensional layout with the SRID of the first argument.
func (c *planarCall) flat() geo.Layout { return geo.Layout{SRID: c.stored(0).SRID()} }

func (c *planarCall) floatOr(k int, absent float64) float64 {
	if c.has(k) {
		return c.float(k)
	}
	return absent
}
