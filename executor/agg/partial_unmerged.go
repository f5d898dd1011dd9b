package agg

import (
	"cmp"
	"slices"

	"datapunk/executor/op"
	"datapunk/internal/threshold"
	"datapunk/types/vector"
)

// If a parallel aggregation yields many groups, merging them into one hash table would take as long as building them,
// so they stay in the workers' own tables (partial aggregates). Each table's groups are looked up in the others. A
// group found in several is merged into, and returned by, the one that saw it earliest in the input.

// unmergedGroups returns groups directly from the partial aggregates that built them.
type unmergedGroups struct {
	partials []*partialAggregate
	ranges   []groupRange // still to be returned
	morsels  []groupRange // all ranges, once split for parallel output
	sel      []int32
}

// groupRange is the range of groups that a partial aggregate created in one morsel.
type groupRange struct {
	owner    *partialAggregate
	from, to int32
}

// duplicate is a group present in two partial aggregates, ordered by the morsel in which each first saw it.
type duplicate struct{ earlier, later groupRef }

type groupRef struct{ partial, group int32 }

// canSkipMerge reports whether the groups may stay in the partial aggregates: there are many, and none has spilled.
func (a *Aggregate) canSkipMerge(shares []*partialAggregate) bool {
	groups := 0
	for _, s := range shares {
		if groups += s.sets[0].groups; !s.sets[0].overflow.Empty() {
			return false
		}
	}
	return a.simple() && groups >= threshold.MinUnmergedGroups
}

// simple reports whether this is a plain GROUP BY: it has keys, no GROUPING SETS, and no calls that buffer their input,
// as those with DISTINCT or ORDER BY do.
func (a *Aggregate) simple() bool {
	return a.node.Sets == nil && len(a.keys) > 0 && !slices.ContainsFunc(a.sets[0].buffers, func(k inputBuffer) bool { return k != nil })
}

// mergeDuplicates merges each duplicate group into the partial aggregate that saw it first.
func (a *Aggregate) mergeDuplicates(shares []*partialAggregate, parts int) error {
	a.unmerged = &unmergedGroups{partials: shares, ranges: make([]groupRange, parts)}
	for _, s := range shares {
		s.firstMorsel = make([]int32, s.sets[0].groups)
		for _, p := range s.morselGroups {
			a.unmerged.ranges[p.morsel] = groupRange{s, p.from[0], p.to[0]}
			for g := p.from[0]; g < p.to[0]; g++ {
				s.firstMorsel[g] = int32(p.morsel)
			}
		}
		a.buckets = max(a.buckets, s.buckets)
	}
	doubles := make([][]duplicate, len(shares))
	op.RunParallel(len(shares), func(i int) { doubles[i] = findDuplicates(shares, i) })
	if err := a.env.Interrupt(); err != nil {
		return err
	}
	for _, list := range doubles {
		for _, d := range list {
			shares[d.later.partial].mergedAway.Set(int(d.later.group))
		}
	}
	merge := func(call int) error {
		buffer := make([]int32, 0, 2*prefetchedDuplicates)
		for _, list := range doubles {
			for i, d := range list {
				if i%prefetchedDuplicates == 0 {
					prefetchDuplicates(shares, call, list[i:min(i+prefetchedDuplicates, len(list))], buffer)
				}
				to, from := shares[d.earlier.partial], shares[d.later.partial]
				if len(shares) > 2 && to.mergedAway.Get(int(d.earlier.group)) { // a third partial aggregate saw it first
					continue
				}
				if err := to.sets[0].aggs[call].Merge(from.sets[0].aggs[call], int(d.later.group), int(d.earlier.group)); err != nil {
					return vector.WithoutRow(err)
				}
			}
		}
		return nil
	}
	failed, workers := make([]error, len(a.calls)), 1
	if a.sets[0].concurrent() {
		workers = min(len(shares), len(a.calls))
	}
	op.RunParallel(workers, func(w int) {
		for call := w; call < len(failed); call += workers {
			failed[call] = merge(call)
		}
	})
	return cmp.Or(failed...)
}

const prefetchedDuplicates = 256

// prefetchDuplicates prefetches the states of one call that merging the listed duplicates will read.
func prefetchDuplicates(shares []*partialAggregate, call int, list []duplicate, buffer []int32) {
	for i, s := range shares {
		groups := buffer[:0]
		for _, d := range list {
			if int(d.earlier.partial) == i {
				groups = append(groups, d.earlier.group)
			} else if int(d.later.partial) == i {
				groups = append(groups, d.later.group)
			}
		}
		prefetch(s.sets[0].aggs[call], groups)
	}
}

// findDuplicates lists the groups that occur in the hash tables of two parallel workers. For each pair of tables it
// looks up the smaller one's groups in the larger. Several goroutines divide that work, and worker selects this one's
// slice of the groups.
func findDuplicates(shares []*partialAggregate, worker int) (list []duplicate) {
	var found []int32
	for i := range shares {
		for j := range i {
			small, large := i, j
			if len(shares[i].firstMorsel) > len(shares[j].firstMorsel) {
				small, large = j, i
			}
			s, l := shares[small], shares[large]
			from, to := len(s.firstMorsel)*worker/len(shares), len(s.firstMorsel)*(worker+1)/len(shares)
			for ; from < to && shares[worker].env.Interrupt() == nil; from += vector.Size {
				found = l.sets[0].table.Common(s.sets[0].table, from, min(vector.Size, to-from), found)
				if len(list)+len(found) > cap(list) {
					list = slices.Grow(list, len(list)+len(found))
				}
				for k, g := range found {
					if g < 0 {
						continue
					}
					d := duplicate{groupRef{int32(small), int32(from + k)}, groupRef{int32(large), g}}
					if l.firstMorsel[g] < s.firstMorsel[from+k] {
						d.earlier, d.later = d.later, d.earlier
					}
					list = append(list, d)
				}
			}
		}
	}
	return list
}

// next returns the groups in the order in which they first appeared.
func (p *unmergedGroups) next(a *Aggregate, budget int) (*vector.Batch, error) {
	for len(p.ranges) > 0 {
		t := &p.ranges[0]
		if t.from == t.to {
			p.ranges = p.ranges[1:]
			continue
		}
		set, from := t.owner.sets[0], int(t.from)
		n := set.fit(a.env.Batches, from, min(budget, int(t.to)-from))
		t.from += int32(n)
		p.sel = p.sel[:0]
		for i := range n {
			if !t.owner.mergedAway.Get(from + i) {
				p.sel = append(p.sel, int32(i))
			}
		}
		if len(p.sel) == 0 {
			continue
		}
		b, err := a.emitGroups(set, from, n)
		if err == nil && len(p.sel) < n {
			b.Sel = p.sel
		}
		return b, err
	}
	return nil, nil
}
