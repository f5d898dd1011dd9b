package abbrev

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestOrder(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var got []uint64
	for n := range 200 {
		list, want := make([][]byte, n), make([]uint64, n)
		for i := range list {
			list[i], want[i] = make([]byte, r.IntN(2)*6), uint64(i) // zeros, which the padding of short strings has too
			for range r.IntN(5) {
				list[i] = append(list[i], []byte{0, 1, 0x80, 0xff}[r.IntN(4)])
			}
		}
		slices.SortStableFunc(want, func(i, k uint64) int { return bytes.Compare(list[i], list[k]) })
		if got = Order(got, n, func(i int) []byte { return list[i] }); !slices.Equal(got, want) {
			t.Fatalf("%q: got %v, want %v", list, got, want)
		}
	}
}
