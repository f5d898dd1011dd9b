package vector

import (
	"math/rand/v2"
	"testing"

	"datapunk/types"
)

// TestGatherNulls compares Gather with Set at all offsets within the words of a bitmap.
func TestGatherNulls(t *testing.T) {
	const n = 300
	r := rand.New(rand.NewPCG(1, 2))
	random := func() *Vector {
		v := New(types.Int4, n)
		for i := range n {
			Of[int32](v)[i] = r.Int32()
		}
		for range r.IntN(2) * r.IntN(n) {
			v.SetNull(r.IntN(n))
		}
		return v
	}
	for range 2000 {
		src, got, want := random(), random(), New(types.Int4, n)
		for i := range n {
			want.Set(i, got, i)
		}
		at := r.IntN(n)
		rows := Sequence(nil, r.IntN(n-at+1))
		if lowest := r.Int32N(3) - 2; lowest > -2 {
			rows = make([]int32, len(rows))
			for k := range rows {
				rows[k] = lowest + r.Int32N(n/10)
			}
		}
		got.Gather(at, src, rows)
		for k, row := range rows {
			if row < 0 {
				want.SetNull(at + k)
			} else {
				want.Set(at+k, src, int(row))
			}
		}
		for i := range n {
			if got.Null(i) != want.Null(i) || !got.Null(i) && Of[int32](got)[i] != Of[int32](want)[i] {
				t.Fatalf("row %d of %d at %d differs", i, len(rows), at)
			}
		}
	}
}
