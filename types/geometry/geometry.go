// Package geometry implements the values of point, lseg, path, box, polygon, line and circle.
//
// In vectors and on disk they have their wire format, a sequence of big-endian floats. A path or polygon begins with its number
// of points, and a path has a byte before that which is 1 if it is closed. None of these types has an order, so none can be a
// B-tree key.
package geometry

import (
	"encoding/binary"
	"math"
)

// Point is a point in the plane.
type Point struct{ X, Y float64 }

// Lseg is a line between two points.
type Lseg [2]Point

// Box is a rectangle, by its upper right and lower left corners.
type Box struct{ High, Low Point }

// Line is Ax + By + C = 0.
type Line struct{ A, B, C float64 }

// Circle is a centre and a radius.
type Circle struct {
	Center Point
	Radius float64
}

// Path is points joined by lines; a closed one goes back to its first.
type Path struct {
	Closed bool
	Points []Point
}

// Polygon is a polygon, given by its vertices.
type Polygon []Point

func appendFloats(dst []byte, list ...float64) []byte {
	for _, f := range list {
		dst = binary.BigEndian.AppendUint64(dst, math.Float64bits(f))
	}
	return dst
}

func appendPoints(dst []byte, points []Point) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(points)))
	for _, p := range points {
		dst = appendFloats(dst, p.X, p.Y)
	}
	return dst
}

func float(b []byte, k int) float64 { return math.Float64frombits(binary.BigEndian.Uint64(b[8*k:])) }

func point(b []byte, k int) Point { return Point{float(b, 2*k), float(b, 2*k+1)} }

func points(b []byte) []Point {
	list := make([]Point, binary.BigEndian.Uint32(b))
	for k := range list {
		list[k] = point(b[4:], k)
	}
	return list
}

// Form returns the value's encoding in vectors.
func (p Point) Form() []byte   { return appendFloats(nil, p.X, p.Y) }
func (s Lseg) Form() []byte    { return appendFloats(nil, s[0].X, s[0].Y, s[1].X, s[1].Y) }
func (b Box) Form() []byte     { return appendFloats(nil, b.High.X, b.High.Y, b.Low.X, b.Low.Y) }
func (l Line) Form() []byte    { return appendFloats(nil, l.A, l.B, l.C) }
func (c Circle) Form() []byte  { return appendFloats(nil, c.Center.X, c.Center.Y, c.Radius) }
func (p Polygon) Form() []byte { return appendPoints(nil, p) }
func (p Path) Form() []byte {
	closed := byte(0)
	if p.Closed {
		closed = 1
	}
	return appendPoints([]byte{closed}, p.Points)
}

// ToPoint and the following functions decode a value.
func ToPoint(b []byte) Point     { return point(b, 0) }
func ToLseg(b []byte) Lseg       { return Lseg{point(b, 0), point(b, 1)} }
func ToBox(b []byte) Box         { return Box{point(b, 0), point(b, 1)} }
func ToLine(b []byte) Line       { return Line{float(b, 0), float(b, 1), float(b, 2)} }
func ToCircle(b []byte) Circle   { return Circle{point(b, 0), float(b, 2)} }
func ToPolygon(b []byte) Polygon { return points(b) }
func ToPath(b []byte) Path       { return Path{b[0] != 0, points(b[1:])} }

// NewBox is the box between two opposite corners.
func NewBox(p, q Point) Box {
	if below(p.X, q.X) {
		p.X, q.X = q.X, p.X
	}
	if below(p.Y, q.Y) {
		p.Y, q.Y = q.Y, p.Y
	}
	return Box{p, q}
}
