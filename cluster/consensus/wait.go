package consensus

import (
	"context"
	"slices"
	"sync"
)

// signal wakes one goroutine. Raising it never waits.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) raise() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// wait is false if the context ends first.
func (s signal) wait(ctx context.Context) bool {
	select {
	case <-s:
		return true
	case <-ctx.Done():
		return false
	}
}

// waiters wait for a number to rise, and each is woken only by its own. The group's mutex guards them.
type waiters []waiter

type waiter struct {
	at   uint64
	done chan error
}

var doneChannels = sync.Pool{New: func() any { return make(chan error, 1) }}

// release wakes those whose number is reached.
func (w *waiters) release(reached uint64) {
	if len(*w) == 0 {
		return
	}
	*w = slices.DeleteFunc(*w, func(one waiter) bool {
		if one.at <= reached {
			one.done <- nil
		}
		return one.at <= reached
	})
}

func (w *waiters) fail(err error) {
	for _, one := range *w {
		one.done <- err
	}
	*w = nil
}

// await gives up the mutex and waits for a number.
func (g *Group) await(ctx context.Context, w *waiters, at uint64) (err error) {
	done := doneChannels.Get().(chan error)
	*w = append(*w, waiter{at, done})
	g.unlock()
	select {
	case err = <-done:
		doneChannels.Put(done)
		return err
	case <-ctx.Done():
		g.mu.Lock()
		defer g.mu.Unlock()
		*w = slices.DeleteFunc(*w, func(one waiter) bool { return one.done == done })
		if len(done) > 0 {
			return <-done
		}
		return ctx.Err()
	}
}
