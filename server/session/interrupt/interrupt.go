// Package interrupt cancels statements: it has their context, and the rules for who may signal another session.
package interrupt

import (
	"context"
	"sync/atomic"

	"datapunk/internal/wait"
)

// Context is the context of a session's statements: one for all of them, until one
// is cancelled, since making a context for each would cost as much as a point lookup.
//
// Context is a statement's context. A PL/pgSQL handler may catch a cancellation, after which the statement continues. So unlike
// other contexts, this one can be revived. Only the session's goroutine tolerates that; other goroutines and derived contexts
// must use function.Pinned, which stays cancelled.
type Context struct {
	context.Context                 // parent, with the session's wait.Tracker
	parent          context.Context // the connection's
	now             atomic.Pointer[life]
	detach          func() bool
	// StopTimeout stops the statement's timeout. It is nil while none runs.
	StopTimeout func()
}

// life is a context that lasts until the next cancellation.
type life struct {
	context.Context
	done  chan struct{}
	cause atomic.Pointer[error]
}

// Done is closed when the statement is to stop.
func (l *life) Done() <-chan struct{} { return l.done }

// Err returns the statement's error that caused the cancellation. context.Cause returns it too.
func (l *life) Err() error {
	if cause := l.cause.Load(); cause != nil {
		return *cause
	}
	return nil
}

// New makes the context of statements to come.
func New(parent context.Context, waits *wait.Tracker) *Context {
	i := &Context{Context: wait.With(parent, waits), parent: parent}
	i.revive()
	i.detach = context.AfterFunc(parent, func() { i.Cancel(context.Cause(parent)) })
	return i
}

func (i *Context) revive() { i.now.Store(&life{Context: i.Context, done: make(chan struct{})}) }

// Done implements context.Context, for the period since the last revival.
func (i *Context) Done() <-chan struct{} { return i.now.Load().done }

// Err implements context.Context, for the period since the last revival.
func (i *Context) Err() error { return i.now.Load().Err() }

// Pinned implements function.Pinned.
func (i *Context) Pinned() context.Context { return i.now.Load() }

// Cancel ends the running statement.
func (i *Context) Cancel(cause error) {
	if l := i.now.Load(); l.cause.CompareAndSwap(nil, &cause) {
		close(l.done)
	}
}

// Resume undoes a cancel, unless the connection has ended.
func (i *Context) Resume() {
	if i.revive(); i.Context.Err() != nil {
		i.Cancel(context.Cause(i.Context))
	}
}

// Parent returns the connection's context.
func (i *Context) Parent() context.Context { return i.parent }

// Below reports whether i, which may be nil, was made for a connection's context.
func (i *Context) Below(parent context.Context) bool { return i != nil && i.parent == parent }

// Close detaches i, which may be nil, from the connection's context.
func (i *Context) Close() {
	if i != nil {
		i.detach()
	}
}
