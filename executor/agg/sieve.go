package agg

import (
	"math/bits"
	"slices"

	"datapunk/types/vector"
)

// The numbers of a percentile that lie on disk are not sorted. They are read a few times: each time, the ranges of numbers in
// which the wanted ranks lie become two thousand times as narrow, until what is in them fits into memory.

// window is a range of the words of one group that has some wanted ranks.
type window struct {
	least, greatest uint64
	first, rows     int64    // the rank of its least word, and how many words it has
	ranks           []int64  // that are wanted
	found           []uint64 // where their words are to be put

	// A reading keeps the words if they are few, and else counts them in buckets.
	words  []uint64
	counts *[buckets]int64
	shift  uint
}

const (
	buckets = 1 << bucketBits
	// windowBytes is what a window takes at most while it is read. There are no more windows than ranks.
	windowBytes = 8 * buckets
)

// finishFromDisk is finish for rows in layers.
func (k *ranked) finishFromDisk(c *call, direct []*vector.Vector, fed func() error) error {
	if err := k.seal(c); err != nil {
		return err
	}
	var all []window // of each group
	err := k.readWords(fed, func(groups []int32, words []uint64) {
		for i, word := range words {
			for int(groups[i]) >= len(all) {
				all = append(all, window{least: ^uint64(0)})
			}
			w := &all[groups[i]]
			w.least, w.greatest, w.rows = min(w.least, word), max(w.greatest, word), w.rows+1
		}
	})
	if err != nil {
		return err
	}
	open, wanted := make([][]window, len(all)), 0
	for g := range all {
		w := &all[g]
		if w.ranks, err = k.ranks(c, g, w.rows, direct); err != nil {
			return err
		}
		if wanted += len(w.ranks); k.memory.Full(wanted, int64(wanted)*windowBytes) {
			return k.sortAll(c, fed)
		}
		w.found = make([]uint64, len(w.ranks))
		open[g] = w.appendOpen(nil)
	}
	if err := k.memory.Hold(int64(wanted) * windowBytes); err != nil {
		return err
	}
	for slices.ContainsFunc(open, func(list []window) bool { return len(list) > 0 }) {
		if err := k.readWords(fed, func(groups []int32, words []uint64) { sieve(open, groups, words) }); err != nil {
			return err
		}
		for g, list := range open {
			open[g] = nil
			for _, w := range list {
				open[g] = w.narrow(open[g])
			}
		}
	}
	for g, w := range all {
		k.pick(c, g, w.found)
	}
	return nil
}

// readWords reads the layers once.
func (k *ranked) readWords(fed func() error, fn func(groups []int32, words []uint64)) error {
	var words []uint64
	var groups []int32
	return k.layers.each(k.grouped, func(r kept) error {
		words, groups = appendWords(words[:0], groups[:0], r)
		fn(groups, words)
		return fed()
	})
}

// sortAll is for more ranks than there is memory for windows.
func (k *ranked) sortAll(c *call, fed func() error) error {
	sorted := newCollector(k.space, c, k.picker, k.grouped)
	defer sorted.close()
	err := k.layers.each(k.grouped, func(r kept) error {
		if err := sorted.put(c, r); err != nil {
			return err
		}
		return fed()
	})
	if k.close(); err != nil {
		return err
	}
	return sorted.finish(c, k.picker, fed)
}

// appendOpen readies a window for a reading and appends it, unless its ranks are known without one.
func (w window) appendOpen(list []window) []window {
	switch {
	case len(w.ranks) == 0 || w.least == w.greatest:
		for i := range w.found {
			w.found[i] = w.least
		}
		return list
	case w.rows <= buckets:
		w.words = make([]uint64, 0, w.rows)
	default:
		w.counts, w.shift = new([buckets]int64), uint(max(bits.Len64(w.greatest-w.least)-bucketBits, 0))
	}
	return append(list, w)
}

// sieve shows words to the windows of their groups, which rise.
func sieve(open [][]window, groups []int32, words []uint64) {
	for i, word := range words {
		list := open[groups[i]]
		for len(list) > 1 {
			if half := len(list) / 2; word < list[half].least {
				list = list[:half]
			} else {
				list = list[half:]
			}
		}
		if len(list) == 0 || word-list[0].least > list[0].greatest-list[0].least {
			continue
		}
		if w := &list[0]; w.counts != nil {
			w.counts[(word-w.least)>>w.shift]++
		} else {
			w.words = append(w.words, word)
		}
	}
}

// narrow ends a reading. It finds the ranks among the words, or appends the buckets that have some as windows.
func (w window) narrow(list []window) []window {
	if w.counts == nil {
		appendRanks(w.found[:0], [][]uint64{w.words}, w.ranks, w.first)
		return list
	}
	first, ranks, found := w.first, w.ranks, w.found
	for b, count := range w.counts {
		if n, _ := slices.BinarySearch(ranks, first+count); n > 0 {
			least := w.least + uint64(b)<<w.shift
			greatest := least + min(1<<w.shift-1, w.greatest-least)
			list = window{least: least, greatest: greatest, first: first, rows: count, ranks: ranks[:n], found: found[:n]}.appendOpen(list)
			ranks, found = ranks[n:], found[n:]
		}
		first += count
	}
	return list
}
