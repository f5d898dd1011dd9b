// Package ranges implements the encoding of ranges and multiranges, and the operations on them.
//
// A range value is
//
//	| flags u8 | shape u32, collation u32 | lower datum | upper datum |
//
// The flags are PostgreSQL's: 1 empty, 2 and 4 the lower and upper bound are inclusive, 8 and 16 they are infinite. The datums
// are encoded by vector.AppendDatum. Flag 128 means that shape and collation are present, in little-endian. They are the
// subtype's types.Type.Shape and collation, with which user-defined ranges can be compared without a catalog.
//
// A multirange value is
//
//	| flags u8, 0 or 128 | shape u32, collation u32 | count uvarint | ranges, without shape and collation |
//
// Invariants: the ranges of a multirange are sorted and not empty, and no two overlap or are adjacent. A range of a discrete
// type is normalized to an inclusive lower and an exclusive upper bound.
package ranges

import (
	"encoding/binary"

	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/vector"
)

// The flags of a range, also on the wire.
const (
	Empty byte = 1 << iota
	LowerInclusive
	UpperInclusive
	LowerInfinite
	UpperInfinite
	described byte = 1 << 7
)

// Bound is one end of a range.
type Bound struct {
	Value     *vector.Vector // that has it in its row Row; nil if there is no end
	Row       int
	Inclusive bool
	Lower     bool
}

// Range is a range between two bounds, or an empty one.
type Range struct {
	Empty        bool
	Lower, Upper Bound
}

// Order orders values, neither null.
type Order func(a *vector.Vector, i int, b *vector.Vector, j int) int

// Kind has the subtype and the order that the ranges of one type share.
type Kind struct {
	Subtype  *types.Type
	order    Order
	head     []byte // shape and collation, of a user's type
	discrete bool
}

// New makes the kind of a range or multirange type, whose subtype has the given order.
func New(t *types.Type, order Order) *Kind {
	k := &Kind{Subtype: t.Subtype, order: order, discrete: t.Discrete}
	if t.Schema != types.PgCatalog {
		k.head = binary.LittleEndian.AppendUint32(k.head, uint32(t.Subtype.Shape().OID))
		k.head = binary.LittleEndian.AppendUint32(k.head, uint32(t.SubOrder))
	}
	return k
}

const headSize = 8

// Described reads from a value of a user's type the shape and the collation of its subtype.
func Described(b []byte) (shape *types.Type, collation types.OID, ok bool) {
	if len(b) < 1+headSize || b[0]&described == 0 {
		return nil, 0, false
	}
	shape = types.ShapeOf(types.OID(binary.LittleEndian.Uint32(b[1:])))
	return shape, types.OID(binary.LittleEndian.Uint32(b[5:])), shape != nil
}

// FromShape returns a Kind that can decode and compare values, from the results of Described.
func FromShape(shape *types.Type, order Order) *Kind { return &Kind{Subtype: shape, order: order} }

func corrupt() error { return pgerr.New(pgerr.DataCorrupted, "range value is corrupt") }

// start skips the flags, and the description of a user-defined type.
func start(b []byte) (flags byte, rest []byte, ok bool) {
	if len(b) == 0 {
		return 0, nil, false
	}
	if b[0]&described == 0 {
		return b[0], b[1:], true
	}
	if len(b) < 1+headSize {
		return 0, nil, false
	}
	return b[0], b[1+headSize:], true
}

// Decode reads a range.
func (k *Kind) Decode(b []byte) (Range, error) { return k.DecodeTo(new(vector.Vector), b) }

// DecodeTo is like Decode, but overwrites room with the values of the bounds.
func (k *Kind) DecodeTo(room *vector.Vector, b []byte) (Range, error) {
	flags, rest, ok := start(b)
	if !ok {
		return Range{}, corrupt()
	}
	r, _, ok := k.bounds(room, flags, rest)
	if !ok {
		return Range{}, corrupt()
	}
	return r, nil
}

func (k *Kind) bounds(values *vector.Vector, flags byte, b []byte) (r Range, rest []byte, ok bool) {
	r = Range{Empty: flags&Empty != 0, Lower: Bound{Lower: true, Inclusive: flags&LowerInclusive != 0}, Upper: Bound{Inclusive: flags&UpperInclusive != 0}}
	if r.Empty || flags&(LowerInfinite|UpperInfinite) == LowerInfinite|UpperInfinite {
		return r, b, true
	}
	values.Init(k.Subtype, 2)
	if flags&LowerInfinite == 0 {
		if b, ok = values.DecodeDatum(0, b); !ok {
			return r, nil, false
		}
		r.Lower.Value = values
	}
	if flags&UpperInfinite == 0 {
		if b, ok = values.DecodeDatum(1, b); !ok {
			return r, nil, false
		}
		r.Upper.Value, r.Upper.Row = values, 1
	}
	return r, b, true
}

// Flags returns a range's flags, as in the wire format.
func (r *Range) Flags() byte {
	if r.Empty {
		return Empty
	}
	flags := byte(0)
	if r.Lower.Value == nil {
		flags |= LowerInfinite
	} else if r.Lower.Inclusive {
		flags |= LowerInclusive
	}
	if r.Upper.Value == nil {
		flags |= UpperInfinite
	} else if r.Upper.Inclusive {
		flags |= UpperInclusive
	}
	return flags
}

// Append appends the bytes of a range.
func (k *Kind) Append(dst []byte, r Range) []byte {
	if k.head == nil {
		return k.appendBounds(append(dst, r.Flags()), r)
	}
	return k.appendBounds(append(append(dst, r.Flags()|described), k.head...), r)
}

func (k *Kind) appendBounds(dst []byte, r Range) []byte {
	if r.Empty {
		return dst
	}
	for _, b := range []Bound{r.Lower, r.Upper} {
		if b.Value != nil {
			dst = vector.AppendDatum(dst, b.Value, b.Row)
		}
	}
	return dst
}

// List decodes the ranges of a multirange, or a single range, according to t.
func (k *Kind) List(t *types.Type, b []byte) ([]Range, error) {
	if t.IsMultirange() {
		return k.DecodeMulti(b)
	}
	r, err := k.Decode(b)
	return []Range{r}, err
}

// Value is the bytes of a value of a type: of a multirange, or of the range over all of list.
func (k *Kind) Value(t *types.Type, list []Range) []byte {
	if t.IsMultirange() {
		return k.AppendMulti(nil, list)
	}
	return k.Append(nil, Span(list))
}

// DecodeMulti reads a multirange.
func (k *Kind) DecodeMulti(b []byte) ([]Range, error) {
	_, rest, ok := start(b)
	if !ok {
		return nil, corrupt()
	}
	count, n := binary.Uvarint(rest)
	if n <= 0 || count > uint64(len(rest)) {
		return nil, corrupt()
	}
	rest = rest[n:]
	list := make([]Range, count)
	for i := range list {
		if len(rest) == 0 {
			return nil, corrupt()
		}
		if list[i], rest, ok = k.bounds(new(vector.Vector), rest[0], rest[1:]); !ok {
			return nil, corrupt()
		}
	}
	return list, nil
}

// AppendMulti appends the bytes of a multirange of ranges that Normal has made.
func (k *Kind) AppendMulti(dst []byte, list []Range) []byte {
	if k.head == nil {
		dst = append(dst, 0)
	} else {
		dst = append(append(dst, described), k.head...)
	}
	dst = binary.AppendUvarint(dst, uint64(len(list)))
	for _, r := range list {
		dst = k.appendBounds(append(dst, r.Flags()), r)
	}
	return dst
}
