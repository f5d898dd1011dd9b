package datetime

import (
	"math"
	"math/big"
	"testing"
)

func TestIntervalOrder(t *testing.T) {
	var all []Interval
	for _, micros := range []int64{math.MinInt64, -1<<61 - 1, -1 << 61, -microsPerDay, 0, 1, 30 * microsPerDay, 1<<61 - 1, 1 << 61, math.MaxInt64} {
		for _, days := range []int32{math.MinInt32, -1 << 24, -30, 0, 1, 1<<24 - 1, 1 << 24, math.MaxInt32} {
			for _, months := range []int32{math.MinInt32, -1, 0, 1, math.MaxInt32} {
				all = append(all, Interval{Micros: micros, Days: days, Months: months})
			}
		}
	}
	length := func(v Interval) *big.Int {
		n := big.NewInt(30*int64(v.Months) + int64(v.Days))
		return n.Add(n.Mul(n, big.NewInt(microsPerDay)), big.NewInt(v.Micros))
	}
	for _, v := range all {
		for _, w := range all {
			if got, want := v.Cmp(w), length(v).Cmp(length(w)); got != want {
				t.Fatalf("%v against %v: got %d, want %d", v, w, got, want)
			}
		}
	}
}
