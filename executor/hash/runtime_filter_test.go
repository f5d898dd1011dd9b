package hash

import (
	"math"
	"math/rand/v2"
	"testing"

	"datapunk/types"
	"datapunk/types/vector"
)

// TestFilter: a filter keeps all values that are there, and one of numbers that lie close together keeps no others.
func TestFilter(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	for round := range 200 {
		n, span := 1+r.IntN(500), []int64{1, 60, 3000, 1 << 26, 1 << 40}[round%5]
		least := []int64{0, -50, math.MaxInt64 - 1<<41, math.MinInt64}[r.IntN(4)]
		in, there := vector.New(types.Int8, n), map[int64]bool{}
		for i := range n {
			x := least + r.Int64N(span)
			vector.Of[int64](in)[i] = x
			if r.IntN(20) == 0 {
				in.SetNull(i)
			} else {
				there[x] = true
			}
		}
		f := NewFilterOf(in, n, 4000, LargeFilterBytes(300_000), 0)
		if len(there) > 0 && f.numbers != (span < 1<<40) {
			t.Fatalf("round %d: numbers within %d", round, span)
		}
		asked := vector.New(types.Int8, vector.Size)
		for i := range vector.Size {
			vector.Of[int64](asked)[i] = least + r.Int64N(2*span) - span/2
		}
		copy(vector.Of[int64](asked)[2:], vector.Of[int64](in)[:n])
		vector.Of[int64](asked)[0], vector.Of[int64](asked)[1] = math.MinInt64, math.MaxInt64
		kept := map[int32]bool{}
		for _, i := range f.Keep(asked, vector.Sequence(nil, vector.Size), make([]uint64, vector.Size), nil) {
			kept[i] = true
		}
		for i, x := range vector.Of[int64](asked)[:vector.Size] {
			if there[x] && !kept[int32(i)] || f.numbers && kept[int32(i)] && !there[x] {
				t.Fatalf("round %d: %d is there: %v, kept: %v", round, x, there[x], kept[int32(i)])
			}
		}
	}
}
