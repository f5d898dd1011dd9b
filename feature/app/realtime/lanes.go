package realtime

import (
	"context"
	"time"
)

// fastBudget is how long a query may stay in the fast lane.
const fastBudget = 250 * time.Millisecond

// lanes bounds the number of running queries, and keeps slow ones from holding up the rest. Both fields are semaphores.
type lanes struct{ fast, slow chan struct{} }

func newLanes(width int) lanes { return lanes{make(chan struct{}, width), make(chan struct{}, width)} }

// run calls query, which must be repeatable, and reports whether it was slow. A client whose last query was slow waits for the slow lane.
func (l lanes) run(ctx context.Context, wasSlow bool, query func(context.Context) error) (slow bool, err error) {
	timed := func(ctx context.Context) error {
		budget := time.AfterFunc(fastBudget, func() {})
		defer func() { slow = !budget.Stop() }()
		return query(ctx)
	}
	if !wasSlow {
		if evicted, err := l.runFast(ctx, timed); !evicted {
			return slow, err
		}
	}
	if err := enter(ctx, l.slow); err != nil {
		return true, err
	}
	defer func() { <-l.slow }()
	err = timed(ctx)
	return slow, err
}

// runFast moves a query that exceeds fastBudget to the slow lane. If that is full, it evicts the query by cancelling it.
func (l lanes) runFast(ctx context.Context, query func(context.Context) error) (evicted bool, err error) {
	if err := enter(ctx, l.fast); err != nil {
		return false, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	held, decided := l.fast, make(chan struct{})
	budget := time.AfterFunc(fastBudget, func() {
		defer close(decided)
		select {
		case l.slow <- struct{}{}:
			<-l.fast
			held = l.slow
		default:
			cancel()
		}
	})
	defer func() {
		if !budget.Stop() {
			<-decided
			evicted = held == l.fast && err != nil
		}
		<-held
	}()
	return false, query(ctx)
}

func enter(ctx context.Context, lane chan<- struct{}) error {
	select {
	case lane <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
