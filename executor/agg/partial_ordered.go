package agg

import (
	"errors"

	"datapunk/sql/function"
)

// min and max return the last of equal values that look different, such as 1.0 and 1.00. With few groups, workers keep a separate
// state of such a call for each morsel, and those are merged in morsel order.

const (
	// maxMorselStates limits the bytes of these states for one worker. extremeBytes estimates them for a group.
	maxMorselStates, extremeBytes = 4 << 20, 32
	maxOrderedGroups              = 1000
)

// errStatesTooLarge makes the aggregation start again without workers.
var errStatesTooLarge = errors.New("the states of the morsels are too large")

// orderedCalls returns the calls whose result depends on the order of their input. ok is false if workers cannot preserve it.
func (a *Aggregate) orderedCalls() (calls []int, ok bool) {
	for i, g := range a.sets[0].aggs {
		held := a.sets[0].buffers[i]
		if _, joins := held.(mergeableBuffer); joins || held == nil && (orderless(g) || isCanonicalExtreme(a.node.Calls[i])) {
			continue
		}
		extreme, ok := g.(function.Extreme)
		if !ok || !extreme.Associative() || held != nil || len(a.sets) > 1 || a.node.Est.Rows > maxOrderedGroups {
			return nil, false
		}
		calls = append(calls, i)
	}
	return calls, true
}

// takeOrderedStates returns the states that the ordered calls have built from a morsel, and replaces them by empty ones.
func (s *partialAggregate) takeOrderedStates() (states []function.Aggregator, err error) {
	set := s.sets[0]
	for _, i := range s.ordered {
		if s.statesSize += set.aggs[i].Size(); s.statesSize > maxMorselStates || s.spilled() {
			return nil, errStatesTooLarge
		}
		states = append(states, set.aggs[i])
		if set.aggs[i], err = s.newAggregator(s.calls[i]); err != nil {
			return nil, err
		}
		set.aggs[i].Grow(set.groups)
	}
	return states, nil
}

// mergeOrderedStates merges the states of a morsel whose groups have been merged.
func (a *Aggregate) mergeOrderedStates(s *partialAggregate, p morselGroups) error {
	for k, i := range s.ordered {
		for from, to := range s.sets[0].mergedInto[:p.to[0]] {
			if err := a.sets[0].aggs[i].Merge(p.states[k], from, int(to)); err != nil {
				return err
			}
		}
	}
	return nil
}
