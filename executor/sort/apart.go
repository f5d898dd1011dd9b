package sort

import (
	"cmp"
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"

	"datapunk/executor/op"
	"datapunk/types/vector"
)

// Many rows are first dealt into shares, each the rows between two borders, and then each share is ordered. A share fits into the
// processor's cache, any goroutine may take it, and nothing is left to be merged.
const (
	shareRows, mostShares = 16 << 10, 1024
	// sampled is how many rows are looked at for each share, to find the borders.
	sampled = 16
)

// crew is who orders many rows.
type crew struct {
	workers   int
	interrupt func() error // may be nil
	asking    sync.Mutex   // one at a time calls it
}

// orderedApart is ordered for many rows.
func orderedApart(out []int32, n int, keys []Key, cols []*vector.Vector, scratch *[]entry, c *crew) ([]int32, error) {
	var p packing
	steps := []func(){
		func() { *scratch = slices.Grow((*scratch)[:0], n)[:n] }, // to clear the memory takes as long as the rest
		func() { p, out = newPacking(keys, cols, n), slices.Grow(out[:0], n)[:n] },
	}
	op.Together(min(c.workers, len(steps)), func(w int) {
		for i := w; i < len(steps); i += c.workers {
			steps[i]()
		}
	})
	list := *scratch
	fill := func(some []entry, from int) {
		if p.fill(some, from); len(p) == 0 && len(keys) > 0 {
			keys[0].fill(some, cols[0], 0)
		}
	}
	b := newBorders(n, fill, keys[len(p):], cols[len(p):], len(p) > 0, c.workers)

	// Each goroutine finds whose the rows of a stretch are, then puts them there. They stay in their order. To make the entries twice
	// takes less time than to get the memory for them.
	failed := make([]error, c.workers)
	stretch := func(w int, fill func([]entry, int), use func([]entry)) {
		buffer := make([]entry, vector.Size)
		for from, to := w*n/c.workers, (w+1)*n/c.workers; from < to && failed[w] == nil; from += len(buffer) {
			some := buffer[:min(len(buffer), to-from)]
			fill(some, from)
			use(some)
			failed[w] = c.interrupted()
		}
	}
	whose, at := out, make([][]int, c.workers)
	op.Together(c.workers, func(w int) {
		counts := make([]int, b.shares(), b.shares()+16) // on cache lines of their own
		stretch(w, fill, func(some []entry) {
			for _, e := range some {
				share := b.share(e)
				whose[e.row] = int32(share)
				counts[share]++
			}
		})
		at[w] = counts
	})
	if err := cmp.Or(failed...); err != nil {
		return nil, err
	}
	starts := make([]int, b.shares()+1)
	for share := range b.shares() {
		next := starts[share]
		for _, counts := range at {
			counts[share], next = next, next+counts[share]
		}
		starts[share+1] = next
	}
	op.Together(c.workers, func(w int) {
		stretch(w, p.fill, func(some []entry) {
			for _, e := range some {
				place := &at[w][whose[e.row]]
				list[*place] = e
				*place++
			}
		})
	})
	if err := cmp.Or(failed...); err != nil {
		return nil, err
	}

	var taken atomic.Int32
	op.Together(c.workers, func(w int) {
		var other []entry
		for share := int(taken.Add(1)); share < len(starts) && failed[w] == nil; share = int(taken.Add(1)) {
			from, to := starts[share-1], starts[share]
			other = slices.Grow(other[:0], to-from)[:to-from]
			for i, e := range p.arrange(list[from:to], other, keys, cols) {
				out[from+i] = e.row
			}
			failed[w] = c.interrupted()
		}
	})
	return out, cmp.Or(failed...)
}

func (c *crew) interrupted() error {
	if c.interrupt == nil {
		return nil
	}
	c.asking.Lock()
	defer c.asking.Unlock()
	return c.interrupt()
}

// borders are the last entry of each share but the last.
type borders struct {
	list  []entry
	order func(a, b entry) int // of entries with equal prefixes; nil: these belong to one share
}

// newBorders finds them in a sample of n rows, whose entries fill makes. The keys are those that are not packed.
func newBorders(n int, fill func([]entry, int), keys []Key, cols []*vector.Vector, packed bool, workers int) borders {
	shares := min(max(n/shareRows, workers), mostShares)
	sample := make([]entry, min(max(sampled*shares, 128*workers), n))
	for i := range sample {
		fill(sample[i:i+1], i*n/len(sample))
	}
	order := comparing(keys, cols)
	slices.SortFunc(sample, func(a, b entry) int {
		if a.short != b.short {
			return cmp.Compare(a.short, b.short)
		}
		return order(a, b)
	})
	var b borders
	if len(keys) > 0 {
		b.order = order
	}
	// To compare a row with a border takes longer than to order it by digits. So where prefixes tie, only so many borders stay that
	// each goroutine has a share. Keys without prefixes are compared in any case.
	compared := !packed && len(keys) > 0 && keys[0].prefix == nil
	for i := 1; i < shares; i++ {
		e := sample[i*len(sample)/shares]
		tied := i > 1 && b.list[len(b.list)-1].short == e.short
		if !tied || compared || b.order != nil && i*workers/shares != (i-1)*workers/shares {
			b.list = append(b.list, e)
		}
	}
	return b
}

func (b *borders) shares() int { return len(b.list) + 1 }

// share is the number of borders before an entry.
func (b *borders) share(e entry) int {
	at := 0
	for n := len(b.list); n > 0; n /= 2 {
		at += (n - n/2) & -below(b.list[at+n/2].short, e.short) // no branch: it could not be foretold
	}
	if b.order == nil || at == len(b.list) || b.list[at].short != e.short {
		return at
	}
	more, _ := slices.BinarySearchFunc(b.list[at:], e, func(border, e entry) int {
		if border.short != e.short {
			return 1
		}
		return b.order(border, e)
	})
	return at + more
}

// below is 1 if a is below b, else 0.
func below(a, b uint64) int {
	_, borrow := bits.Sub64(a, b, 0)
	return int(borrow)
}
