package agg

import (
	"errors"
	"slices"

	"datapunk/executor/op"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

// partialAggregate holds the groups that one worker has built from its morsels.
type partialAggregate struct {
	*Aggregate
	from         op.Clone
	morselGroups []morselGroups
	// These are set only if the workers' groups are not merged into one table (see partial_unmerged.go). firstMorsel is
	// the morsel in which each group first appeared, and mergedAway marks the groups that another worker's table will
	// return.
	firstMorsel []int32
	mergedAway  vector.Bitmap
	// ordered lists the calls that have a state for each morsel (see partial_ordered.go), and statesSize is the total of those.
	ordered    []int
	statesSize int
}

// morselGroups is the range of groups, for each grouping set, that first appeared in one morsel.
type morselGroups struct {
	morsel   int
	from, to []int32
	states   []function.Aggregator // of the ordered calls
}

// aggregateParallel builds partial aggregates on workers and combines them, if that pays off. Groups keep the serial
// order, that of first appearance.
func (a *Aggregate) aggregateParallel() (done bool, err error) {
	in, ok := a.in.(op.Splittable)
	if !ok || !a.node.ParallelPartial || !a.env.RunsToCompletion || !a.worthParallel() {
		return false, nil
	}
	ordered, ok := a.orderedCalls()
	if !ok {
		return false, nil
	}
	parts, err := in.Split(op.SplitRequest{Cost: a.node.Est.SharedWork()})
	if parts == nil || err != nil {
		return false, err
	}
	if float64(len(ordered)*len(parts.Spans)*extremeBytes)*a.node.Est.Rows > float64(parts.Workers*maxMorselStates) {
		parts.Release()
		return false, a.restartInput()
	}
	var shares []*partialAggregate
	defer func() {
		a.partialMemory = 0
		for _, s := range shares {
			if a.partialMemory += s.memory.Peak(); a.unmerged == nil && a.resident == nil {
				s.reclaim()
			}
		}
	}()
	err = parts.Run(a.env, func(env *op.Env) (op.Worker, error) {
		from, err := in.Clone(env)
		if err != nil {
			return nil, err
		}
		other, err := a.newWorkerAggregate(env, from)
		if err != nil {
			return nil, err
		}
		other.workers = parts.Workers
		s := &partialAggregate{Aggregate: other, from: from, ordered: ordered}
		shares = append(shares, s)
		err = other.begin()
		for _, set := range other.sets {
			set.maySpillAny = true
		}
		return s, err
	})
	if errors.Is(err, errStatesTooLarge) {
		return false, a.restartInput()
	} else if err != nil {
		return false, err
	}
	if ordered == nil && a.canSkipMerge(shares) {
		return true, a.mergeDuplicates(shares, len(parts.Spans))
	}
	// Equal keys can print differently, such as 1.0 and 1.00, and the result must show the one that came first in the
	// input. Once workers have spilled, that is no longer known, so start over serially.
	if slices.ContainsFunc(shares, (*partialAggregate).spilled) && slices.ContainsFunc(a.node.Keys, hasEqualVariants) {
		return false, a.restartInput()
	}
	if hired, err := a.finishSpilledPartials(shares); hired || err != nil {
		return true, err
	}
	return true, a.mergePartials(shares, len(parts.Spans))
}

func (a *Aggregate) restartInput() error {
	a.in.Close()
	return a.in.Open()
}

func (s *partialAggregate) spilled() bool {
	return slices.ContainsFunc(s.sets, func(set *groupingSet) bool { return !set.overflow.Empty() })
}

const (
	// largeGroups is the minimum average number of rows per group for which merging partial aggregates into one table
	// pays off.
	largeGroups = 4
	// groupBytes is the estimated memory overhead of a group in the hash table, besides its output columns.
	groupBytes = 64
)

// worthParallel reports whether parallel aggregation pays off. With many groups it does only if the partial aggregates
// need not be merged into one table.
func (a *Aggregate) worthParallel() bool {
	groups := a.node.Est.Rows
	if len(a.keys) == 0 || groups*largeGroups <= a.node.Input.Estimate().Rows {
		return true
	}
	return a.simple() && (!slices.ContainsFunc(a.node.Keys, hasEqualVariants) || !a.memory.Full(int(groups), int64(min(a.expected(), 1<<60))))
}

// Do implements op.Worker.
func (s *partialAggregate) Do(number int, part kv.Span) (err error) {
	p := morselGroups{morsel: number}
	p.from = sliceutil.Map(s.sets, func(set *groupingSet) int32 { return int32(set.groups) })
	s.from.StartMorsel(part)
	if err := op.Drain(s.from, s.read); err != nil {
		return err
	}
	p.to = sliceutil.Map(s.sets, func(set *groupingSet) int32 { return int32(set.groups) })
	p.states, err = s.takeOrderedStates()
	s.morselGroups = append(s.morselGroups, p)
	return err
}

// Close implements op.Worker. It closes the worker's input, but keeps its groups for merging.
func (s *partialAggregate) Close() {
	s.from.Close()
	s.memory.Unclaim()
}

// mergePartials merges the groups of all partial aggregates in morsel order, and then aggregates their spilled rows.
func (a *Aggregate) mergePartials(shares []*partialAggregate, parts int) error {
	made := make([]*partialAggregate, parts)
	for _, s := range shares {
		for _, p := range s.morselGroups {
			made[p.morsel] = s
		}
	}
	for _, s := range made {
		p := s.morselGroups[0]
		s.morselGroups = s.morselGroups[1:]
		for k, set := range a.sets {
			if err := a.merge(set, s.sets[k], p.from[k], p.to[k]); err != nil {
				return err
			}
		}
		if err := a.mergeOrderedStates(s, p); err != nil {
			return err
		}
	}
	for k, set := range a.sets {
		for _, s := range shares {
			if err := a.adopt(set, s.sets[k]); err != nil {
				return err
			}
		}
		for _, s := range shares {
			if s.sets[k].overflow.Empty() {
				continue
			}
			if err := a.replay(set, s.sets[k]); err != nil {
				return err
			}
		}
	}
	return nil
}

// merge merges the groups [from, to) of a worker's grouping set (of) into the final one (into), and records their new
// numbers in of.mergedInto.
func (a *Aggregate) merge(into, of *groupingSet, from, to int32) error {
	var rows []int32
	for ; from < to; from = min(from+vector.Size, to) {
		rows = rows[:0]
		for g := from; g < min(from+vector.Size, to); g++ {
			rows = append(rows, g)
		}
		groups, err := a.mergeRows(into, of, rows)
		if err != nil {
			return err
		}
		of.mergedInto = append(of.mergedInto, groups...)
	}
	return a.env.Interrupt()
}

// mergeRows merges the keys and aggregate states of the listed groups of a worker's grouping set (of) into another set
// (into). It returns the numbers that the groups have there.
func (a *Aggregate) mergeRows(into, of *groupingSet, rows []int32) (groups []int32, err error) {
	if len(into.keys) == 0 {
		into.groups, groups = 1, []int32{0}
	} else {
		before := into.groups
		into.into = into.table.Groups(of.table.Keys.Cols, of.table.Keys.N, rows, into.into)
		groups, into.groups = into.into, into.table.Len()
		if len(a.dependent) > 0 {
			into.keep(of.dependent.Cols, rows, groups, before)
		}
	}
	for i, g := range into.aggs {
		if g.Grow(into.groups); into.buffers[i] != nil {
			continue
		}
		for k, row := range rows {
			if err := g.Merge(of.aggs[i], int(row), int(groups[k])); err != nil {
				return nil, vector.WithoutRow(err)
			}
		}
	}
	into.added++
	a.buckets = max(a.buckets, into.table.Buckets())
	return groups, a.memory.Hold(size(a.sets))
}

// adopt moves the rows that a worker's grouping set (of) has buffered for DISTINCT or percentile calls to the buffers
// of the final set (into). The worker's groups must already have been merged.
func (a *Aggregate) adopt(into, of *groupingSet) error {
	for i, c := range a.calls {
		to, ok := into.buffers[i].(mergeableBuffer)
		if !ok {
			continue
		}
		from := of.buffers[i].(mergeableBuffer)
		if whole, ok := to.(adopter); ok {
			if done, err := whole.adopt(c, from, of.mergedInto); err != nil {
				return err
			} else if done {
				continue
			}
		}
		err := from.drain(func(r argRows) error {
			if err := to.put(c, r.renumbered(of.mergedInto)); err != nil {
				return err
			}
			return a.env.Interrupt()
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// replay reads the rows that a worker's grouping set (of) has spilled, and aggregates them into the final set (into).
func (a *Aggregate) replay(into, of *groupingSet) error {
	for {
		if more, err := of.overflow.Next(); !more || err != nil {
			return err
		}
		if err := a.regroup(of.overflow, []*groupingSet{into}); err != nil {
			return err
		}
	}
}
