package shard

import (
	"context"
	"sync"

	"datapunk/internal/clock"
	"datapunk/kv"
)

// Many methods of kv.Txn have no context, and some must succeed after a cancel, such as a rollback to a savepoint. They wait for
// other nodes under Txn.lenient, so that a node which does not answer cannot hold a cancelled statement for long.

// UseContext registers the context and lock timeout of a session's running statement. They limit the waits of the methods that have
// no context.
func UseContext(s kv.Session, statement *context.Context, lockTimeout *int64) {
	if routed, ok := s.(*Session); ok {
		routed.statement, routed.lockTimeout = statement, lockTimeout
	}
}

// statement returns the context of the running statement, or nil.
func (t *Txn) statement() context.Context {
	if t.cancelled != nil || t.session.statement == nil {
		return t.cancelled
	}
	return *t.session.statement
}

// statementContext is statement for a wait that a cancel should end at once. If that is already cancelled it may belong to an earlier statement,
// and the result is lenient instead.
func (t *Txn) statementContext() context.Context {
	if ctx := t.statement(); ctx != nil && ctx.Err() == nil {
		return ctx
	}
	return t.lenient()
}

// Cancelled announces that the next rollback cleans up after a cancelled statement, whose context is gone. t may be nil.
func (t *Txn) Cancelled(statement context.Context) {
	if t != nil {
		t.cancelled = statement
	}
}

// gracePeriod is a context that outlives a statement's. A session's statements share their context until one is cancelled, so this is
// kept too.
type gracePeriod struct {
	mu        sync.Mutex
	statement <-chan struct{}
	ctx       context.Context
	release   func()
}

// lenient returns a context that ends half an election timeout after the running statement is cancelled, or when the DB is detached.
// The transaction's branches may use it concurrently.
func (t *Txn) lenient() context.Context {
	statement, g := t.statement(), &t.session.grace
	if statement == nil {
		return t.db.life
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if done := statement.Done(); g.ctx == nil || g.statement != done || g.ctx.Err() != nil {
		g.close()
		o := &t.db.node.options
		ctx, cancel := context.WithCancel(t.db.life)
		stop := context.AfterFunc(pinned(statement), func() {
			_ = clock.Sleep(ctx, o.Clock, o.Election/2) // either way the context ends
			cancel()
		})
		g.statement, g.ctx, g.release = done, ctx, func() {
			if stop() {
				cancel()
			}
		}
	}
	return g.ctx
}

func (g *gracePeriod) close() {
	if g.release != nil {
		g.release()
	}
}

// Distributed reports whether the transaction works in other groups, so that its commit waits for other nodes. t may be nil.
func (t *Txn) Distributed() bool { return t != nil && len(t.branches) > 0 }

// Leased reports whether CheckLease would return without waiting.
func (t *Txn) Leased() bool {
	return !t.remote || t.borrowed || t.db.currentLease(t.session.Database) != nil
}
