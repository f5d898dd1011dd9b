package array

import (
	"encoding/binary"
	"math"
	"math/bits"

	"datapunk/types"
	"datapunk/types/vector"
)

// The functions in this file read and write single elements of an encoded array. PL/pgSQL loops do that for each element, which
// would take quadratic time if the array were decoded each time.

// place returns the offset of element k, and whether it is null. ok is false if b is not a valid array.
func place(b []byte, dims int, elem *types.Type, k int) (at int, null, ok bool) {
	at = 6 + 8*dims
	before := k // datums ahead of it
	if b[1]&1 != 0 {
		n := 1
		for i := range dims {
			n *= int(binary.LittleEndian.Uint32(b[6+8*i:]))
		}
		if len(b) < at+(n+7)/8 {
			return 0, false, false
		}
		nulls := b[at:]
		if nulls[k/8]&(1<<(k%8)) != 0 {
			return 0, true, true
		}
		for i := range k / 8 {
			before -= bits.OnesCount8(nulls[i])
		}
		before -= bits.OnesCount8(nulls[k/8] & (1<<(k%8) - 1))
		at += (n + 7) / 8
	}
	phys := elem.Root().Phys
	switch width := phys.Width(); {
	case width > 0:
		at += before * width
	case phys != types.Bytes:
		return 0, false, false
	default:
		for range before {
			length, n := binary.Uvarint(b[min(at, len(b)):])
			if n <= 0 {
				return 0, false, false
			}
			at += n + int(length)
		}
	}
	return at, false, at <= len(b)
}

// find is the number of an element in row-major order, or -1. There are as many subscripts as dimensions, or none fits.
func find(b []byte, subscripts []int32) int {
	if len(b) < 6 || len(subscripts) == 0 || len(subscripts) != int(b[0]) || len(b) < 6+8*len(subscripts) {
		return -1
	}
	k := 0
	for i, s := range subscripts {
		length, lower := int32(binary.LittleEndian.Uint32(b[6+8*i:])), int32(binary.LittleEndian.Uint32(b[10+8*i:]))
		n := int64(s) - int64(lower)
		if n < 0 || n >= int64(length) {
			return -1
		}
		k = k*int(length) + int(n)
	}
	return k
}

// Element sets row i of out to the element with the given subscripts, null if there is none. done is false if the array
// has to be decoded for it.
func Element(b []byte, elem *types.Type, subscripts []int32, out *vector.Vector, i int) (done bool) {
	k := find(b, subscripts)
	if k < 0 {
		out.SetNull(i)
		return len(b) >= 6
	}
	at, null, ok := place(b, len(subscripts), elem, k)
	if !ok || null {
		out.SetNull(i)
		return ok
	}
	_, ok = out.DecodeDatum(i, b[at:])
	return ok
}

// Store sets row i of out to an array with one element replaced. done is false where that changes more than its bytes.
func Store(b []byte, elem *types.Type, subscripts []int32, value *vector.Vector, row int, out *vector.Vector, i int) (done bool) {
	k := find(b, subscripts)
	if k < 0 || value.Null(row) || elem.Root().Phys.Width() == 0 {
		return false
	}
	at, null, ok := place(b, len(subscripts), elem, k)
	if !ok || null {
		return false
	}
	out.SetBytes(i, b)
	vector.AppendDatum(out.Bytes(i)[:at], value, row)
	return true
}

// Cut sets row i of out to a[low:high] of an array of one dimension, both ends within it. done is false where nulls are in
// the way.
func Cut(b []byte, elem *types.Type, low, high int32, out *vector.Vector, i int) (done bool) {
	if len(b) < oneDim || b[0] != 1 || b[1] != 0 {
		return false
	}
	lower := int64(int32(binary.LittleEndian.Uint32(b[10:])))
	from, to := int64(low)-lower, int64(high)-lower+1
	if from < 0 || from >= to || to > int64(binary.LittleEndian.Uint32(b[6:])) {
		return false
	}
	first, _, ok := place(b, 1, elem, int(from))
	end := len(b)
	if ok && to < int64(binary.LittleEndian.Uint32(b[6:])) {
		end, _, ok = place(b, 1, elem, int(to))
	}
	if !ok || first > end {
		return false
	}
	var header [oneDim]byte
	out.SetConcatenated(i, AppendHeader(header[:0], types.OID(binary.LittleEndian.Uint32(b[2:])), []Dim{{int32(to - from), 1}}, false), b[first:end])
	return true
}

// oneDim is the header size of a one-dimensional array without nulls.
const oneDim = 14

// Push sets row i of out to a one-dimensional array with an element prepended or appended. done is false if nulls are involved,
// or the array is empty.
func Push(b []byte, value *vector.Vector, row int, front bool, out *vector.Vector, i int) (done bool) {
	if len(b) < oneDim || b[0] != 1 || b[1] != 0 || value.Null(row) {
		return false
	}
	dim := Dim{int32(binary.LittleEndian.Uint32(b[6:])) + 1, int32(binary.LittleEndian.Uint32(b[10:]))}
	if _, err := Count([]Dim{dim}); err != nil || front && dim.Lower == math.MinInt32 {
		return false // the general path reports the error
	}
	var small [64]byte
	if front {
		out.SetConcatenated(i, vector.AppendDatum(append(small[:0], b[:oneDim]...), value, row), b[oneDim:])
	} else {
		out.SetConcatenated(i, b, vector.AppendDatum(small[:0], value, row))
	}
	binary.LittleEndian.PutUint32(out.Bytes(i)[6:], uint32(dim.Length))
	return true
}
