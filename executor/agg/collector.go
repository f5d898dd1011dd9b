package agg

import (
	"slices"

	"datapunk/sql/function"
	"datapunk/types/vector"
)

// A collector is an aggregate whose state grows with every row, such as array_agg. Once memory is full it cannot accept
// more rows even for existing groups, so those rows are deferred: they go to an external sort by group number, like the
// input of a call with ORDER BY. The states are then completed for a few groups at a time, just before these are
// returned. Only the largest group has to fit into memory.

// rowOverhead is the estimated bytes per row in the state of an aggregate such as array_agg, besides the values.
const rowOverhead = 32

func collects(g function.Aggregator) bool {
	_, ok := g.(function.Collector)
	return ok
}

// deferCollectors gives each collecting aggregate, such as array_agg, a buffer for its further input rows once the
// grouping set's hash table is full.
func (a *Aggregate) deferCollectors(s *groupingSet) {
	if !s.full || s.groups < 2 {
		return
	}
	for i, g := range s.aggs {
		if s.buffers[i] == nil && collects(g) {
			s.buffers[i] = newSortedInput(a.env.Space, a.calls[i], g, true)
		}
	}
}

// weigh adds the size of each row to the byte count of its group, from which fitDeferred later decides how many groups
// can be finalized at once.
func (k *sortedInput) weigh(r argRows) {
	for n, i := range r.sel {
		bytes := rowOverhead
		for _, v := range r.args {
			bytes += v.Width(int(i))
		}
		group := int(r.groups[n])
		if missing := group + 1 - len(k.groupBytes); missing > 0 {
			k.groupBytes = append(k.groupBytes, make([]int, missing)...)
		}
		k.groupBytes[group] += bytes
		k.bytes += bytes
	}
}

// deferred returns the buffered input of an aggregate call such as array_agg if it is too large to aggregate at once,
// so that it must be fed a few groups at a time as they are returned. Otherwise it returns nil.
func (s *groupingSet) deferred(call int) *sortedInput {
	if k, ok := s.buffers[call].(*sortedInput); ok && k.collects && (s.full || k.bytes > vector.MaxBytes) {
		return k
	}
	return nil
}

// fitDeferred returns how many of the n groups starting at from can be output together, given that their still buffered
// input for aggregates such as array_agg must fit into limit bytes. It returns at least 1.
func (s *groupingSet) fitDeferred(from, n, limit int) int {
	if !slices.ContainsFunc(s.aggs, collects) {
		return n
	}
	for group := from; group < from+n; group++ {
		for call := range s.buffers {
			if k := s.deferred(call); k != nil && group < len(k.groupBytes) {
				limit -= k.groupBytes[group]
			}
		}
		if limit < 0 {
			return max(group-from, 1)
		}
	}
	return n
}

// complete finishes an aggregate such as array_agg for the groups [from, from+n). It returns a new aggregator that
// holds their states so far plus their buffered rows, as groups 0 to n-1. Groups must be completed in ascending order.
func (a *Aggregate) complete(s *groupingSet, call, from, n int) (function.Aggregator, error) {
	c := a.calls[call]
	g, err := a.newAggregator(c)
	if err != nil {
		return nil, err
	}
	g.Grow(n)
	for i := range n {
		if err := g.Merge(s.aggs[call], from+i, i); err != nil {
			return nil, vector.WithoutRow(err)
		}
	}
	return g, s.deferred(call).feed(c, g, int32(from), int32(from+n), func() error {
		if err := a.memory.Hold(s.size() + int64(g.Size())); err != nil {
			return err
		}
		return a.env.Interrupt()
	})
}
