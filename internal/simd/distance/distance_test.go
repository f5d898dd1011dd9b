package distance

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/x448/float16"
)

// TestKernels uses small integers, whose sums are exact in any order.
func TestKernels(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for n := range 140 {
		q, halves := Quantized{Low: -128, Step: 1}, []byte(nil)
		var x, y []float32
		for i := range n {
			q.Codes = append(q.Codes, byte(r.IntN(256)))
			x, y = append(x, float32(r.IntN(41)-20)), append(y, q.at(i))
			halves = binary.LittleEndian.AppendUint16(halves, float16.Fromfloat32(y[i]).Bits())
		}
		for _, s := range []Sum{Dot, SquaredL2, L1} {
			var want float32
			for i := range x {
				want += s.Term(x[i], y[i])
			}
			if a, b := s.Floats(x, y), s.Quantized(x, q); a != want || b != want {
				t.Fatalf("sum %d of %d elements: %v and %v, want %v", s, n, a, b, want)
			}
		}
		a, b := make([]float32, n), make([]float32, n)
		q.Decode(a)
		if done := DecodeHalves(b, halves); !slices.Equal(a, y) || !slices.Equal(b[:done], y[:done]) {
			t.Fatalf("decoded %v and %v, want %v", a, b, y)
		}
	}
}

func TestPortableEqualsKernels(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for n := range 300 {
		q := Quantized{Low: -r.Float32(), Step: r.Float32() / 100}
		var x, y []float32
		for range n {
			x, y, q.Codes = append(x, float32(r.NormFloat64())), append(y, float32(r.NormFloat64())), append(q.Codes, byte(r.IntN(256)))
		}
		for _, s := range []Sum{Dot, SquaredL2, L1} {
			floats, _ := s.portableFloats(x, y)
			codes, _ := s.portableCodes(x, q)
			wantFloats, _ := s.wideFloats(x, y)
			if wantCodes, _ := s.wideCodes(x, q); floats != wantFloats || codes != wantCodes {
				t.Fatalf("sum %d of %d elements: %v and %v, want %v and %v", s, n, floats, codes, wantFloats, wantCodes)
			}
		}
	}
	// The sum in float64 is exactly halfway, and would round to the even neighbour below.
	if got, want := fma(1+0x1p-12, 1+0x1p-12, 0x1p-80), float32(1+0x1p-11+0x1p-23); got != want {
		t.Errorf("fma gives %x, want %x", got, want)
	}
}
