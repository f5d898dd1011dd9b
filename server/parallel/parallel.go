// Package parallel grants worker goroutines to parallel operators, and throttles long scans while write transactions need the
// processors.
package parallel

import (
	"sync/atomic"

	"datapunk/kv"
)

// Pool counts the parallel workers of a node.
type Pool struct {
	active atomic.Int64
	grants atomic.Int64
}

// Limits bound the parallelism of one operator.
type Limits struct {
	PerGather, Total int64   // max_parallel_workers_per_gather and max_parallel_workers
	SetupCost        float64 // the minimum cost of a morsel
	Morsels          int     // a fixed number of morsels, for tests; or 0
}

const (
	// morselBytes is the size on disk of a part of a table: some ten batches of rows.
	morselBytes = 1 << 20
	// DefaultSetupCost is the cost from which work is worth other goroutines, and of which there is at least a part, where
	// parallel_setup_cost has its default.
	DefaultSetupCost = 10000
	// maxMorsels bounds them where little is read for much work.
	maxMorsels = 256
)

// spread gives up to gather goroutines to work that costs l.SetupCost at least.
func (e *Pool) Acquire(db kv.DB, span kv.Span, cost float64, l Limits) (morsels, workers int, release func()) {
	if morsels = l.Morsels; morsels == 0 {
		if cost < l.SetupCost {
			return 0, 0, nil
		}
		if morsels = int(min(cost/l.SetupCost, maxMorsels)); span.Start != nil {
			morsels = max(morsels, int(db.ApproximateSize(span)/morselBytes))
		}
	}
	want := min(l.PerGather, int64(morsels)/2)
	if want <= 0 {
		return 0, 0, nil
	}
	if free := l.Total - e.active.Add(want); free < 0 {
		e.active.Add(-want)
		return 0, 0, nil
	}
	e.grants.Add(1)
	return morsels, int(want), func() { e.active.Add(-want) }
}

// Grants is how often work went to several goroutines.
func (e *Pool) Grants() int64 { return e.grants.Load() }
