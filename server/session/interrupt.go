package session

import (
	"context"
	"sync/atomic"

	"datapunk/internal/pgerr"
	"datapunk/internal/wait"
	"datapunk/sql/parser"
)

// interrupt is the context of a session's statements: one for all of them, until one
// is cancelled, since making a context for each would cost as much as a point lookup.
//
// A handler of PL/pgSQL may catch a cancel, and then the statement goes on. So unlike other contexts this one can come back to life.
// Only the session's goroutine can bear that. Other goroutines and derived contexts take the part that cannot: see function.Pinned.
type interrupt struct {
	context.Context                 // parent, with the session's wait.Tracker
	parent          context.Context // the connection's
	now             atomic.Pointer[life]
	detach          func() bool
}

// life is an interrupt up to its next cancel.
type life struct {
	context.Context
	done  chan struct{}
	cause atomic.Pointer[error]
}

// Done is closed when the statement is to stop.
func (l *life) Done() <-chan struct{} { return l.done }

// Err is why, as the statement's error; context.Cause finds it too.
func (l *life) Err() error {
	if cause := l.cause.Load(); cause != nil {
		return *cause
	}
	return nil
}

// interruptible makes the context of statements to come.
func interruptible(parent context.Context) *interrupt {
	i := &interrupt{Context: parent}
	i.revive()
	i.detach = context.AfterFunc(parent, func() { i.cancel(context.Cause(parent)) })
	return i
}

func (i *interrupt) revive() { i.now.Store(&life{Context: i.Context, done: make(chan struct{})}) }

// Done is that of the present life.
func (i *interrupt) Done() <-chan struct{} { return i.now.Load().done }

// Err is that of the present life.
func (i *interrupt) Err() error { return i.now.Load().Err() }

// Pinned is for function.Pinned.
func (i *interrupt) Pinned() context.Context { return i.now.Load() }

func (i *interrupt) cancel(cause error) {
	if l := i.now.Load(); l.cause.CompareAndSwap(nil, &cause) {
		close(l.done)
	}
}

// Resume lets a statement go on whose cancel or timeout a handler has caught. What ends the session still holds.
func (l language) Resume() {
	s, i := l.s, l.s.interrupt
	s.mu.Lock()
	defer s.mu.Unlock()
	if i == nil || i.Err() == nil || pgerr.Is(i.Err(), pgerr.ConfigurationLimitExceeded) {
		return
	}
	if last := s.interrupted.Load(); last != nil && pgerr.Of(*last).Code != pgerr.QueryCanceled || s.mu.ended != nil {
		return
	}
	s.interrupted.Store(nil)
	if i.revive(); i.Context.Err() != nil {
		i.cancel(context.Cause(i.Context))
	}
}

// statementContext gives the context for a statement, a new one after a cancel.
func (s *Session) statementContext(parent context.Context) *interrupt {
	if s.interrupt == nil || s.interrupt.parent != parent || s.interrupt.Err() != nil {
		if s.interrupt != nil {
			s.interrupt.detach()
		}
		s.interrupt = interruptible(wait.With(parent, s.Waits()))
		s.interrupt.parent = parent
	}
	return s.interrupt
}

// parseFirst parses the text of a simple query. For a long one that is a step by itself, which can be cancelled and runs into the timeout.
func (s *Session) parseFirst(ctx context.Context, sql string) (list []parser.Statement, err error) {
	if len(sql) < parser.Slow {
		return s.parse(sql)
	}
	i := s.statementContext(ctx)
	defer s.limit(i)()
	s.enter(i)
	defer s.exit(i)
	return s.parse(sql)
}

// limit starts statement_timeout.
func (s *Session) limit(i *interrupt) (stop func()) {
	ms := s.current().statementTimeout
	if ms <= 0 {
		return func() {}
	}
	expire := func() { i.cancel(errTimeout()) }
	inTime := s.engine.after(ms, expire)
	return func() {
		if !inTime() { // the timer's goroutine may be late, and the next statement is not to get the context that it will cancel
			expire()
		}
	}
}

// Waits returns the tracker of the session's wait events.
func (s *Session) Waits() *wait.Tracker { return &s.backend.Waits }

// withWaits adds the tracker to the connection's context, without allocating.
func (s *Session) withWaits(ctx context.Context) context.Context {
	if i := s.interrupt; i != nil && i.parent == ctx {
		return i.Context
	}
	return ctx
}
