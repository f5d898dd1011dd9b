package numeric

import (
	"math"
	"math/big"
	"math/rand/v2"
	"strconv"
	"testing"

	"datapunk/internal/testsize"
)

func randomShort(r *rand.Rand) Decimal {
	if scale := r.IntN(15); r.IntN(5) == 0 { // near 1
		return FromScaled(int64(math.Pow10(scale))+r.Int64N(200), scale+r.IntN(2))
	}
	return FromScaled(1+r.Int64N(1<<r.IntN(53)), r.IntN(10))
}

// TestEstimates compares the results that estimates decide with those of fixed-point arithmetic.
func TestEstimates(t *testing.T) {
	const prec = 300
	r, rounds, decided := rand.New(rand.NewPCG(5, 6)), testsize.Rounds(8000), 0
	for range rounds {
		a, b, scale := randomShort(r), randomShort(r), 10+r.IntN(11)
		x := FromScaled(r.Int64N(2_000_000)-1_000_000, 5+r.IntN(4))
		check := func(name string, got Decimal, ok bool, fixed func() *big.Int) {
			if !ok {
				return
			}
			decided++
			if want, _ := fixedToDecimal(fixed(), prec, scale); got.String() != want.String() {
				t.Fatalf("%s, with %s, %s and %s: %s, want %s", name, a, b, x, got, want)
			}
		}
		got, ok := fromEstimate(a.estimate().Log(), scale)
		check("ln(a)", got, ok, func() *big.Int { return lnFixed(a, prec) })
		got, ok = fromEstimate(x.estimate().Exp(), scale)
		check("exp(x)", got, ok, func() *big.Int { return expFixed(x.fixed(prec), prec) })
		got, ok = fromEstimate(a.estimate().Log().Div(b.estimate().Log()), scale)
		check("log(b, a)", got, ok, func() *big.Int { return new(big.Int).Quo(lnFixed(a, 2*prec), lnFixed(b, prec)) })
		got, ok = fromEstimate(a.estimate().Log().Mul(x.estimate()).Exp(), scale)
		check("power(a, x)", got, ok, func() *big.Int {
			return expFixed(new(big.Int).Rsh(new(big.Int).Mul(lnFixed(a, prec), x.fixed(prec)), prec), prec)
		})
	}
	if decided < 2*rounds {
		t.Errorf("only %d of %d results were decided", decided, 4*rounds)
	}
}

func TestFloatsWithoutText(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 8))
	for range testsize.Rounds(200_000) {
		d := randomShort(r)
		v := d.approx()
		switch r.IntN(5) {
		case 0:
			v = math.Ldexp(r.NormFloat64(), r.IntN(120)-60)
		case 2: // often a tie
			v = math.Ldexp(float64(r.Int64N(1<<r.IntN(53))), -r.IntN(8))
		case 1: // around a power of ten
			v = math.Pow10(r.IntN(30)-12) * (1 + math.Ldexp(r.NormFloat64(), -15-r.IntN(40)))
		}
		for _, digits := range []int{6, 15} {
			if got, want := fromFloat(v, digits).String(), fromFloatText(v, digits).String(); got != want {
				t.Fatalf("%v to %d digits: %s, want %s", v, digits, got, want)
			}
		}
		want, _ := strconv.ParseFloat(d.String(), 32)
		if got, _ := d.Float32(); got != float32(want) {
			t.Fatalf("%s as real: %v, want %v", d, got, want)
		}
	}
}
