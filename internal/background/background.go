// Package background marks the contexts of work for which no client waits. The lock manager makes such work give way to users'
// statements, and records here how long it has been kept from its locks.
package background

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/internal/pgerr"
)

// forgetAfter is how long a lost wait counts as blocking the work. It exceeds the longest delay before a retry.
const forgetAfter = 20 * time.Second

// Work is one job or maintenance loop. Its zero value is ready for use by several goroutines.
type Work struct {
	// UserSQL is set for statements that a user wrote. Their lock waits are ended only to resolve a deadlock.
	UserSQL atomic.Bool
	// KeepsTurn is set for work that limits its waits itself. Later requests do not overtake it.
	KeepsTurn bool

	mu      sync.Mutex
	waiting int
	since   time.Time // when it was first blocked
	lost    time.Time // when a wait last ended without the lock
}

type contextKey struct{}

// With returns a context whose lock requests belong to w.
func With(ctx context.Context, w *Work) context.Context {
	return context.WithValue(ctx, contextKey{}, w)
}

// Mark is With for a new Work.
func Mark(ctx context.Context) context.Context { return With(ctx, new(Work)) }

// MarkUserSQL is Mark with UserSQL set.
func MarkUserSQL(ctx context.Context) context.Context {
	w := new(Work)
	w.UserSQL.Store(true)
	return With(ctx, w)
}

// Of returns the Work of a context, or nil for a user's statement.
func Of(ctx context.Context) *Work {
	w, _ := ctx.Value(contextKey{}).(*Work)
	return w
}

// Yields reports whether a lock wait may be ended because the work blocks a user. w may be nil.
func (w *Work) Yields() bool { return w != nil && !w.UserSQL.Load() }

// GaveWay reports whether an error only means that the context's work lost a lock conflict, and should be retried.
func GaveWay(ctx context.Context, err error) bool {
	w := Of(ctx)
	if w == nil || err == nil {
		return false
	}
	deadlock := pgerr.Is(err, pgerr.TRDeadlockDetected)
	if w.Yields() {
		return deadlock || pgerr.Is(err, pgerr.LockNotAvailable)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return deadlock && !w.lost.IsZero() // users' code can raise any error
}

// BeginWait records the start of a lock wait.
func (w *Work) BeginWait(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.blocked(now) {
		w.since = now
	}
	w.waiting++
}

// EndWait records its end.
func (w *Work) EndWait(now time.Time, granted bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.waiting--; !granted {
		w.lost = now
	}
}

// Reset forgets the lost waits of work that has come to an end.
func (w *Work) Reset() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lost = time.Time{}
}

// BlockedFor returns how long the work has been waiting for locks or retrying.
func (w *Work) BlockedFor(now time.Time) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.blocked(now) {
		return 0
	}
	return now.Sub(w.since)
}

func (w *Work) blocked(now time.Time) bool { return w.waiting > 0 || now.Sub(w.lost) < forgetAfter }

// Wake signals the goroutine that waits on a buffered channel, unless a signal is pending already. It never blocks.
func Wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
