// Package agg implements the aggregate functions (PostgreSQL manual, 9.21).
//
// States are kept in slices indexed by group, so adding a number to a group does not allocate. Kernels are keyed by signature,
// since aggregates have no prosrc.
//
// Invariants: an aggregator ignores nulls where PostgreSQL's does. It copies the values that it retains. After a
// function.Retractor has removed rows, its result is exactly what it would be had they never been added.
package agg

import (
	"datapunk/sql/function"
	"datapunk/types"
)

// Table lists the aggregates.
func Table() function.Table {
	t := function.Table{
		"count()":    agg(func(*function.Call) function.Aggregator { return &count{star: true} }),
		"count(any)": agg(func(*function.Call) function.Aggregator { return &count{} }),
	}
	sums(t)
	extremes(t)
	logic(t)
	collections(t)
	deviations(t)
	regressions(t)
	orderedSets(t)
	documents(t)
	hypotheticals(t)
	states(t)
	partialStates(t)
	return t
}

func agg(make func(*function.Call) function.Aggregator) function.Impl {
	return function.Impl{Agg: func(c *function.Call) (function.Aggregator, error) { return make(c), nil }}
}

// orderless is part of aggregators whose result does not depend on the order of rows.
type orderless struct{}

func (orderless) Orderless() bool { return true }

// concurrent is part of aggregators that implement function.ConcurrentResults.
type concurrent struct{}

func (concurrent) ConcurrentResults() {}

// grow extends a slice to n elements.
func grow[T any](s []T, n int) []T {
	if n <= len(s) {
		return s
	}
	if n <= cap(s) {
		old := len(s)
		s = s[:n]
		clear(s[old:])
		return s
	}
	return append(make([]T, 0, max(n, 2*len(s))), s...)[:n]
}

// elemType is the element type of an array result.
func elemType(c *function.Call) *types.Type { return c.Return.Root().Elem }
