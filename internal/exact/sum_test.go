package exact

import (
	"math"
	"math/big"
	"math/rand/v2"
	"testing"
)

// TestAgainstBig splits random values among partial sums, merges these, and compares with arbitrary precision.
func TestAgainstBig(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	wide := func(x float64) *big.Float { return big.NewFloat(x).SetPrec(20000) }
	for round := range 3000 {
		parts, n := 1+r.IntN(3), 1+r.IntN(1<<r.IntN(10))
		center, spread := []int{0, 0, 0, 450, 1020, -500, -1060}[r.IntN(7)], 1<<r.IntN(12)
		values, groups, sum, squares := make([]float64, n), make([]int32, n), wide(0), wide(0)
		for i := range values {
			x := math.Ldexp([]float64{r.Float64(), 0.5}[round%2], min(center+r.IntN(spread)-spread/2, 1024))
			if r.IntN(3) == 0 && i > 0 {
				x = -values[r.IntN(i)]
			}
			values[i], groups[i] = x, int32(r.IntN(parts))
			sum.Add(sum, wide(x))
			squares.Add(squares, wide(0).Mul(wide(x), wide(x)))
		}
		partial := [3][]Sum{make([]Sum, parts), make([]Sum, parts), make([]Sum, parts)}
		AddMoments(partial[0], partial[1], partial[2], groups, values)
		var total [3]Sum
		for k, list := range partial {
			for i := range list {
				if r.IntN(2) == 0 {
					total[k].Merge(&list[i])
				} else if rest, ok := total[k].MergeEncoded(list[i].Append(nil)); !ok || len(rest) > 0 {
					t.Fatalf("round %d: the encoding is not read back", round)
				}
			}
		}
		if want, _ := sum.Float64(); total[0].Float64() != want {
			t.Fatalf("round %d: sum %v, want %v", round, total[0].Float64(), want)
		}
		want, _ := squares.Mul(squares, wide(float64(n))).Sub(squares, sum.Mul(sum, sum)).Float64()
		if want /= float64(n); math.IsInf(want, 0) {
			want, _ = squares.Quo(squares, wide(float64(n))).Float64()
		}
		if got := Comoment(float64(n), &total[0], &total[0], &total[1], &total[2]); got != want {
			t.Fatalf("round %d: comoment %v, want %v", round, got, want)
		}
	}
}

// TestEstimateComoment compares the estimates that claim to be correctly rounded with arbitrary precision, for values
// whose deviations are ever smaller than their means.
func TestEstimateComoment(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	const rounds = 5000
	accepted := 0
	for round := range rounds {
		n, exponent := 2+r.IntN(6), []int{0, 0, 30, 440, -440}[r.IntN(5)]
		var sums [2]Sum
		var pairs [2][]float64
		for k := range sums {
			mean := math.Ldexp(r.NormFloat64(), r.IntN(56))
			for range n {
				x := math.Ldexp(mean+r.NormFloat64(), exponent)
				sums[k].Add(x)
				pairs[k] = append(pairs[k], x)
			}
		}
		high, low := make([]Sum, 1), make([]Sum, 1)
		AddProducts(high, low, make([]int32, n), pairs[0], pairs[1])
		if got, ok := estimateComoment(float64(n), &sums[0], &sums[1], &high[0], &low[0]); ok {
			total := newBig().Add(high[0].big(), low[0].big())
			total.Mul(total, big.NewFloat(float64(n))).Sub(total, newBig().Mul(sums[0].big(), sums[1].big()))
			if want, _ := total.Float64(); got != want {
				t.Fatalf("round %d: %v, want %v", round, got, want)
			}
			accepted++
		}
	}
	if accepted < rounds/5 {
		t.Errorf("only %d estimates were accepted", accepted)
	}
}
