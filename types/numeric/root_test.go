package numeric

import (
	"math/big"
	"math/rand"
	"testing"
)

// TestRoot tries squares of every length, and their neighbours.
func TestRoot(t *testing.T) {
	random := rand.New(rand.NewSource(1))
	for bits := range uint(400) {
		for range 10 {
			x := new(big.Int).Rand(random, new(big.Int).Lsh(bigOne, bits))
			for _, by := range []int64{-1, 0, 1, 12345} {
				z := new(big.Int).Mul(x, x)
				z.Abs(z.Add(z, big.NewInt(by)))
				if got, want := root(new(big.Int).Set(z)), new(big.Int).Sqrt(z); got.Cmp(want) != 0 {
					t.Fatalf("the root of %v is %v, not %v", z, want, got)
				}
			}
		}
	}
}
