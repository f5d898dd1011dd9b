package hash

import (
	"math/bits"

	"datapunk/types"
	"datapunk/types/vector"
)

// dense finds the rows of whole numbers that lie close together, as keys of tables do. Each number has a bit, and the bits before
// its own say which of the keys it is. That takes a fraction of the memory of slots, and rows in the order of their keys read it in
// order.
type dense struct {
	least  int64
	beyond uint64 // the first distance from least that is no key's: its bit is there, and clear
	words  []denseWord
	heads  []int32 // by key: its last row
}

type denseWord struct{ bits, before uint32 }

// mostBitsPerRow is how many numbers there may be for each row, and freeBits for the table as such.
const mostBitsPerRow, freeBits = 64, 1 << 12

// newDense links the n rows of a column by next, unless they are no such numbers, or some are null.
func newDense(v *vector.Vector, n int, next []int32) *dense {
	switch v.Phys() {
	case types.Int16:
		return denseOf(vector.Of[int16](v)[:n], v.Nulls, next)
	case types.Int32:
		return denseOf(vector.Of[int32](v)[:n], v.Nulls, next)
	case types.Int64:
		return denseOf(vector.Of[int64](v)[:n], v.Nulls, next)
	}
	return nil
}

func denseOf[T integer](values []T, nulls vector.Bitmap, next []int32) *dense {
	if len(values) == 0 || nulls.Any() {
		return nil
	}
	least, greatest := values[0], values[0]
	for _, x := range values {
		least, greatest = min(least, x), max(greatest, x)
	}
	span := uint64(greatest) - uint64(least)
	if span > freeBits+mostBitsPerRow*uint64(len(values)) {
		return nil
	}
	d := &dense{least: int64(least), beyond: span + 1, words: make([]denseWord, (span+1)/32+1)}
	for _, x := range values {
		at := uint64(x) - uint64(least)
		d.words[at/32].bits |= 1 << (at % 32)
	}
	keys := 0
	for i := range d.words {
		d.words[i].before = uint32(keys)
		keys += bits.OnesCount32(d.words[i].bits)
	}
	d.heads = make([]int32, keys+1) // the last one is read for numbers that are not there
	for i := range d.heads {
		d.heads[i] = -1
	}
	for row, x := range values {
		key, _ := d.key(uint64(x) - uint64(least))
		next[row], d.heads[key] = d.heads[key], int32(row)
	}
	return d
}

// key tells which key is at a distance from the least one. there is 1, or 0 if none is.
func (d *dense) key(at uint64) (key, there uint32) {
	w := d.words[at/32]
	return w.before + uint32(bits.OnesCount32(w.bits&(1<<(at%32)-1))), w.bits >> (at % 32) & 1
}

// firsts writes the last row of each of sel's keys to out, or -1. What it writes for a null means nothing.
func (d *dense) firsts(v *vector.Vector, sel, out []int32) {
	switch v.Phys() {
	case types.Int16:
		denseFirsts(d, vector.Of[int16](v), v.Mask(), sel, out)
	case types.Int32:
		denseFirsts(d, vector.Of[int32](v), v.Mask(), sel, out)
	default:
		denseFirsts(d, vector.Of[int64](v), v.Mask(), sel, out)
	}
}

func denseFirsts[T integer](d *dense, values []T, mask int, sel, out []int32) {
	least, beyond, heads := uint64(d.least), d.beyond, d.heads
	out = out[:len(sel)]
	for k, i := range sel {
		key, there := d.key(min(uint64(values[int(i)&mask])-least, beyond))
		out[k] = heads[key] | int32(there-1)
	}
}

func (d *dense) size() int64 {
	if d == nil {
		return 0
	}
	return 8*int64(len(d.words)) + 4*int64(len(d.heads))
}
