// Package array encodes PostgreSQL arrays as bytes. They may have several dimensions, arbitrary lower bounds and null elements.
//
// An array value is
//
//	| ndim u8 | flags u8 | element OID u32 | ndim × (length i32, lower bound i32) | null bitmap | datums |
//
// Numbers are little-endian. Flag 1 means that the null bitmap is present: one bit for each element, set for null, padded to
// whole bytes. The datums are encoded by vector.AppendDatum, in row-major order and without the nulls. An empty array has ndim
// 0. int2vector and oidvector use the same encoding.
package array

import (
	"encoding/binary"
	"slices"

	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/vector"
)

// MaxDims is the number of dimensions an array may have.
const MaxDims = 6

// maxElements is PostgreSQL's MaxArraySize, for 8-byte datums.
const maxElements = 134217727

// elementBytes is the maximum memory of a decoded element, apart from its heap.
const elementBytes = 16

// Dim is one dimension of an array: its length and its lower bound.
type Dim struct{ Length, Lower int32 }

// Array is a decoded array. Elems holds all elements in row-major order.
type Array struct {
	Dims  []Dim
	Elem  types.OID
	Elems *vector.Vector
	N     int
	left  int // bytes of elements that were replaced
}

// Count is the number of elements of the dimensions, or an error past the limit.
func Count(dims []Dim) (int, error) {
	if len(dims) == 0 {
		return 0, nil
	}
	if len(dims) > MaxDims {
		return 0, pgerr.Newf(pgerr.ProgramLimitExceeded, "number of array dimensions (%d) exceeds the maximum allowed (%d)", len(dims), MaxDims)
	}
	n := int64(1)
	for _, d := range dims {
		n *= int64(d.Length)
		if n > maxElements {
			return 0, pgerr.Newf(pgerr.ProgramLimitExceeded, "array size exceeds the maximum allowed (%d)", maxElements)
		}
		if int64(d.Lower)+int64(d.Length) > 1<<31-1 {
			return 0, pgerr.Newf(pgerr.ProgramLimitExceeded, "array lower bound is too large: %d", d.Lower)
		}
	}
	return int(n), nil
}

// Append appends the bytes of an array of rows of v, which has the element type:
// row rows[k] is element k. dims must have that many elements; with none, or no
// element, the array is empty.
func Append(dst []byte, elem types.OID, dims []Dim, v *vector.Vector, rows []int32) []byte {
	if len(rows) == 0 {
		dims = nil
	}
	anyNull := false
	for _, r := range rows {
		anyNull = anyNull || v.Null(int(r))
	}
	dst = AppendHeader(dst, elem, dims, anyNull)
	if anyNull {
		start := len(dst)
		dst = append(dst, make([]byte, (len(rows)+7)/8)...)
		for k, r := range rows {
			if v.Null(int(r)) {
				dst[start+k/8] |= 1 << (k % 8)
			}
		}
	}
	if len(rows) > many { // at once, since a large array would be copied many times as it grows
		dst = slices.Grow(dst, datumBytes(v, rows))
	}
	for _, r := range rows {
		if !v.Null(int(r)) {
			dst = vector.AppendDatum(dst, v, int(r))
		}
	}
	return dst
}

// many is the number of elements from which computing their size in advance pays off.
const many = 1 << 12

// datumBytes estimates the encoded size of some rows.
func datumBytes(v *vector.Vector, rows []int32) int {
	if width := v.Phys().Width(); width > 0 {
		return width * len(rows)
	}
	if v.Phys() != types.Bytes {
		return 0
	}
	n := 0
	for _, r := range rows {
		if !v.Null(int(r)) {
			n += v.Len(int(r)) + 1
		}
	}
	return n
}

// AppendHeader appends the part of an array's encoding that precedes the elements.
func AppendHeader(dst []byte, elem types.OID, dims []Dim, anyNull bool) []byte {
	flags := byte(0)
	if anyNull {
		flags = 1
	}
	dst = append(dst, byte(len(dims)), flags)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(elem))
	for _, d := range dims {
		dst = binary.LittleEndian.AppendUint32(dst, uint32(d.Length))
		dst = binary.LittleEndian.AppendUint32(dst, uint32(d.Lower))
	}
	return dst
}

// AppendListHead appends all that precedes the datums of a one-dimensional array of n elements.
func AppendListHead(dst []byte, elem types.OID, n int, nulls vector.Bitmap) []byte {
	anyNull := nulls.Any()
	if dst = AppendHeader(dst, elem, []Dim{{int32(n), 1}}, anyNull); anyNull {
		start := len(dst)
		dst = append(dst, make([]byte, (n+7)/8)...)
		for k := range nulls.Below(n) {
			dst[start+k/8] |= 1 << (k % 8)
		}
	}
	return dst
}

// FromVector makes a one-dimensional array of all rows 0 to n-1 of v.
func FromVector(elem types.OID, v *vector.Vector, n int) []byte {
	return Append(nil, elem, []Dim{{int32(n), 1}}, v, vector.Sequence(nil, n))
}

