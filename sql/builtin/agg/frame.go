package agg

import (
	"math"

	"datapunk/types"
	"datapunk/types/vector"
)

// Subtracting floats from a sum would give other digits than PostgreSQL's, so each moving frame is summed from scratch
// (function.Framer).

func (a *sumFloat[T]) Frame(v *vector.Vector, from, to int, out *vector.Vector, at int) bool {
	sum, n, _ := sumFrame[T, T](v, from, to)
	vector.Of[T](out)[at] = sum
	return n > 0 && sum-sum == 0
}

func (a *floatSpread) Frame(v *vector.Vector, from, to int, out *vector.Vector, at int) bool {
	if !a.avg {
		moments := frameMoments[float64]
		if v.Phys() == types.Float32 {
			moments = frameMoments[float32]
		}
		n, sum, squares := moments(v, from, to)
		r, ok := a.final(n, sum, squares)
		vector.Of[float64](out)[at] = r
		return ok && sum-sum == 0 && squares-squares == 0
	}
	add := sumFrame[float64, float64]
	if v.Phys() == types.Float32 {
		add = sumFrame[float32, float64]
	}
	sum, n, squares := add(v, from, to)
	if sum == 0 {
		sum = 0 // a mean starts from positive zero
	}
	vector.Of[float64](out)[at] = sum / float64(n)
	return n > 0 && squares < ordinary
}

// frameMoments is addFloats for one group. Its results are meaningful only if they are finite.
func frameMoments[T float32 | float64](v *vector.Vector, from, to int) (n, sum, squares float64) {
	nulls := v.Nulls
	for i, value := range vector.Of[T](v)[from:to] {
		if len(nulls) > 0 && nulls.Get(from+i) {
			continue
		}
		x := float64(value)
		if n, sum = n+1, sum+x; n > 1 {
			d := x*n - sum
			squares += d * d / (n * (n - 1))
		}
	}
	return n, sum, squares
}

// sumFrame adds the values that are not null, and their squares, in order.
func sumFrame[T, S float32 | float64](v *vector.Vector, from, to int) (sum S, n int, squares S) {
	sum = S(math.Copysign(0, -1))
	nulls := v.Nulls
	for i, x := range vector.Of[T](v)[from:to] {
		if len(nulls) == 0 || !nulls.Get(from+i) {
			sum, n, squares = sum+S(x), n+1, squares+S(x)*S(x)
		}
	}
	return sum, n, squares
}
