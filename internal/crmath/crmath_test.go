package crmath

import (
	"math"
	"math/big"
	"math/rand/v2"
	"testing"

	"datapunk/internal/testsize"
)

// sum adds terms, each the one before times x and a quotient, with 200 bits.
func sum(x *big.Float, first *big.Float, quotient func(n int64) (int64, int64)) *big.Float {
	term, all := new(big.Float).Set(first), new(big.Float).Set(first)
	for n := int64(1); n < 60; n++ {
		up, down := quotient(n)
		term.Mul(term, x)
		term.Mul(term, big.NewFloat(float64(up)))
		term.Quo(term, big.NewFloat(float64(down)))
		all.Add(all, term)
	}
	return all
}

// TestExact compares with series in many digits: the last digit has to be right.
func TestExact(t *testing.T) {
	testsize.Slow(t)
	r := rand.New(rand.NewPCG(5, 6))
	wide := func(x float64) *big.Float { return new(big.Float).SetPrec(200).SetFloat64(x) }
	wrong := map[string]int{}
	const times = 3000
	for range times {
		x := (r.Float64()*2 - 1) * math.Ldexp(1, -r.IntN(8))
		square := new(big.Float).Mul(wide(x), wide(x))
		e := sum(wide(x), wide(1), func(n int64) (int64, int64) { return 1, n })
		s := sum(square, wide(x), func(n int64) (int64, int64) { return -1, 2 * n * (2*n + 1) })
		c := sum(square, wide(1), func(n int64) (int64, int64) { return -1, 2 * n * (2*n - 1) })
		for _, f := range []struct {
			name string
			got  float64
			want *big.Float
		}{{"exp", Exp(x), e}, {"sin", Sin(x), s}, {"cos", Cos(x), c}, {"tan", Tan(x), new(big.Float).Quo(s, c)}} {
			if want, _ := f.want.Float64(); f.got != want {
				wrong[f.name]++
			}
		}
		// The logarithm of a power is its exponent, if that is rounded once.
		if y, _ := e.Float64(); math.Abs(Log(y)-x) > 2.3e-16 {
			wrong["ln"]++
		}
	}
	if len(wrong) > 0 {
		t.Errorf("of %d each are wrong: %v", times, wrong)
	}
}
