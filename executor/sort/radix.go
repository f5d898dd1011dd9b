package sort

import (
	"cmp"
	"iter"
	"math"
	"slices"
)

// manyEntries is from where on dividing by digits takes less time than comparing.
const manyEntries = 128

// byShorts sorts entries by their prefixes. Equal ones keep the order of their rows, in which they come. It gives both lists back, the
// one with the result first.
func byShorts(list, other []entry) (sorted, free []entry) {
	if len(list) >= manyEntries {
		return digits(list, other)
	}
	slices.SortFunc(list, func(a, b entry) int {
		if a.short != b.short {
			return cmp.Compare(a.short, b.short)
		}
		return cmp.Compare(a.row, b.row)
	})
	return list, other
}

// digits is byShorts digit by digit, from the last one on, for those in which the prefixes differ.
func digits(list, other []entry) (sorted, free []entry) {
	least, some := uint64(math.MaxUint64), uint64(0)
	for i := range list {
		least = min(least, list[i].short)
	}
	for i := range list {
		some |= list[i].short - least
	}
	for shift := 0; shift < 64; shift += 8 {
		if some>>shift&255 == 0 {
			continue
		}
		var counts [256]int32
		for i := range list {
			counts[byte((list[i].short-least)>>shift)]++
		}
		at := int32(0)
		for k, n := range counts {
			counts[k] = at
			at += n
		}
		for _, e := range list {
			place := &counts[byte((e.short-least)>>shift)]
			other[*place] = e
			*place++
		}
		list, other = other, list
	}
	return list, other
}

// ties gives where each stretch of several entries with one prefix begins and ends. The caller may change that stretch.
func ties(list []entry) iter.Seq2[int, int] {
	return func(yield func(from, to int) bool) {
		for from, to := 0, 0; from < len(list); from = to {
			for to = from + 1; to < len(list) && list[to].short == list[from].short; to++ {
			}
			if to-from > 1 && !yield(from, to) {
				return
			}
		}
	}
}
