package session

import (
	"context"
	"sync"

	"datapunk/internal/pgerr"
	"datapunk/internal/wait"
	"datapunk/server/session/interrupt"
	"datapunk/server/session/sqlerror"
	"datapunk/sql/parser"
)

// Resume continues a statement after an exception handler has caught its cancellation or timeout. A termination of the session
// stays in effect.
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
	i.Resume()
}

// statementContext returns the context for a statement. It reuses the previous one unless that was cancelled.
func (s *Session) statementContext(parent context.Context) *interrupt.Context {
	if !s.interrupt.Below(parent) || s.interrupt.Err() != nil {
		s.interrupt.Close()
		s.interrupt = interrupt.New(parent, s.Waits())
	}
	return s.interrupt
}

// parseFirst parses the text of a simple query. Parsing a long text can be cancelled, and is subject to statement_timeout.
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

// interruptibly runs a wait that may come between statements. A cancel ends it, and so does statement_timeout, which starts
// again if none is running.
func (s *Session) interruptibly(ctx context.Context, run func(context.Context) error) error {
	if i := s.mu.running; i != nil { // only this goroutine sets it
		if i.StopTimeout == nil { // as in a COMMIT
			defer s.limit(i)()
		}
		return run(ctx)
	}
	if i := s.interrupt; i != nil && ctx == i.Context {
		ctx = i.Parent()
	}
	i := s.statementContext(ctx)
	defer s.limit(i)()
	s.enter(i)
	defer s.exit(i)
	return run(i)
}

// limit starts the timer of statement_timeout.
func (s *Session) limit(i *interrupt.Context) (stop func()) {
	ms := s.current().statementTimeout
	if ms <= 0 {
		return func() {}
	}
	expire := func() { i.Cancel(sqlerror.Timeout()) }
	inTime := s.engine.after(ms, expire)
	i.StopTimeout = sync.OnceFunc(func() {
		i.StopTimeout = nil
		if !inTime() { // the timer may fire late, and must not cancel the context of the next statement
			expire()
		}
	})
	return i.StopTimeout
}

// Waits returns the tracker of the session's wait events.
func (s *Session) Waits() *wait.Tracker { return &s.backend.Waits }

// withWaits adds the tracker to the connection's context, without allocating.
func (s *Session) withWaits(ctx context.Context) context.Context {
	if i := s.interrupt; i.Below(ctx) {
		return i.Context
	}
	return ctx
}
