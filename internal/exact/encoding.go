package exact

import (
	"encoding/binary"
	"math"
	"math/big"
)

// Append appends the sum as it travels between nodes, in little-endian order:
//
//	number of terms u16 | length of the text u16 | terms f64 … | a further term as hexadecimal text, if any
func (s *Sum) Append(dst []byte) []byte {
	terms, text := append(make([]float64, 0, 8), s.hi), ""
	if s.lo != 0 {
		terms = append(terms, s.lo)
	}
	if r := s.rest; r != nil {
		if terms = append(append(terms, r.terms...), r.special); r.extreme != nil {
			text = r.extreme.Text('p', 0)
		}
	}
	dst = binary.LittleEndian.AppendUint16(dst, uint16(len(terms)))
	dst = binary.LittleEndian.AppendUint16(dst, uint16(len(text)))
	for _, x := range terms {
		dst = binary.LittleEndian.AppendUint64(dst, math.Float64bits(x))
	}
	return append(dst, text...)
}

// MergeEncoded adds a sum that Append wrote, and returns the bytes after it.
func (s *Sum) MergeEncoded(src []byte) (rest []byte, ok bool) {
	if len(src) < 4 {
		return nil, false
	}
	terms, length := int(binary.LittleEndian.Uint16(src)), int(binary.LittleEndian.Uint16(src[2:]))
	if src = src[4:]; len(src) < 8*terms+length {
		return nil, false
	}
	for range terms {
		s.Add(math.Float64frombits(binary.LittleEndian.Uint64(src)))
		src = src[8:]
	}
	if length > 0 {
		x, _, err := big.ParseFloat(string(src[:length]), 0, precision, big.ToNearestEven)
		if err != nil || x.IsInf() {
			return nil, false
		}
		s.flush()
		s.rest.addBig(x)
	}
	return src[length:], true
}