// Header reads the dimensions without the elements.
func Header(b []byte) (elem types.OID, dims []Dim, ok bool) {
	if len(b) < 6 || len(b) < 6+8*int(b[0]) {
		return 0, nil, false
	}
	elem = types.OID(binary.LittleEndian.Uint32(b[2:]))
	if b[0] > 0 {
		dims = make([]Dim, b[0])
	}
	for i := range dims {
		dims[i] = Dim{int32(binary.LittleEndian.Uint32(b[6+8*i:])), int32(binary.LittleEndian.Uint32(b[10+8*i:]))}
	}
	return elem, dims, true
}

func corrupt() error { return pgerr.New(pgerr.DataCorrupted, "array value is corrupt") }

// Decode decodes an array with elements of type elem. If elem is nil, it uses the built-in type that the value names.
func Decode(b []byte, elem *types.Type) (*Array, error) {
	a := &Array{}
	if err := a.Read(b, elem); err != nil {
		return nil, err
	}
	return a, nil
}

// Read is like Decode, but reuses the memory of a.
func (a *Array) Read(b []byte, elem *types.Type) error {
	oid, dims, ok := Header(b)
	if !ok {
		return corrupt()
	}
	n, err := Count(dims)
	if err != nil {
		return err
	}
	if elem == nil { // a catalog column of type anyarray
		if elem = types.Builtin(oid); elem == nil {
			return pgerr.Unsupported("this function on a value of type anyarray with elements of a user-defined type").WithHint("Cast it to text first.")
		}
	}
	if a.Elems == nil {
		a.Elems = new(vector.Vector)
	}
	if n > a.Elems.Cap() {
		if err := budget.Check(elementBytes*int64(n) + int64(len(b))); err != nil {
			return err
		}
	}
	a.Elems.Init(elem, n)
	a.Dims, a.Elem, a.N = dims, oid, n
	return DecodeInto(a.Elems, 0, b)
}

// Len returns the number of elements of an encoded array.
func Len(b []byte) int {
	n, _, _, _ := parts(b)
	return n
}

// DecodeInto writes the elements of an array to v from row at on. These rows must exist, and not be null.
func DecodeInto(v *vector.Vector, at int, b []byte) error {
	n, nulls, rest, ok := parts(b)
	if ok && nulls == nil && at == 0 {
		_, ok = v.DecodeDatums(n, rest)
		n = 0
	}
	for i := 0; i < n && ok; i++ {
		if nulls != nil && nulls[i/8]&(1<<(i%8)) != 0 {
			v.SetNull(at + i)
		} else {
			rest, ok = v.DecodeDatum(at+i, rest)
		}
	}
	if !ok {
		return corrupt()
	}
	return nil
}

// Pieces appends the encoded bytes of each element, or nil for a null. They point into b.
func Pieces(dst [][]byte, b []byte, elem *types.Type) ([][]byte, error) {
	n, nulls, rest, ok := parts(b)
	for i := 0; i < n && ok; i++ {
		if nulls != nil && nulls[i/8]&(1<<(i%8)) != 0 {
			dst = append(dst, nil)
			continue
		}
		size := vector.DatumLen(elem.Phys, rest)
		if ok = size >= 0; ok {
			dst, rest = append(dst, rest[:size:size]), rest[size:]
		}
	}
	if !ok {
		return nil, corrupt()
	}
	return dst, nil
}

// parts splits an array into its element count, its null bitmap if it has one, and its datums.
func parts(b []byte) (n int, nulls, datums []byte, ok bool) {
	if len(b) < 6 || len(b) < 6+8*int(b[0]) {
		return 0, nil, nil, false
	}
	datums = b[6+8*int(b[0]):]
	n = min(int(b[0]), 1)
	for i := range int(b[0]) {
		n *= int(binary.LittleEndian.Uint32(b[6+8*i:]))
	}
	if b[1]&1 != 0 {
		size := (n + 7) / 8
		if len(datums) < size {
			return 0, nil, nil, false
		}
		nulls, datums = datums[:size], datums[size:]
	}
	return n, nulls, datums, true
}

// Bytes encodes the array again.
func (a *Array) Bytes() []byte {
	if a.N > 0 && !a.Elems.Const && !a.Elems.Nulls.Any() {
		return vector.AppendDatums(AppendHeader(nil, a.Elem, a.Dims, false), a.Elems, a.N)
	}
	return Append(nil, a.Elem, a.Dims, a.Elems, vector.Sequence(nil, a.N))
}

// At returns the place of the element with the given subscripts, or -1.
func (a *Array) At(subscripts []int32) int {
	if len(subscripts) != len(a.Dims) || len(a.Dims) == 0 {
		return -1
	}
	place := 0
	for i, d := range a.Dims {
		k := int64(subscripts[i]) - int64(d.Lower)
		if k < 0 || k >= int64(d.Length) {
			return -1
		}
		place = place*int(d.Length) + int(k)
	}
	return place
}
