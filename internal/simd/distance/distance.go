// Package distance compares vectors of float32, with AVX2 where there is any. Sums are in float32, and equal on all processors.
package distance

//go:generate go run -C ../gen ./distance -out ../distance/kernels_amd64.s -stubs ../distance/kernels_amd64.go -pkg distance

// Sum is a sum over the pairs of elements of two vectors.
type Sum uint8

// The sums.
const (
	Dot Sum = iota
	SquaredL2
	L1
)

// Term returns what one pair adds.
func (s Sum) Term(x, y float32) float32 {
	switch s {
	case Dot:
		return float32(x * y)
	case SquaredL2:
		return float32((x - y) * (x - y))
	}
	return max(x-y, y-x)
}

// Floats returns the sum for two vectors of one length.
func (s Sum) Floats(x, y []float32) float32 {
	y = y[:len(x)]
	sum, i := s.wideFloats(x, y)
	for ; i < len(x); i++ {
		sum += s.Term(x[i], y[i])
	}
	return sum
}

// Quantized is the vector with the elements Low + Step * code.
type Quantized struct {
	Codes     []byte
	Low, Step float32
}

func (q Quantized) at(i int) float32 { return q.Low + float32(q.Step*float32(q.Codes[i])) }

// Quantized returns the sum for two vectors of one length.
func (s Sum) Quantized(x []float32, y Quantized) float32 {
	y.Codes = y.Codes[:len(x)]
	sum, i := s.wideCodes(x, y)
	for ; i < len(x); i++ {
		sum += s.Term(x[i], y.at(i))
	}
	return sum
}

// Decode fills dst with the elements.
func (q Quantized) Decode(dst []float32) {
	q.Codes = q.Codes[:len(dst)]
	for i := q.wideDecode(dst); i < len(dst); i++ {
		dst[i] = q.at(i)
	}
}

// DecodeHalves fills the start of dst from little-endian half-precision floats, and returns how far the processor has done so.
func DecodeHalves(dst []float32, src []byte) int { return wideHalves(dst, src[:2*len(dst)]) }
