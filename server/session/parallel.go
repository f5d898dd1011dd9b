package session

import (
	"bytes"
	"context"

	"datapunk/catalog/desc"
	"datapunk/index/column"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/server/resource/parallel"
	"datapunk/types/datetime"
)

// ReserveWorkers implements op.Session. max_parallel_workers_per_gather limits the workers of one operator, and
// max_parallel_workers those of the node.
func (o operators) ReserveWorkers(span kv.Span, cost float64) (parts, workers int, release func()) {
	gather := o.s.current().gather
	if e := o.s.engine; e.Parts == 0 && cost >= o.s.planning().setup && e.writers.Busy(e.Now) {
		if gather = min(gather, e.Cores.Load()/2); gather < 2 { // one helper would work while the session waits
			return 0, 0, nil
		}
	}
	return o.spread(span, cost, gather, o.s.planning().setup)
}

func (o operators) spread(span kv.Span, cost float64, gather int64, setup float64) (parts, workers int, release func()) {
	e := o.s.engine
	limits := parallel.Limits{PerGather: gather, Total: o.s.current().workers, SetupCost: setup, Morsels: e.Parts}
	parts, workers, release = e.Workers.Acquire(e.DB, span, cost, limits)
	o.s.stats.CountWorkers(workers)
	return parts, workers, release
}

// GiveWay implements op.Session.
func (o operators) GiveWay(ctx context.Context, since datetime.Timestamp) datetime.Timestamp {
	e := o.s.engine
	return parallel.Throttle(since, e.Now, func() bool { return e.writers.Busy(e.Now) && parallel.Saturated(int(e.Cores.Load())) },
		func(micros int64) { _ = e.sleep(ctx, micros) }) // the scan notices a cancellation itself
}

// hintedOperators is the op.Session of a plan with hints.
type hintedOperators struct {
	operators
	asked *plan.Asked
}

// ReserveWorkers implements op.Session.
func (o hintedOperators) ReserveWorkers(span kv.Span, cost float64) (parts, workers int, release func()) {
	gather := o.asked.Gather
	for storage, w := range o.asked.Workers {
		if bytes.HasPrefix(span.Start, kv.StoragePrefix(nil, kv.StorageID(storage))) {
			if gather = w.Most; w.Hard {
				cost = max(cost, 2*float64(w.Most)*o.asked.Setup) // two parts for each
			}
		}
	}
	return o.spread(span, cost, gather, o.asked.Setup)
}

// Segments implements op.Session.
func (o hintedOperators) Segments(t *desc.Relation, view kv.View) *column.Table {
	if o.asked.Rows {
		return nil
	}
	return o.operators.Segments(t, view)
}
