package agg

import "datapunk/internal/simd"

// These methods implement function.Prefetcher. With many groups, an aggregate mostly waits for memory.

func (a *count) Prefetch(groups []int32)        { simd.Prefetch(a.n, groups) }
func (a *exactSpread) Prefetch(groups []int32)  { simd.Prefetch(a.short, groups) }
func (a *extremeOf[T]) Prefetch(groups []int32) { simd.Prefetch(a.best, groups) }
func (a *sumNumeric) Prefetch(groups []int32)   { simd.Prefetch(a.short, groups) }

func (a *sumInt[T]) Prefetch(groups []int32) {
	simd.Prefetch(a.sum, groups)
	simd.Prefetch(a.n, groups)
}

func (a *reproducible) Prefetch(groups []int32) {
	simd.Prefetch(a.n, groups)
	for _, sums := range a.sums {
		simd.Prefetch(sums, groups)
	}
}
