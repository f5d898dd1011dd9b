package sort

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"datapunk/types"
	"datapunk/types/vector"
)

// TestDigits: entries come in the order of their prefixes, and equal ones in that of their rows.
func TestDigits(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	for range 100 {
		n, span := r.IntN(3000), []uint64{1, 200, 70_000, 1 << 62}[r.IntN(4)]
		shift := r.IntN(3) * 8
		list := make([]entry, n, 2*n)
		for i := range list {
			list[i] = entry{short: r.Uint64N(span) << shift, row: int32(i)}
		}
		want := slices.Clone(list)
		slices.SortStableFunc(want, func(a, b entry) int {
			if a.short < b.short {
				return -1
			}
			return int(min(a.short-b.short, 1))
		})
		if got := digits(list, list[n:2*n]); !slices.Equal(got, want) {
			t.Fatalf("%d entries below %d are out of order", n, span)
		}
	}
}

// TestOrdered orders texts that begin alike, end in zeros or are null, and numerics of one scale, as comparing them does.
func TestOrdered(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 2))
	for round := range 40 {
		n := 1 + r.IntN(3000)
		texts, numbers := vector.New(types.Bytea, n), vector.New(types.NumericType, n)
		stem := strings.Repeat("common", r.IntN(3)*r.IntN(30))
		for i := range n {
			text := stem[:len(stem)-r.IntN(2)*r.IntN(len(stem)+1)]
			for range r.IntN(4) {
				text += []string{"\x00", "\xff\xff\xff\xff\xff\xff\xff\xff", "a", "seventy"}[r.IntN(4)]
			}
			texts.SetString(i, text)
			numbers.SetScaled(i, []int64{math.MinInt64, -5, 0, 3, math.MaxInt64}[r.IntN(5)], 2)
			for _, v := range []*vector.Vector{texts, numbers} {
				if round%2 == 0 && r.IntN(8) == 0 {
					v.SetNull(i)
				}
			}
		}
		cols := []*vector.Vector{texts, numbers}
		if round%4 > 1 {
			slices.Reverse(cols)
		}
		var keys []Key
		for _, v := range cols {
			keys = append(keys, NewKey(v.Type, 0, r.IntN(2) == 0, r.IntN(2) == 0))
		}
		want := slices.Clone(vector.Sequence(nil, n))
		slices.SortStableFunc(want, func(a, b int32) int {
			return cmp.Or(keys[0].Order(cols[0], int(a), int(b)), keys[1].Order(cols[1], int(a), int(b)))
		})
		if got := ordered(nil, n, keys, cols, new([]entry)); !slices.Equal(got, want) {
			t.Fatalf("round %d: another order", round)
		}
		if got := orderedApart(nil, n, keys, cols, new([]entry), 2+round%3); !slices.Equal(got, want) {
			t.Fatalf("round %d: several goroutines give another order", round)
		}
	}
}
