package vector

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"datapunk/types"
)

// TestMayContain checks that no row with the needle is dropped, and that long rows without it are.
func TestMayContain(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 2000 {
		letters := 1 + r.IntN(6)
		word := func(n int) (b []byte) {
			for range n {
				b = append(b, byte('a'+r.IntN(letters)))
			}
			return b
		}
		n, needle, text := 1+r.IntN(40), word(1+r.IntN(7)), word(60*40)
		v := New(types.Text, n)
		v.Lend(text)
		var want []int32
		for i, start := 0, 0; i < n; i++ {
			end := start + r.IntN(60)
			if Of[View](v)[i].Lent(text, start, end); end-start <= inline || bytes.Contains(text[start:end], needle) {
				want = append(want, int32(i))
			}
			start = end
		}
		got := v.MayContain(nil, Sequence(nil, n), string(needle))
		if len(got) < len(want) || v.consecutive(Sequence(nil, n)) != nil && !slices.Equal(got, want) {
			t.Fatalf("%q: rows %v, want %v", needle, got, want)
		}
	}
}
