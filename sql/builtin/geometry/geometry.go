// Package geometry implements the functions and operators of point, lseg, path, box, polygon, line and circle (PostgreSQL
// manual, 9.11).
package geometry

import (
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types/geometry"
	"datapunk/types/vector"
)

// Table lists the kernels.
func Table() function.Table {
	t := function.Table{}
	points(t)
	lines(t)
	segments(t)
	boxes(t)
	paths(t)
	polygons(t)
	circles(t)
	distances(t)
	return t
}

type (
	calc    = geometry.Calc
	point   = geometry.Point
	lseg    = geometry.Lseg
	path    = geometry.Path
	box     = geometry.Box
	polygon = geometry.Polygon
	line    = geometry.Line
	circle  = geometry.Circle
)

// at reads an argument.
func at[T any](v *vector.Vector, i int) (value T) {
	switch p := any(&value).(type) {
	case *point:
		*p = geometry.ToPoint(v.Bytes(i))
	case *lseg:
		*p = geometry.ToLseg(v.Bytes(i))
	case *path:
		*p = geometry.ToPath(v.Bytes(i))
	case *box:
		*p = geometry.ToBox(v.Bytes(i))
	case *polygon:
		*p = geometry.ToPolygon(v.Bytes(i))
	case *line:
		*p = geometry.ToLine(v.Bytes(i))
	case *circle:
		*p = geometry.ToCircle(v.Bytes(i))
	default:
		return loop.At[T](v, i)
	}
	return value
}

// put writes a result; nil is null.
func put(c *calc, out *vector.Vector, i int, value any) error {
	if c.Err != nil {
		return c.Err
	}
	switch x := value.(type) {
	case nil:
		out.SetNull(i)
	case bool:
		loop.Put(out, i, x)
	case int32:
		loop.Put(out, i, x)
	case float64:
		loop.Put(out, i, x)
	case interface{ Form() []byte }:
		out.SetBytes(i, x.Form())
	}
	return nil
}

// one and two make kernels of functions that compute with c.
func one[A any](f func(c *calc, a A) any) function.Impl {
	return function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		c := &calc{}
		return put(c, out, i, f(c, at[A](args[0], i)))
	})
}

func two[A, B any](f func(c *calc, a A, b B) any) function.Impl {
	return function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		c := &calc{}
		return put(c, out, i, f(c, at[A](args[0], i), at[B](args[1], i)))
	})
}

// flipped is a function of the same arguments the other way round.
func flipped[A, B any](f func(c *calc, a A, b B) any) function.Impl {
	return two(func(c *calc, b B, a A) any { return f(c, a, b) })
}

// measured adds comparisons by a measure, such as the area.
func measured[T any](t function.Table, prefix string, measure func(c *calc, a T) float64, ops ...loop.Op) {
	for _, op := range ops {
		t[prefix+loop.Suffixes[op]] = two(func(c *calc, a, b T) any { return op.Holds(geometry.Compare(measure(c, a), measure(c, b))) })
	}
}
