package agg

import (
	"cmp"
	"slices"
	"sync/atomic"

	"datapunk/executor/hash"
	"datapunk/executor/op"
	"datapunk/internal/threshold"
	"datapunk/types/vector"
)

// For a parallel DISTINCT aggregate over integers, each worker builds its own set of (group, value) pairs. Merging
// these into one set would take longer than building them, so they are kept apart, and their union is computed at the
// end, one hash partition at a time. For other values, each set emits the rows that no earlier one has.

// adoptedSet is a distinct set taken over from a worker.
type adoptedSet struct {
	*distinctSet
	into []int32 // maps the worker's group numbers to the merged ones
}

// emitUnion passes each distinct (group, value) pair to fn once, from the union of d and the sets that it has taken
// over from parallel workers.
func (d *distinctSet) emitUnion(fn func(argRows) error) error {
	sets, into, pairs := []*hash.Pairs{d.pairs}, [][]int32{nil}, d.pairs.Len()
	for _, f := range d.adopted {
		sets, into, pairs = append(sets, f.pairs), append(into, f.into), pairs+f.pairs.Len()
	}
	failed := make([]error, 1)
	if pairs >= threshold.MinParallelDistinctPairs {
		failed = make([]error, len(d.adopted))
	}
	var taken atomic.Int32
	op.RunParallel(len(failed), func(i int) {
		var u hash.Union
		value := vector.New(d.value.Type, 1)
		for part := taken.Add(1) - 1; part < hash.PairParts && failed[i] == nil; part = taken.Add(1) - 1 {
			failed[i] = u.Each(sets, into, int(part), vector.Size, func(groups []int32, words []uint64) error { return fn(wordRows(value, groups, words)) })
		}
	})
	return cmp.Or(failed...)
}

// oneToOne reports whether a worker has groups, and no two of them were merged into one.
func oneToOne(into []int32) bool {
	var seen vector.Bitmap
	for _, g := range into {
		if seen.Get(int(g)) {
			return false
		}
		seen.Set(int(g))
	}
	return len(into) > 0
}

// emitTables is emitUnion for sets in hash tables.
func (d *distinctSet) emitTables(fn func(argRows) error) error {
	sets := append(slices.Clone(d.adopted), adoptedSet{distinctSet: d})
	own := make([][]int32, len(d.adopted)) // maps the merged group numbers to each worker's, or to -1
	for k, f := range d.adopted {
		own[k] = slices.Repeat([]int32{-1}, int(slices.Max(f.into))+1)
		for g, merged := range f.into {
			own[k][merged] = int32(g)
		}
	}
	readers := make([][]*hash.Table, len(d.adopted))
	for i := range readers {
		for _, f := range d.adopted {
			readers[i] = append(readers[i], f.table.Reader())
		}
	}
	failed := make([]error, len(readers))
	op.RunParallel(len(readers), func(i int) {
		for k, f := range sets {
			for at := i * vector.Size; at < f.table.Len() && failed[i] == nil; at += len(readers) * vector.Size {
				r := f.tableRows(at)
				if f.into != nil {
					r = r.renumbered(f.into)
				}
				for earlier, table := range readers[i][:k] {
					r = r.absentFrom(table, own[earlier], d.grouped)
				}
				failed[i] = fn(r)
			}
		}
	})
	return cmp.Or(failed...)
}

// absentFrom returns the rows that a worker's table does not have. own maps their group numbers to the worker's.
func (r argRows) absentFrom(table *hash.Table, own []int32, grouped bool) argRows {
	theirs := r
	theirs.groups = make([]int32, len(r.groups))
	for k, g := range r.groups {
		if theirs.groups[k] = -1; int(g) < len(own) {
			theirs.groups[k] = own[g]
		}
	}
	keys := theirs.row(grouped, new(vector.Vector))
	absent := argRows{args: r.args, n: r.n, sel: make([]int32, 0, len(r.sel)), groups: make([]int32, 0, len(r.sel))}
	for k, row := range table.Firsts(keys, r.sel, table.Hash(keys, r.n, r.sel), nil) {
		if row < 0 {
			absent.sel, absent.groups = append(absent.sel, r.sel[k]), append(absent.groups, r.groups[k])
		}
	}
	return absent
}

// spillAdopted writes the in-memory sets that were taken over from parallel workers to d's spill partitions.
func (d *distinctSet) spillAdopted(c *call) error {
	for _, f := range d.adopted {
		if err := f.drain(func(r argRows) error { return d.spillRows(c, r.renumbered(f.into)) }); err != nil {
			return err
		}
	}
	d.adopted = nil
	return nil
}
