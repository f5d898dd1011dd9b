package crmath

import (
	"math"
	"math/rand/v2"
	"testing"

	"datapunk/internal/testsize"
)

func randomFloat(r *rand.Rand) float64 {
	switch r.IntN(6) {
	case 0:
		return math.Float64frombits(r.Uint64())
	case 1:
		return 1 + math.Ldexp(r.NormFloat64(), -r.IntN(54))
	case 2:
		return float64(r.IntN(2000)-100) / 8
	case 3:
		return []float64{0, 1, -1, 2, 10, 1e22, math.Inf(1), math.Inf(-1), math.NaN(), 5e-324, math.MaxFloat64}[r.IntN(11)]
	}
	return math.Ldexp(r.Float64(), r.IntN(24)-12)
}

func TestEstimatesRoundLikePreciseFunctions(t *testing.T) {
	r, rounds, decided := rand.New(rand.NewPCG(7, 8)), testsize.Rounds(400_000), 0
	for range rounds {
		x, y := randomFloat(r), randomFloat(r)
		for i, pair := range [][2]float64{{Exp(x), preciseExp(x)}, {Exp(-x), preciseExp(-x)}, {Log(x), preciseLog(x)}, {Log10(x), preciseLog10(x)},
			{Pow(x, y), precisePow(x, y)}} {
			if math.Float64bits(pair[0]) != math.Float64bits(pair[1]) {
				t.Fatalf("function %d of %v, %v: %v, want %v", i, x, y, pair[0], pair[1])
			}
		}
		if _, ok := Exactly(x).Log().Float(); ok {
			decided++
		}
	}
	if decided < rounds/2 {
		t.Errorf("only %d of %d logarithms were decided by their estimates", decided, rounds)
	}
}

// A wrong bound would only show in one of thousands of results, so the errors themselves are checked, with a margin.
func TestErrorBounds(t *testing.T) {
	r := rand.New(rand.NewPCG(9, 10))
	check := func(name string, x float64, e Estimate, precise double) {
		if off := math.Abs(e.sub(precise).high); e.bound != 0 && off > e.bound/2 {
			t.Fatalf("%s(%v) is off by %g, with a bound of %g", name, x, off, e.bound)
		}
	}
	for range testsize.Rounds(400_000) {
		x := randomFloat(r)
		if x > 0 && moderate(x) {
			check("log", x, Exactly(x).Log(), logPair(x))
		}
		if x = math.Mod(x, 290) * float64(1-2*r.IntN(2)); x == x {
			power, k := expPair(double{x, 0})
			check("exp", x, Exactly(x).Exp(), power.scale(math.Ldexp(1, k)))
		}
	}
}
