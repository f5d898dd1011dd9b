package hash

import (
	"bytes"
	"slices"

	"datapunk/types"
	"datapunk/types/vector"
)

// unsure stands for a row whose key must be compared as its type has it.
const unsure = -2

// cachedSlots is about how many slots stay in the processor's cache.
const cachedSlots = 1 << 16

// Firsts is First for many keys: it writes the first row equal to each of sel's to out. In a table larger than the processor's
// cache each look is a wait for memory. They are made in loops that do little else, so that the waits overlap.
func (t *Table) Firsts(keys []*vector.Vector, sel []int32, hashes []uint64, out []int32) []int32 {
	out = slices.Grow(out[:0], len(sel))[:len(sel)]
	if len(t.slots) > cachedSlots { // this loop only asks for their memory: it has no branch that could be foretold wrongly
		for k, i := range sel {
			out[k] = int32(t.slots[hashes[i]&t.mask])
		}
	}
	for k, i := range sel {
		out[k] = t.head(hashes[i])
	}
	for c, v := range keys {
		t.compareBits(v, t.Keys.Cols[c], sel, out)
	}
	for k, i := range sel {
		if out[k] == unsure {
			out[k] = t.First(keys, int(i), hashes[i])
		}
	}
	return out
}

// compareBits makes rows unsure whose key in a column does not lie in memory as the given one does. Those that do are equal.
func (t *Table) compareBits(v, in *vector.Vector, sel, out []int32) {
	if v.Const {
		doubt(out)
		return
	}
	if len(v.Nulls) > 0 || len(in.Nulls) > 0 {
		for k, i := range sel {
			if row := out[k]; row >= 0 && (v.Null(int(i)) || in.Null(int(row))) {
				out[k] = unsure
			}
		}
	}
	switch v.Phys() {
	case types.Bool:
		compareWords[uint8](v, in, sel, out)
	case types.Int16:
		compareWords[uint16](v, in, sel, out)
	case types.Int32, types.Float32:
		compareWords[uint32](v, in, sel, out)
	case types.Int64, types.Float64:
		compareWords[uint64](v, in, sel, out)
	case types.Bytes:
		x, y := vector.Of[vector.View](v), vector.Of[vector.View](in)
		for k, i := range sel {
			row := out[k]
			if row < 0 {
				continue
			}
			a, b := &x[i], &y[row]
			if a.Len != b.Len || a.Prefix != b.Prefix || a.Len > 4 && !bytes.Equal(v.Bytes(int(i)), in.Bytes(int(row))) {
				out[k] = unsure
			}
		}
	case types.Numeric:
		x, s, ok := v.Scaled()
		y, t, and := in.Scaled()
		if !ok || !and || s != t {
			doubt(out)
			return
		}
		for k, i := range sel {
			if row := out[k]; row >= 0 && x[i] != y[row] {
				out[k] = unsure
			}
		}
	default:
		doubt(out)
	}
}

func compareWords[T uint8 | uint16 | uint32 | uint64](v, in *vector.Vector, sel, out []int32) {
	x, y := vector.Of[T](v), vector.Of[T](in)
	for k, i := range sel {
		if row := out[k]; row >= 0 && x[i] != y[row] {
			out[k] = unsure
		}
	}
}

func doubt(out []int32) {
	for k, row := range out {
		if row >= 0 {
			out[k] = unsure
		}
	}
}
