// Package parallel grants worker goroutines to parallel operators, and throttles long scans while write transactions need the
// processors.
package parallel

import (
	"sync/atomic"

	"datapunk/internal/threshold"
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

// maxMorsels limits the morsels of CPU-bound work.
const maxMorsels = 256

// Acquire divides work into morsels and reserves workers for it. It returns no workers if the work is cheap or the pool is
// exhausted.
func (e *Pool) Acquire(db kv.DB, span kv.Span, cost float64, l Limits) (morsels, workers int, release func()) {
	if morsels = l.Morsels; morsels == 0 {
		if cost < l.SetupCost {
			return 0, 0, nil
		}
		if morsels = int(min(cost/l.SetupCost, maxMorsels)); span.Start != nil {
			morsels = max(morsels, int(db.ApproximateSize(span)/threshold.MorselBytes))
		}
	}
	want := min(l.PerGather, max(2, int64(morsels)/2)) // the session mostly waits, so one worker gains little
	if want <= 0 || morsels < 2 {
		return 0, 0, nil
	}
	if free := l.Total - e.active.Add(want); free < 0 {
		e.active.Add(-want)
		return 0, 0, nil
	}
	e.grants.Add(1)
	return morsels, int(want), func() { e.active.Add(-want) }
}

// Grants returns how often Acquire has granted workers.
func (e *Pool) Grants() int64 { return e.grants.Load() }
