package space

import (
	"datapunk/feature/search/vector/value"
	"datapunk/types/bitstring"
)

// sparse has the stored values as codes.
type sparse struct{ numericMetric }

func (s *sparse) decode(v []byte) value.Sparse {
	if s.normalize {
		return value.DecodeSparse(v).Normalized()
	}
	return value.DecodeSparse(v)
}

func (s *sparse) Encode(v []byte) []byte {
	x := s.decode(v)
	if s.normalize && len(x.Values) == 0 {
		return nil
	}
	return x.Encode()
}

func (s *sparse) Query(v []byte) (*Point, error) {
	x := s.decode(v)
	return &Point{code: x.Encode()}, value.Sparsevec.SameDims(x.Dims, s.dims)
}

func (*sparse) Decode(p *Point, code []byte) { p.code = code }

func (s *sparse) Distance(p *Point, code []byte) float32 {
	return s.fromSum(value.DecodeSparse(p.code).Sum(s.sum, value.DecodeSparse(code)))
}

// bits has packed bits as codes.
type bits struct {
	dims   int
	metric func(a, b []byte) float64
}

func (s *bits) Encode(v []byte) []byte {
	if bitstring.Len(v) != s.dims {
		return nil
	}
	return bitstring.Decode(v).Data
}

func (s *bits) Query(v []byte) (*Point, error) {
	return &Point{code: s.Encode(v)}, value.SameLength(bitstring.Len(v), s.dims)
}

func (*bits) Decode(p *Point, code []byte) { p.code = code }

func (s *bits) Distance(p *Point, code []byte) float32 { return float32(s.metric(p.code, code)) }

// Centroid takes the majority for each bit.
func (s *bits) Centroid(codes [][]byte) []byte {
	majority := make([]byte, len(codes[0]))
	for i := range s.dims {
		mask, set := byte(0x80)>>(i%8), 0
		for _, code := range codes {
			if code[i/8]&mask != 0 {
				set++
			}
		}
		if 2*set > len(codes) {
			majority[i/8] |= mask
		}
	}
	return majority
}
