// Package extent computes the bounding intervals by which a GiST index finds values: ranges on a line, boxes and circles in a
// plane, and networks in the address space.
//
// Each bound is mapped to a 64-bit integer in a way that preserves order: by the first bytes of its key encoding
// (types/keycodec), or by the bits of a float. An extent is thus an integer interval in each dimension, and an operator becomes
// a condition on the interval's ends (Region). The mapping is lossy, so a region may match extra values but never misses one,
// and the caller must recheck the operator.
//
// The index key of an extent is its size class followed by its low corner:
//
//	00                       no extent: an empty range
//	01                       without ends, or not to be measured (NaN)
//	02 · upper end           without a lower end
//	03 · lower end           without an upper end
//	10 + size · low corner   size is how many bits the length has, of a plane that of the longer
//	                         side, and the corner of a plane is in Z-order
//	ff                       NULL
//
// An interval of a given size class that overlaps the query begins within the query, or at most that size before it. So a
// search scans one key range for each size class in use (a few in a plane). If lengths and positions are uniform, it reads at
// most twice as many false matches as true ones.
package extent

import (
	"encoding/binary"
	"math"
	"math/bits"

	"datapunk/types"
	"datapunk/types/geometry"
	"datapunk/types/kernel"
	"datapunk/types/keycodec"
	"datapunk/types/network"
	"datapunk/types/ranges"
	"datapunk/types/vector"
)

// Space defines how the values of a key map to extents.
type Space struct {
	dims  int
	key   *types.Type
	bound keycodec.Column // of ranges
	kind  *ranges.Kind
	class Class // of extensions
}

// Box measures a value of an extension's type by two of its dimensions; ok is false if it cannot be measured.
type Box func(value string) (low, high [2]float64, ok bool)

// Class describes an extension's operator class. Only Box is required.
type Class struct {
	Box Box
	// Around returns a box that meets the Box of every value within a distance, if distances are not in the units of Box.
	Around func(value string, distance float64) (low, high [2]float64, ok bool)
	// Slack returns by how much operators may be off when they compare with a side of the value's Box.
	Slack func(value string) float64
	// Lacks returns how many of the Box's last dimensions a value does not have, where its Box is 0. Containing it demands nothing in these.
	Lacks func(value string) int
}

var classes = map[string]Class{}

// RegisterClass is Register with more than a Box.
func RegisterClass(function string, c Class) { classes[function] = c }

// Register registers an extension's GiST operator class, by the symbol of its first support function (consistent). Its
// operators must have the strategy numbers of boxes, and its distances must be no smaller than the distance in either
// dimension. Call it from an init function.
func Register(function string, b Box) { RegisterClass(function, Class{Box: b}) }

// Registered reports whether there is such a class.
func Registered(function string) bool { return classes[function].Box != nil }

// For returns the space of a type whose values have extents, and otherwise nil. class is the name of a non-default GiST
// operator class, or the function under which an extension's class is registered. Network types have extents only with their
// own classes.
func For(t *types.Type, class string) *Space {
	t = t.Root()
	if c := classes[class]; c.Box != nil {
		return &Space{dims: 2, key: t, class: c}
	}
	switch {
	case t.Subtype != nil:
		return &Space{dims: 1, key: t, bound: keycodec.Column{Type: t.Subtype, Collation: t.SubOrder}, kind: kernel.Ranges(t)}
	case (class == "inet_ops" || class == "inet_inclusion_ops") && (t == types.Inet || t == types.Cidr):
		return &Space{dims: 1, key: t}
	case t == types.Point, t == types.Box, t == types.Polygon, t == types.Circle:
		return &Space{dims: 2, key: t}
	}
	return nil
}

// The first byte of an extent's form.
const (
	none     = 0x00
	anywhere = 0x01
	noLower  = 0x02
	noUpper  = 0x03
	sized    = 0x10
	null     = 0xff
)

// Extent is the bounding interval of a value in each dimension.
type Extent struct {
	low, high    [2]uint64
	empty        bool
	unmeasurable bool
	slack        float64 // see Class.Slack
	lacks        int     // see Class.Lacks
}

