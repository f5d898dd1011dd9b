package kernel

import (
	"bytes"

	"datapunk/types"
	"datapunk/types/ranges"
	"datapunk/types/vector"
)

// Ranges returns the ranges.Kind of a range or multirange type.
func Ranges(t *types.Type) *ranges.Kind {
	return ranges.New(t, ranges.Order(Comparer(t.Subtype, t.SubOrder)))
}

// ranged finds the Kind by which values of a type are compared: the type's own or, if the type is only a shape, the one that
// each value describes.
type ranged struct {
	t    *types.Type
	kind *ranges.Kind
}

func newRanged(t *types.Type) ranged {
	if t.Subtype == nil {
		return ranged{t: t}
	}
	return ranged{t, Ranges(t)}
}

// list reads the ranges of a value; without a kind it cannot be read.
func (r ranged) list(b []byte) (*ranges.Kind, []ranges.Range) {
	k := r.kind
	if k == nil {
		shape, collation, ok := ranges.Described(b)
		if !ok {
			return nil, nil
		}
		k = ranges.FromShape(shape, ranges.Order(Comparer(shape, collation)))
	}
	list, err := k.List(r.t, b)
	if err != nil {
		return nil, nil
	}
	return k, list
}

// rangeOrder compares ranges or multiranges.
func rangeOrder(t *types.Type) Compare {
	r := newRanged(t)
	return func(a *vector.Vector, i int, b *vector.Vector, j int) int {
		k, x := r.list(a.Bytes(i))
		l, y := r.list(b.Bytes(j))
		switch {
		case k == nil || l == nil:
			return bytes.Compare(a.Bytes(i), b.Bytes(j))
		case t.IsMultirange():
			return k.CompareMulti(x, y)
		}
		return k.Compare(x[0], y[0])
	}
}

func (r ranged) hash(b []byte) uint64 {
	k, list := r.list(b)
	if k == nil {
		return mix(3)
	}
	h := uint64(len(list))
	for _, x := range list {
		h = mix(h*31 + uint64(x.Flags()))
		for _, b := range []ranges.Bound{x.Lower, x.Upper} {
			if b.Value != nil {
				var bounds [2]uint64
				Hash(b.Value, []int32{int32(b.Row)}, bounds[:], true, r.t.SubOrder)
				h = mix(h*31 + bounds[b.Row])
			}
		}
	}
	return h
}
