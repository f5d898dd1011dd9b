package sort

import (
	"slices"

	"datapunk/executor/op"
	"datapunk/types/vector"
)

// sampled is how many rows are looked at for each goroutine, to find where their shares meet.
const sampled = 128

// orderedApart is ordered by several goroutines. Each takes the rows between two borders, so that nothing is left to be merged.
func orderedApart(out []int32, n int, keys []Key, cols []*vector.Vector, scratch *[]entry, workers int) []int32 {
	order := comparing(keys, cols)
	sample := make([]entry, min(sampled*workers, n))
	for i := range sample {
		sample[i].row = int32(i * n / len(sample))
	}
	slices.SortFunc(sample, order)
	borders := make([]entry, workers-1)
	for w := range borders {
		borders[w] = sample[(w+1)*len(sample)/workers]
	}

	// Each goroutine finds whose the rows of a stretch are, then puts them there. They stay in their order.
	*scratch = slices.Grow((*scratch)[:0], 2*n)[:2*n]
	list, other := (*scratch)[:n], (*scratch)[n:]
	out = slices.Grow(out[:0], n)[:n]
	whose, at := out, make([][]int, workers)
	stretch := func(w int) (from, to int) { return w * n / workers, (w + 1) * n / workers }
	op.Together(workers, func(w int) {
		counts := make([]int, workers, workers+16) // on a cache line of their own
		for row, to := stretch(w); row < to; row++ {
			share, _ := slices.BinarySearchFunc(borders, entry{row: int32(row)}, order)
			whose[row] = int32(share)
			counts[share]++
		}
		at[w] = counts
	})
	starts := make([]int, workers+1)
	for share := range workers {
		next := starts[share]
		for _, counts := range at {
			counts[share], next = next, next+counts[share]
		}
		starts[share+1] = next
	}
	op.Together(workers, func(w int) {
		for row, to := stretch(w); row < to; row++ {
			place := &at[w][whose[row]]
			list[*place] = entry{row: int32(row)}
			*place++
		}
	})

	op.Together(workers, func(w int) {
		from, to := starts[w], starts[w+1]
		for i, e := range arrange(list[from:to], other[from:to], keys, cols, 0) {
			out[from+i] = e.row
		}
	})
	return out
}