// Of measures a value of the key's type, or one that its operators take.
func (s *Space) Of(v *vector.Vector, i int) Extent {
	t := v.Type.Root()
	switch {
	case s.class.Box != nil:
		low, high, ok := s.class.Box(v.String(i))
		if !ok {
			return Extent{unmeasurable: true}
		}
		e := boxed(geometry.Point{X: low[0], Y: low[1]}, geometry.Point{X: high[0], Y: high[1]})
		if s.class.Slack != nil {
			e.slack = s.class.Slack(v.String(i))
		}
		if s.class.Lacks != nil {
			e.lacks = s.class.Lacks(v.String(i))
		}
		return e
	case s.kind != nil && t.Subtype != nil:
		k := s.kind
		if t != s.key {
			k = kernel.Ranges(t)
		}
		list, err := k.List(t, v.Bytes(i))
		if err != nil {
			return Extent{unmeasurable: true}
		}
		hull := ranges.Span(list)
		if hull.Empty {
			return Extent{empty: true}
		}
		e := Extent{high: [2]uint64{math.MaxUint64}}
		if b := hull.Lower; b.Value != nil {
			e.low[0] = s.end(b.Value, b.Row)
		}
		if b := hull.Upper; b.Value != nil {
			e.high[0] = s.end(b.Value, b.Row)
		}
		return e
	case s.kind != nil:
		at := s.end(v, i)
		return Extent{low: [2]uint64{at}, high: [2]uint64{at}}
	case s.dims == 1:
		a := network.Decode(v.Bytes(i))
		return Extent{low: [2]uint64{address(a.Network())}, high: [2]uint64{address(a.Broadcast())}}
	}
	return plane(t, v.Bytes(i))
}

// end is the number of a range's bound.
func (s *Space) end(v *vector.Vector, i int) uint64 {
	var room [64]byte
	form := keycodec.Append(room[:0], s.bound, v, i)[1:]
	var first [8]byte
	copy(first[:], form)
	return binary.BigEndian.Uint64(first[:])
}

// address is the family and the first 7 bytes of an address.
func address(a network.Addr) uint64 {
	first := [8]byte{byte(a.Family())}
	copy(first[1:], a.IP[:a.Size()])
	return binary.BigEndian.Uint64(first[:])
}

// plane measures a geometric value by the box around it.
func plane(t *types.Type, form []byte) Extent {
	var low, high geometry.Point
	switch t {
	case types.Point:
		low = geometry.ToPoint(form)
		high = low
	case types.Box:
		b := geometry.ToBox(form)
		low, high = b.Low, b.High
	case types.Circle:
		c := geometry.ToCircle(form)
		if !(math.Abs(c.Center.X)+math.Abs(c.Center.Y)+math.Abs(c.Radius) < exact) {
			return Extent{unmeasurable: true}
		}
		low = geometry.Point{X: c.Center.X - c.Radius, Y: c.Center.Y - c.Radius}
		high = geometry.Point{X: c.Center.X + c.Radius, Y: c.Center.Y + c.Radius}
	case types.Polygon:
		p := geometry.ToPolygon(form)
		low, high = p[0], p[0]
		for _, q := range p[1:] {
			low = geometry.Point{X: min(low.X, q.X), Y: min(low.Y, q.Y)}
			high = geometry.Point{X: max(high.X, q.X), Y: max(high.Y, q.Y)}
		}
	}
	return boxed(low, high)
}

// boxed is the extent of a box.
func boxed(low, high geometry.Point) Extent {
	for _, f := range []float64{low.X, low.Y, high.X, high.Y} {
		if f != f {
			return Extent{unmeasurable: true}
		}
	}
	return Extent{low: [2]uint64{ordered(low.X), ordered(low.Y)}, high: [2]uint64{ordered(high.X), ordered(high.Y)}}
}

const (
	// tolerance exceeds the epsilon of the geometric operators, 1e-6, plus the rounding error in the bounds of a circle whose
	// coordinates are below exact.
	tolerance = 4e-6
	exact     = 1e9
)

// ordered maps floats that are numbers to integers of the same order.
func ordered(f float64) uint64 {
	b := math.Float64bits(f + 0) // -0 is 0
	if b>>63 != 0 {
		return ^b
	}
	return b | 1<<63
}

// number undoes ordered.
func number(n uint64) float64 {
	if n>>63 != 0 {
		return math.Float64frombits(n &^ (1 << 63))
	}
	return math.Float64frombits(^n)
}

// size returns the number of bits in the length of an extent's longer side.
func (e *Extent) size() int {
	return bits.Len64(max(e.high[0]-e.low[0], e.high[1]-e.low[1]))
}

// Append appends the form of a value, which is no prefix of another.
func (s *Space) Append(dst []byte, v *vector.Vector, i int) []byte {
	if v.Null(i) {
		return append(dst, null)
	}
	e := s.Of(v, i)
	switch {
	case e.empty:
		return append(dst, none)
	case e.unmeasurable:
		return append(dst, anywhere)
	case s.dims == 2:
		return corner(append(dst, byte(sized+e.size())), e.low[0], e.low[1])
	}
	bare := e.low[0] == 0
	switch endless := e.high[0] == math.MaxUint64; {
	case bare && endless:
		return append(dst, anywhere)
	case bare:
		return binary.BigEndian.AppendUint64(append(dst, noLower), e.high[0])
	case endless:
		return binary.BigEndian.AppendUint64(append(dst, noUpper), e.low[0])
	}
	return binary.BigEndian.AppendUint64(append(dst, byte(sized+e.size())), e.low[0])
}
