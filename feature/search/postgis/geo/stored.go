package geo

import (
	"encoding/binary"
	"math"
)

// Stored is a geometry or geography as rows hold it (docs/format/postgis.md). Only Decode takes more than constant time.
type Stored string

// MaxDepth is how deep collections may be nested.
const MaxDepth = 200

const (
	flagZ = 1 << iota
	flagM
	flagEmpty

	headerSize = 6
	boxSize    = 32
)

func bit(set bool, value byte) byte {
	if set {
		return value
	}
	return 0
}

// Type returns the type.
func (s Stored) Type() Type { return Type(s[0]) }

// Empty reports whether the geometry has no position.
func (s Stored) Empty() bool { return s[1]&flagEmpty != 0 }

// SRID returns the spatial reference system, 0 if it is unknown.
func (s Stored) SRID() int32 { return int32(s[2:].uint32()) }

// Layout returns the SRID and the dimensions.
func (s Stored) Layout() Layout { return Layout{s.SRID(), s[1]&flagZ != 0, s[1]&flagM != 0} }

// WithSRID returns a copy with another SRID.
func (s Stored) WithSRID(srid int32) Stored {
	return s[:2] + Stored(binary.LittleEndian.AppendUint32(make([]byte, 0, 4), uint32(srid))) + s[headerSize:]
}

// XY returns the position of a Point that is not empty.
func (s Stored) XY() (c Coord, ok bool) {
	if s.Type() != Point || s.Empty() {
		return c, false
	}
	return Coord{X: s[headerSize:].float(), Y: s[headerSize+8:].float()}, true
}

// Box returns the exact bounding box in X and Y.
func (s Stored) Box() Box {
	if c, ok := s.XY(); ok {
		return Box{c, c}
	}
	if s.Empty() {
		return NoBox()
	}
	s = s[headerSize:]
	return Box{Coord{X: s.float(), Y: s[8:].float()}, Coord{X: s[16:].float(), Y: s[24:].float()}}
}

func (s Stored) uint32() uint32 { return binary.LittleEndian.Uint32([]byte(s[:4])) }
func (s Stored) float() float64 {
	return math.Float64frombits(binary.LittleEndian.Uint64([]byte(s[:8])))
}

// Depth returns the number of levels of g, 1 if it has no parts.
func (g *Geometry) Depth() (d int) {
	for _, p := range g.Parts {
		d = max(d, p.Depth())
	}
	return d + 1
}

// Encode returns the stored form.
func (g *Geometry) Encode() Stored { return Stored(g.AppendStored(make([]byte, 0, 128))) }

// AppendStored appends the stored form.
func (g *Geometry) AppendStored(dst []byte) []byte {
	empty := g.Empty()
	dst = append(dst, byte(g.Type), bit(g.Z, flagZ)|bit(g.M, flagM)|bit(empty, flagEmpty))
	dst = binary.LittleEndian.AppendUint32(dst, uint32(g.SRID))
	switch {
	case empty:
	case g.Type == Point:
		return g.AppendCoord(dst, binary.LittleEndian, g.Points[0])
	default:
		b := g.Box()
		dst = Layout{}.AppendCoord(dst, binary.LittleEndian, b.Min)
		dst = Layout{}.AppendCoord(dst, binary.LittleEndian, b.Max)
	}
	return g.appendBody(dst, g)
}

// AppendCoord appends the ordinates of a position as IEEE 754 doubles.
func (l Layout) AppendCoord(dst []byte, order binary.AppendByteOrder, c Coord) []byte {
	dst = order.AppendUint64(order.AppendUint64(dst, math.Float64bits(c.X)), math.Float64bits(c.Y))
	if l.Z {
		dst = order.AppendUint64(dst, math.Float64bits(c.Z))
	}
	if l.M {
		dst = order.AppendUint64(dst, math.Float64bits(c.M))
	}
	return dst
}

// AppendPath appends a 32-bit count and the positions.
func (l Layout) AppendPath(dst []byte, order binary.AppendByteOrder, path []Coord) []byte {
	dst = order.AppendUint32(dst, uint32(len(path)))
	for _, c := range path {
		dst = l.AppendCoord(dst, order, c)
	}
	return dst
}

func (l Layout) appendBody(dst []byte, g *Geometry) []byte {
	switch {
	case g.Type.HasPoints():
		dst = l.AppendPath(dst, binary.LittleEndian, g.Points)
	case g.Type.HasRings():
		dst = binary.LittleEndian.AppendUint32(dst, uint32(len(g.Rings)))
		for _, ring := range g.Rings {
			dst = l.AppendPath(dst, binary.LittleEndian, ring)
		}
	default:
		dst = binary.LittleEndian.AppendUint32(dst, uint32(len(g.Parts)))
		for _, p := range g.Parts {
			dst = l.appendBody(append(dst, byte(p.Type)), p)
		}
	}
	return dst
}

// Decode returns a geometry that shares no memory with s.
func (s Stored) Decode() *Geometry {
	d := decoder{s.Layout(), s[headerSize:]}
	switch {
	case s.Empty():
	case s.Type() == Point:
		return d.NewPoint(d.coord())
	default:
		d.take(boxSize)
	}
	return d.body(s.Type())
}

type decoder struct {
	Layout
	rest Stored
}

func (d *decoder) take(n int) (s Stored) {
	s, d.rest = d.rest[:n], d.rest[n:]
	return s
}

func (d *decoder) coord() Coord {
	c := Coord{X: d.take(8).float(), Y: d.take(8).float()}
	if d.Z {
		c.Z = d.take(8).float()
	}
	if d.M {
		c.M = d.take(8).float()
	}
	return c
}

func (d *decoder) path() []Coord {
	n := int(d.take(4).uint32())
	path := make([]Coord, min(n, len(d.rest)/16))
	for i := range path {
		path[i] = d.coord()
	}
	return path
}

func (d *decoder) body(t Type) *Geometry {
	g := d.New(t)
	if t.HasPoints() {
		g.Points = d.path()
		return g
	}
	for range d.take(4).uint32() {
		if t.HasRings() {
			g.Rings = append(g.Rings, d.path())
		} else {
			g.Parts = append(g.Parts, d.body(d.take(1).Type()))
		}
	}
	return g
}
