// Package wait tracks what a session is waiting for, for pg_stat_activity and for traces.
// Code that blocks finds the session's Tracker in its context. Tracking takes no lock and reads no clock unless it is observed.
package wait

import (
	"context"
	"sync/atomic"
)

// Event is a reason to wait.
type Event uint8

// The events. If the goroutines of a session wait for several, the first in this list is reported.
const (
	RowLock Event = iota
	RelationLock
	AdvisoryLock
	TransactionLock
	SafeSnapshot
	WALSync
	Raft
	Admission
	RateLimit
	CPUShare
	Sleep
	Remote
	ClientWrite
	TempRead
	TempWrite
	Gather
	ParallelFinish
	ClientRead
	NumEvents
)

// Observer is called at the start of a wait, on the waiting goroutine. It returns nil or a function to call at the end.
type Observer func(Event) (end func())

// Tracker counts the waiting goroutines of one session.
type Tracker struct {
	Observer atomic.Pointer[Observer]
	// Scheduler is a second observer, for admission control.
	Scheduler atomic.Pointer[Observer]
	waiting   [NumEvents]atomic.Int32
}

// Wait is a wait in progress.
type Wait struct {
	count       *atomic.Int32
	end, resume func()
}

// Begin starts a wait. A nil Tracker ignores it.
func (t *Tracker) Begin(e Event) (w Wait) {
	if t == nil {
		return w
	}
	w.count = &t.waiting[e]
	w.count.Add(1)
	if observe := t.Observer.Load(); observe != nil {
		w.end = (*observe)(e)
	}
	if suspend := t.Scheduler.Load(); suspend != nil {
		w.resume = (*suspend)(e)
	}
	return w
}

// End ends the wait.
func (w Wait) End() {
	if w.count != nil {
		w.count.Add(-1)
	}
	if w.end != nil {
		w.end()
	}
	if w.resume != nil {
		w.resume()
	}
}

// Current returns the event that the session is waiting for, if any.
func (t *Tracker) Current() (Event, bool) {
	for e := range NumEvents {
		if t.waiting[e].Load() > 0 {
			return e, true
		}
	}
	return 0, false
}

type contextKey struct{}

// With returns a context that carries a Tracker.
func With(ctx context.Context, t *Tracker) context.Context {
	return context.WithValue(ctx, contextKey{}, t)
}

// From returns the Tracker of a context, or nil.
func From(ctx context.Context) (t *Tracker) {
	if ctx != nil {
		t, _ = ctx.Value(contextKey{}).(*Tracker)
	}
	return t
}

// Begin starts a wait of the context's session, if it has one.
func Begin(ctx context.Context, e Event) Wait { return From(ctx).Begin(e) }
