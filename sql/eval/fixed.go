package eval

import (
	"bytes"
	"slices"

	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// Values of some types are arrays of a fixed length, numbered from 0: a name of 64 bytes, a point or line
// of floats, a segment or box of points.

// nameLength is the size of a name in bytes, including the zero padding.
const nameLength = 64

// fixed gives an element of such an array, or the array with another one.
func (s *subscript) fixed(v, value *vector.Vector, at []int32, i int) error {
	if v.Null(i) {
		s.out.SetNull(i)
		return nil
	}
	b, size := v.Bytes(i), int(s.arrayType.Elem.Len)
	if s.arrayType == types.Name {
		b = append(slices.Clone(b), make([]byte, nameLength-len(b))...)
	}
	within := len(at) == 1 && at[0] >= 0 && int(at[0]) < len(b)/size
	switch {
	case s.slice && value != nil:
		return pgerr.New(pgerr.FeatureNotSupported, "updates on slices of fixed-length arrays not implemented")
	case s.slice:
		return pgerr.New(pgerr.FeatureNotSupported, "slices of fixed-length arrays not implemented")
	case value == nil && !within:
		s.out.SetNull(i)
		return nil
	case value == nil:
		return format.ParseBinary(nil, s.arrayType.Elem, -1, b[int(at[0])*size:][:size], &s.out, i)
	case len(at) != 1:
		return pgerr.New(pgerr.ArraySubscriptError, "wrong number of array subscripts")
	case !within:
		return pgerr.New(pgerr.ArraySubscriptError, "array subscript out of range")
	}
	if !value.Null(i) {
		element, err := format.AppendBinary(nil, nil, value, i)
		if err != nil {
			return err
		}
		b = slices.Clone(b)
		copy(b[int(at[0])*size:], element)
	}
	if s.arrayType == types.Name {
		b, _, _ = bytes.Cut(b, []byte{0})
	}
	s.out.SetBytes(i, b)
	return nil
}
