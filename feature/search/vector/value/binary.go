package value

import (
	"cmp"
	"encoding/binary"
	"slices"

	"datapunk/internal/pgerr"
)

var be, le = binary.BigEndian, binary.LittleEndian

// appendSwapped appends elements in the other byte order.
func (t *Type) appendSwapped(dst, src []byte) []byte {
	for dst = slices.Grow(dst, len(src)); len(src) > 0; src = src[t.width:] {
		if t.width == 2 {
			dst = be.AppendUint16(dst, le.Uint16(src))
		} else {
			dst = be.AppendUint32(dst, le.Uint32(src))
		}
	}
	return dst
}

func checkLength(have, want int) error {
	switch {
	case have < want:
		return pgerr.New(pgerr.ProtocolViolation, "insufficient data left in message")
	case have > want:
		return pgerr.New(pgerr.InvalidBinaryRepresentation, "incorrect binary data format")
	}
	return nil
}

func checkUnused(field int32) error {
	if field != 0 {
		return pgerr.Newf(pgerr.DataException, "expected unused to be 0, not %d", field)
	}
	return nil
}

func (t *Type) receiveDense(wire string) (string, error) {
	const header = 4
	b := readOnly(wire)
	if len(b) < header {
		return "", checkLength(len(b), header)
	}
	n := int(int16(be.Uint16(b)))
	if err := cmp.Or(t.CheckDims(n), checkUnused(int32(int16(be.Uint16(b[2:])))), checkLength(len(b), header+n*t.width)); err != nil {
		return "", err
	}
	v, err := t.Make(t.Floats(nil, t.appendSwapped(nil, b[header:])))
	return string(v), err
}

func (t *Type) sendDense(dst []byte, v string) []byte {
	return t.appendSwapped(append(be.AppendUint16(dst, uint16(len(v)/t.width)), 0, 0), readOnly(v))
}

func receiveSparse(wire string) (string, error) {
	const header = 12
	t, b := Sparsevec, readOnly(wire)
	if len(b) < header {
		return "", checkLength(len(b), header)
	}
	dims, n := int(int32(be.Uint32(b))), int(int32(be.Uint32(b[4:])))
	switch err := cmp.Or(t.CheckDims(dims), checkNonZero(n)); {
	case err != nil:
		return "", err
	case n < 0:
		return "", pgerr.New(pgerr.DataException, "sparsevec cannot have negative number of elements")
	case n > dims:
		return "", pgerr.New(pgerr.ProgramLimitExceeded, "sparsevec cannot have more elements than dimensions")
	}
	if err := cmp.Or(checkUnused(int32(be.Uint32(b[8:]))), checkLength(len(b), header+8*n)); err != nil {
		return "", err
	}
	v := t.appendSwapped(t.appendSwapped(nil, b[:4]), b[header:])
	s := DecodeSparse(v)
	err := s.checkIndices()
	for _, x := range s.Values {
		if err = cmp.Or(err, t.checkElement(x)); err == nil && x == 0 {
			err = pgerr.New(pgerr.DataException, "binary representation of sparsevec cannot contain zero values")
		}
	}
	return string(v), err
}

func sendSparse(dst []byte, v string) []byte {
	s := DecodeSparse(readOnly(v))
	dst = be.AppendUint32(be.AppendUint32(be.AppendUint32(dst, uint32(s.Dims)), uint32(len(s.Indices))), 0)
	return Sparsevec.appendSwapped(dst, readOnly(v)[4:])
}
