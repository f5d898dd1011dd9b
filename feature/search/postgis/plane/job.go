// Package plane has the planar algorithms of the extension postgis.
//
// Two structures carry most of them. A Shape indexes the segments of one geometry, for point location, intersection tests and
// distances. A graph is the arrangement of any linework, with a winding number for each face: DE-9IM, overlay, buffer, repair and
// polygonization differ only in which faces, edges and nodes they select. Unless stated otherwise, arguments have no arcs.
package plane

import (
	"fmt"

	"datapunk/feature/search/postgis/geo"
)

type (
	coord    = geo.Coord
	geometry = geo.Geometry
)

// Job limits a computation. Its methods fail by unwinding to a deferred Catch. The zero Job has no limits.
type Job struct {
	Interrupt func() error
	Room      func(bytes int64) error

	steps   int
	pending float64
}

type abort struct{ err error }

// Catch, when deferred, stores the failure of a Job in err.
func Catch(err *error) {
	switch r := recover().(type) {
	case nil:
	case abort:
		*err = r.err
	default:
		panic(r)
	}
}

func check(err error) {
	if err != nil {
		panic(abort{err})
	}
}

func failf(format string, args ...any) { check(fmt.Errorf(format, args...)) }

// step counts n units of work, and polls for cancellation now and then.
func (j *Job) step(n int) {
	if j.steps += n; j.steps > 1<<14 && j.Interrupt != nil {
		j.steps = 0
		check(j.Interrupt())
	}
}

const (
	maxPoints     = 1 << 25
	bytesPerPoint = 200
)

// Reserve announces that n positions are about to be made.
func (j *Job) Reserve(n float64) {
	if !(n <= maxPoints) {
		failf("geometry would have more than %d points", maxPoints)
	}
	j.step(int(n))
	if j.pending += n; j.pending > 1<<14 && j.Room != nil {
		n, j.pending = j.pending, 0
		check(j.Room(int64(n) * bytesPerPoint))
	}
}

// Linear is geo.Geometry.Linear within the limits of the job.
func (j *Job) Linear(g *geometry) *geometry {
	j.Reserve(g.ChordPoints())
	return g.Linear()
}

func indexes(n int) []int {
	list := make([]int, n)
	for i := range list {
		list[i] = i
	}
	return list
}
