package parquet

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
)

// maxBoundBytes limits the minimum and maximum that a footer states.
const maxBoundBytes = 4096

// statistics describes the values of a column chunk. The bounds are nil until there is a value.
type statistics struct {
	min, max []byte
	nulls    int64
}

// widenBounds includes PLAIN-encoded values in the bounds.
func (s *sink) widenBounds(plain []byte) {
	low, high := s.min, s.max
	for len(plain) > 0 {
		var value []byte
		if value, plain = s.cut(plain); s.physical == typeByteArray {
			value = value[4:min(len(value), 4+maxBoundBytes+1)]
		}
		switch {
		case low == nil:
			low, high = value, value
		case s.compare(value, high) > 0:
			high = value
		case s.compare(value, low) < 0:
			low = value
		}
	}
	s.min, s.max = bytes.Clone(low), bytes.Clone(high)
}

// compare orders two values as Parquet does for their type. NaN is the least.
func (e *element) compare(a, b []byte) int {
	switch le := binary.LittleEndian; {
	case e.physical == typeInt32:
		return cmp.Compare(int32(le.Uint32(a)), int32(le.Uint32(b)))
	case e.physical == typeInt64:
		return cmp.Compare(int64(le.Uint64(a)), int64(le.Uint64(b)))
	case e.physical == typeFloat || e.physical == typeDouble:
		return cmp.Compare(plainFloat(a), plainFloat(b))
	case e.logical.id == logicalDecimal && a[0] != b[0]:
		return cmp.Compare(int8(a[0]), int8(b[0]))
	}
	return bytes.Compare(a, b)
}

func plainFloat(b []byte) float64 {
	if len(b) == 4 {
		return float64(math.Float32frombits(binary.LittleEndian.Uint32(b)))
	}
	return math.Float64frombits(binary.LittleEndian.Uint64(b))
}

// encodeStatistics returns the chunk's Statistics. A chunk with NaN has no bounds, since readers disagree about its order.
func (s *sink) encodeStatistics() thriftFields {
	f := thriftFields{3: s.nulls, 6: nil}
	if s.min == nil || max(len(s.min), len(s.max)) > maxBoundBytes {
		return f
	}
	if s.physical == typeFloat || s.physical == typeDouble {
		if math.IsNaN(plainFloat(s.min)) {
			return f
		}
		if plainFloat(s.min) == 0 { // the format asks for -0 and +0
			s.min[len(s.min)-1] = 0x80
		}
		if plainFloat(s.max) == 0 {
			clear(s.max)
		}
	}
	f[5], f[6] = string(s.max), string(s.min)
	if s.physical < typeByteArray { // the deprecated fields, which have a signed order
		f[1], f[2] = f[5], f[6]
	}
	return f
}
