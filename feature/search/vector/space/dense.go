package space

import (
	"math"
	"slices"

	"datapunk/feature/search/vector/value"
	"datapunk/internal/simd/distance"
)

// dense has scalar quantization to 8 bits, with a range per vector, so that it needs no training. A code is the low end and the step
// as floats and a byte per element, or else the floats themselves.
type dense struct {
	numericMetric
	t *value.Type
}

const (
	// In fewer dimensions neighbours are too close for 8 bits.
	minQuantizedDims = 96
	// maxSpread is the greatest ratio of the range to the mean absolute deviation. It is about 8 for normal data. Beyond it a few
	// elements would take the precision of all others.
	maxSpread = 64
	header    = 8
)

func (s *dense) floats(v []byte) (x []float32, ok bool) {
	if x = s.t.Floats(nil, v); s.normalize {
		return value.Normalized(x)
	}
	return x, true
}

func (s *dense) Encode(v []byte) []byte {
	if code := s.exact(v); code != nil {
		return quantize(value.View[float32](code))
	}
	return nil
}

// exact returns a code that is not quantized, and may share the memory of v.
func (s *dense) exact(v []byte) []byte {
	x, ok := s.floats(v)
	if !ok || len(x) != s.dims {
		return nil
	}
	return value.Bytes(x)
}

// exactDistance is Distance from a query to a value. Quantizing or normalizing the value would cost far more.
func (s *dense) exactDistance(p *Point, v []byte) (d float32, ok bool) {
	if x := s.t.Floats(&p.buffer, v); s.normalize && len(x) == s.dims {
		const smallest, closest = 1e-20, 1e-3 // beyond these, float32 loses too much
		square := distance.Dot.Floats(x, x)
		d = 2 - 2*distance.Dot.Floats(p.floats, x)/float32(math.Sqrt(float64(square)))
		if square > smallest && square < 1/smallest && d > closest {
			return d, true
		}
	}
	if code := s.exact(v); code != nil {
		return s.Distance(p, code), true
	}
	return 0, false
}

func quantize(x []float32) []byte {
	low, high, n := x[0], x[0], float64(len(x))
	var mean, deviation float64
	for _, e := range x {
		if mean += float64(e); e < low {
			low = e
		} else if e > high {
			high = e
		}
	}
	mean /= n
	for _, e := range x {
		deviation += math.Abs(float64(e) - mean)
	}
	step := (high - low) / math.MaxUint8
	if len(x) < minQuantizedDims || float64(high-low) > maxSpread*deviation/n || value.IsInf(1/step) {
		return slices.Clone(value.Bytes(x))
	}
	code, scale := make([]byte, header+len(x)), 1/step
	copy(code, value.Bytes([]float32{low, step}))
	for i, e := range x {
		code[header+i] = byte(float32((e-low)*scale) + 0.5) // not fused, so that all processors agree
	}
	return code
}

func quantized(code []byte) distance.Quantized {
	h := value.View[float32](code[:header])
	return distance.Quantized{Codes: code[header:], Low: h[0], Step: h[1]}
}

func (s *dense) Query(v []byte) (*Point, error) {
	x, _ := s.floats(v)
	return &Point{floats: x}, s.t.SameDims(len(x), s.dims)
}

func (s *dense) Decode(p *Point, code []byte) {
	if len(code) == 4*s.dims {
		p.floats = value.View[float32](code)
		return
	}
	if p.buffer == nil {
		p.buffer = make([]float32, s.dims)
	}
	p.floats = p.buffer
	quantized(code).Decode(p.floats)
}

func (s *dense) Distance(p *Point, code []byte) float32 {
	if len(code) == 4*s.dims {
		return s.fromSum(s.sum.Floats(p.floats, value.View[float32](code)))
	}
	return s.fromSum(s.sum.Quantized(p.floats, quantized(code)))
}

// Centroid is that of spherical k-means for the cosine and the inner product.
func (s *dense) Centroid(codes [][]byte) []byte {
	mean, weight := make([]float32, s.dims), 1/float32(len(codes))
	var p Point
	for _, code := range codes {
		s.Decode(&p, code)
		for i, e := range p.floats {
			mean[i] += e * weight
		}
	}
	if s.normalize || s.sum == distance.Dot {
		mean, _ = value.Normalized(mean)
	}
	return quantize(mean)
}
