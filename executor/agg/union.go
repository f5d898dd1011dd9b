package agg

import (
	"cmp"
	"sync/atomic"

	"datapunk/executor/hash"
	"datapunk/executor/op"
	"datapunk/types/vector"
)

// The sets of pairs that several goroutines have made stay as they are. In the end they are read side by side, one part of all at a time:
// to put them into one large set would take longer than making them did.

// foreign is the different of another goroutine.
type foreign struct {
	*different
	into []int32 // which group each of its groups is here
}

// manyPairs is from how many on several goroutines read them.
const manyPairs = 64 * vector.Size

// unite gives each pair once that is in the own set or a foreign one.
func (d *different) unite(fn func(kept) error) error {
	sets, into, pairs := []*hash.Pairs{d.pairs}, [][]int32{nil}, d.pairs.Len()
	for _, f := range d.foreign {
		sets, into, pairs = append(sets, f.pairs), append(into, f.into), pairs+f.pairs.Len()
	}
	failed := make([]error, 1)
	if pairs >= manyPairs {
		failed = make([]error, len(d.foreign))
	}
	var taken atomic.Int32
	op.Together(len(failed), func(i int) {
		var u hash.Union
		value := vector.New(d.value.Type, 1)
		for part := taken.Add(1) - 1; part < hash.PairParts && failed[i] == nil; part = taken.Add(1) - 1 {
			failed[i] = u.Each(sets, into, int(part), vector.Size, func(groups []int32, words []uint64) error { return fn(keptWords(value, groups, words)) })
		}
	})
	return cmp.Or(failed...)
}

// pileForeign moves the foreign sets to the piles.
func (d *different) pileForeign(c *call) error {
	for _, f := range d.foreign {
		if err := f.drain(func(r kept) error { return d.pile(c, r.renumbered(f.into)) }); err != nil {
			return err
		}
	}
	d.foreign = nil
	return nil
}
