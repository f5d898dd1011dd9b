package session

import (
	"sync/atomic"

	"datapunk/kv"
	"datapunk/types/datetime"
)

const (
	// partBytes is the size on disk of a part of a table: some ten batches of rows.
	partBytes = 1 << 20
	// dear is the cost from which work is worth other goroutines, and of which there is at least a part, where
	// parallel_setup_cost has its default.
	dear = 10000
	// mostParts bounds them where little is read for much work.
	mostParts = 256
)

// Spread is op.Session's. max_parallel_workers_per_gather bounds the goroutines of one operator,
// max_parallel_workers those of all.
func (o operators) Spread(span kv.Span, cost float64) (parts, workers int, release func()) {
	gather := o.s.current().gather
	if e := o.s.engine; e.Parts == 0 && cost >= o.s.planning().setup && e.writers.busy(e.Now) {
		if gather = min(gather, int64(e.Cores/2)); gather < 2 { // one helper would work while the session waits
			return 0, 0, nil
		}
	}
	return o.spread(span, cost, gather, o.s.planning().setup)
}

// writers tells whether transactions that write follow each other quickly. Then a query leaves them half of the processors.
type writers struct {
	commits      atomic.Int64
	last, before atomic.Int64 // when the last two rounds of them ended
}

// busy is two rounds of so many commits within so many µs.
const roundCommits, busyWithin = 64, 500_000

func (w *writers) committed(now func() datetime.Timestamp) {
	if w.commits.Add(1)%roundCommits == 0 {
		w.before.Store(w.last.Swap(int64(now())))
	}
}

func (w *writers) busy(now func() datetime.Timestamp) bool {
	return int64(now())-w.before.Load() < busyWithin
}

// spread gives up to gather goroutines to work that costs setup at least.
func (o operators) spread(span kv.Span, cost float64, gather int64, setup float64) (parts, workers int, release func()) {
	e, now := o.s.engine, o.s.current()
	if parts = e.Parts; parts == 0 {
		if cost < setup {
			return 0, 0, nil
		}
		if parts = int(min(cost/setup, mostParts)); span.Start != nil {
			parts = max(parts, int(e.DB.ApproximateSize(span)/partBytes))
		}
	}
	want := min(gather, int64(parts)/2)
	if want <= 0 {
		return 0, 0, nil
	}
	if free := now.workers - e.workers.Add(want); free < 0 {
		e.workers.Add(-want)
		return 0, 0, nil
	}
	e.spread.Add(1)
	return parts, int(want), func() { e.workers.Add(-want) }
}

// Spread is how often work went to several goroutines.
func (e *Engine) Spread() int64 { return e.spread.Load() }
