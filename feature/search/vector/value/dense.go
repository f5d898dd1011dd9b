// Package value has the stored, text and binary forms of pgvector's types (docs/format/vector.md), and their distances.
package value

import (
	"encoding/binary"
	"math"
	"slices"
	"unsafe"

	"datapunk/internal/pgerr"
	"datapunk/internal/simd/distance"
	"datapunk/types/format"

	"github.com/x448/float16"
)

// Type is vector, halfvec or sparsevec.
type Type struct {
	Name    string
	MaxDims int
	width   int // of an element
}

// The types.
var (
	Vector    = &Type{"vector", 16_000, 4}
	Halfvec   = &Type{"halfvec", 16_000, 2}
	Sparsevec = &Type{"sparsevec", 1_000_000_000, 4}
)

// View returns the little-endian words in b, without a copy.
func View[T float32 | int32](b []byte) []T {
	return unsafe.Slice((*T)(unsafe.Pointer(unsafe.SliceData(b))), len(b)/4)
}

// Bytes is the inverse of View.
func Bytes[T float32 | int32](x []T) []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(x))), 4*len(x))
}

func readOnly(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }

// Dims returns the number of dimensions of a value.
func (t *Type) Dims(v []byte) int {
	if t == Sparsevec {
		return DecodeSparse(v).Dims
	}
	return len(v) / t.width
}

// CheckDims rejects a number of dimensions that the type cannot have.
func (t *Type) CheckDims(n int) error {
	switch {
	case n < 1:
		return pgerr.Newf(pgerr.DataException, "%s must have at least 1 dimension", t.Name)
	case n > t.MaxDims:
		return pgerr.Newf(pgerr.ProgramLimitExceeded, "%s cannot have more than %d dimensions", t.Name, t.MaxDims)
	}
	return nil
}

// SameDims rejects operands of different sizes.
func (t *Type) SameDims(a, b int) error {
	if a != b {
		return pgerr.Newf(pgerr.DataException, "different %s dimensions %d and %d", t.Name, a, b)
	}
	return nil
}

// Expect checks a number of dimensions against a type modifier.
func Expect(mod int32, n int) error {
	if mod != -1 && int(mod) != n {
		return pgerr.Newf(pgerr.DataException, "expected %d dimensions, not %d", mod, n)
	}
	return nil
}

// Floats returns all elements of a value, which must not be changed. It may use the memory of scratch.
func (t *Type) Floats(scratch *[]float32, v []byte) []float32 {
	if t == Vector {
		return View[float32](v)
	}
	if scratch == nil {
		scratch = new([]float32)
	}
	n := t.Dims(v)
	x := slices.Grow((*scratch)[:0], n)[:n]
	if *scratch = x; t == Halfvec {
		for i := distance.DecodeHalves(x, v); i < n; i++ {
			x[i] = float16.Frombits(le.Uint16(v[2*i:])).Float32()
		}
		return x
	}
	clear(x)
	s := DecodeSparse(v)
	for i, at := range s.Indices {
		x[at] = s.Values[i]
	}
	return x
}

// Round rounds to the precision of the type.
func (t *Type) Round(x float32) float32 {
	if t == Halfvec {
		return float16.Fromfloat32(x).Float32()
	}
	return x
}

// IsInf reports whether x is infinite.
func IsInf(x float32) bool { return x > math.MaxFloat32 || x < -math.MaxFloat32 }

func (t *Type) checkElement(x float32) error {
	switch {
	case x != x:
		return pgerr.Newf(pgerr.DataException, "NaN not allowed in %s", t.Name)
	case IsInf(x):
		return pgerr.Newf(pgerr.DataException, "infinite value not allowed in %s", t.Name)
	case t == Halfvec && IsInf(t.Round(x)):
		return t.outOfRange(string(appendElement(nil, x)))
	}
	return nil
}

func (t *Type) outOfRange(text string) error {
	return pgerr.Newf(pgerr.NumericValueOutOfRange, "\"%s\" is out of range for type %s", text, t.Name)
}

func appendElement(dst []byte, x float32) []byte { return format.AppendFloat(dst, float64(x), 32, 1) }

// Make returns the value with the given elements. It may share their memory.
func (t *Type) Make(x []float32) ([]byte, error) {
	if err := t.CheckDims(len(x)); err != nil {
		return nil, err
	}
	for _, e := range x {
		if err := t.checkElement(e); err != nil {
			return nil, err
		}
	}
	switch t {
	case Vector:
		return Bytes(x), nil
	case Halfvec:
		v := make([]byte, 0, 2*len(x))
		for _, e := range x {
			v = binary.LittleEndian.AppendUint16(v, float16.Fromfloat32(e).Bits())
		}
		return v, nil
	}
	s := Sparse{Dims: len(x)}
	for i, e := range x {
		s.add(int32(i), e)
	}
	return s.Encode(), checkNonZero(len(s.Values))
}

// Norm returns the Euclidean norm.
func Norm(x []float32) float64 {
	var sum float64
	for _, e := range x {
		sum += float64(e) * float64(e)
	}
	return math.Sqrt(sum)
}

// Normalized returns a copy of x with norm 1, or zeros and false.
func Normalized(x []float32) (unit []float32, ok bool) {
	norm, unit := Norm(x), make([]float32, len(x))
	if norm == 0 {
		return unit, false
	}
	for i, e := range x {
		unit[i] = float32(float64(e) / norm)
	}
	return unit, true
}
