package kernel

import (
	"math/rand/v2"
	"slices"
	"testing"

	"datapunk/types"
	"datapunk/types/vector"
)

// TestHashBatches compares the SIMD kernel with the portable loop, which hashes single rows.
func TestHashBatches(t *testing.T) {
	const n = 100
	r := rand.New(rand.NewPCG(1, 1))
	for range 500 {
		narrow, wide := vector.New(types.Int4, n), vector.New(types.Int8, n)
		for i := range n {
			vector.Of[int32](narrow)[i], vector.Of[int64](wide)[i] = int32(r.Uint32()), int64(r.Uint64())>>r.IntN(64)
		}
		if r.IntN(5) == 0 {
			wide.SetNull(r.IntN(n))
		}
		sel := vector.Sequence(nil, 3+r.IntN(n-2))[r.IntN(3):]
		if r.IntN(5) == 0 {
			sel = slices.DeleteFunc(slices.Clone(sel), func(int32) bool { return r.IntN(20) == 0 })
		}
		got, want := make([]uint64, n), make([]uint64, n)
		for key := range 3 {
			v := []*vector.Vector{narrow, wide}[r.IntN(2)]
			Hash(v, sel, got, key == 0, 0)
			for _, i := range sel {
				Hash(v, []int32{i}, want, key == 0, 0)
			}
			if !slices.Equal(got, want) {
				t.Fatalf("key %d of rows %v: %x, want %x", key, sel, got, want)
			}
		}
	}
}

// BenchmarkHash hashes a batch of two-column keys. GODEBUG=cpu.avx2=off measures the portable loop.
func BenchmarkHash(b *testing.B) {
	narrow, wide := vector.New(types.Int4, vector.Size), vector.New(types.Int8, vector.Size)
	sel, hashes := vector.Sequence(nil, vector.Size), make([]uint64, vector.Size)
	for b.Loop() {
		Hash(wide, sel, hashes, true, 0)
		Hash(narrow, sel, hashes, false, 0)
	}
}
