package simd

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestKernels(t *testing.T) {
	if !Enabled {
		t.Skip("no AVX2")
	}
	r := rand.New(rand.NewPCG(1, 1))
	for range 3000 {
		checkUnpack[int32](t, r, widest32)
		checkUnpack[int64](t, r, widest64)
		checkRange[int32](t, r)
		checkRange[int64](t, r)
		checkCompare[int32](t, r)
		checkCompare[int64](t, r)
		checkMembers(t, r)
		checkRamp(t, r)
	}
}

func checkUnpack[T Integer](t *testing.T, r *rand.Rand, widest int) {
	width, base, got := 1+r.IntN(64), int64(r.Uint64()), make([]T, r.IntN(70))
	src := make([]byte, len(got)*width/8+16)
	for i := range src {
		src[i] = byte(r.Uint32())
	}
	done, want := Unpack(got, src, uint(width), base), make([]T, len(got))
	for i := range done {
		want[i] = T(base)
		for b := range width {
			bit := i*width + b
			want[i] += T(src[bit/8]>>(bit%8)&1) << b
		}
	}
	if !slices.Equal(got, want) || width <= widest && done != len(got)&^7 {
		t.Fatalf("width %d: %d values %v, want %v", width, done, got, want)
	}
}

func checkRange[T Integer](t *testing.T, r *rand.Rand) {
	src, low, high, negate := make([]T, r.IntN(70)), edge(r), edge(r), r.IntN(2) == 0
	inside, tested, got := make([]bool, len(src)), make([]bool, len(src)), make([]int32, len(src))
	var want []int32
	for i := range src {
		src[i] = T(edge(r))
		if inside[i] = low <= int64(src[i]) && int64(src[i]) <= high; inside[i] && i < len(src)&^7 {
			want = append(want, int32(i))
		}
	}
	if _, n := SelectRange(got, src, low, high); !slices.Equal(got[:n], want) {
		t.Fatalf("SelectRange(%v, %d, %d) = %v", src, low, high, got[:n])
	}
	if _, n := SelectTrue(got, inside); !slices.Equal(got[:n], want) {
		t.Fatalf("SelectTrue(%v) = %v", inside, got[:n])
	}
	for i := range InRange(tested, src, low, high, negate) {
		if tested[i] != (inside[i] != negate) {
			t.Fatalf("InRange(%v, %d, %d, %v) = %v", src, low, high, negate, tested)
		}
	}
}

func checkMembers(t *testing.T, r *rand.Rand) {
	set, low := []uint64{r.Uint64(), r.Uint64(), 0}, []int64{-50, math.MinInt32, math.MaxInt32 - 128}[r.IntN(3)]
	src, got, want := make([]int32, 64), make([]int32, 64), []int32(nil)
	for i := range src {
		src[i] = int32(low + r.Int64N(300) - 100)
		if d := uint64(int64(src[i]) - low); d < 128 && set[d/64]>>(d%64)&1 == 1 {
			want = append(want, int32(i))
		}
	}
	if _, n := SelectMembers(got, src, set, low, 128); !slices.Equal(got[:n], want) {
		t.Fatalf("SelectMembers(%v, %x, %d) = %v", src, set, low, got[:n])
	}
}

func checkRamp(t *testing.T, r *rand.Rand) {
	got, first, slope := slices.Repeat([]int32{7}, r.IntN(70)), r.IntN(2000), int64(r.Uint64())>>r.IntN(64)
	for i := range AddRamp(got, first, slope, 11) {
		if got[i] != 7+int32(slope*int64(first+i)>>11) {
			t.Fatalf("AddRamp(%d, %d) = %v", first, slope, got)
		}
	}
}

func checkCompare[T Integer](t *testing.T, r *rand.Rand) {
	n, equal, negate := r.IntN(70), r.IntN(2) == 0, r.IntN(2) == 0
	x, y, got := make([]T, n), make([]T, n), make([]bool, n)
	for i := range n {
		x[i], y[i] = T(edge(r)), T(edge(r))
	}
	if done := Compare(got, x, y, equal, negate); done != n&^7 {
		t.Fatalf("Compare handled %d of %d values", done, n)
	}
	for i := range n &^ 7 {
		if want := equal && x[i] == y[i] || !equal && x[i] > y[i]; got[i] != (want != negate) {
			t.Fatalf("Compare(%d, %d, %v, %v) = %v", x[i], y[i], equal, negate, got[i])
		}
	}
}

// edge returns a number near a limit of a type.
func edge(r *rand.Rand) int64 {
	return []int64{0, math.MinInt32, math.MaxInt32, math.MaxInt64}[r.IntN(4)] + r.Int64N(5) - 2
}
