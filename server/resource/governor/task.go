package governor

import (
	"context"
	"slices"
	"sync/atomic"

	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/internal/wait"
)

// Task is a session under resource control, and the function.Pacer of its own goroutine. The session calls Begin and End around each
// message, and between them Admit and Finish around a statement.
type Task struct {
	pacer
	g           *Governor
	waits       *wait.Tracker
	binding     atomic.Pointer[binding] // nil while the governor is not active
	running     atomic.Bool
	unpaidBytes atomic.Int64 // written, and not yet charged
	unadmitted  atomic.Int64 // when the message began; 0 once it has asked for slots
	reclaiming  atomic.Bool
	slots       slots

	// These are written by the session's goroutine, between statements.
	ctx     Context
	watched bool
	memory  []memoryChain
}

// Context is the context of a statement, which the governor can end.
type Context interface {
	context.Context
	// Cancel must not block.
	Cancel(cause error)
}

// NewTask returns the Task of a session.
func (g *Governor) NewTask(waits *wait.Tracker) *Task {
	t := &Task{g: g, waits: waits}
	t.task = t
	waits.Scheduler.Store(new(wait.Observer(t.suspend)))
	return t
}

func (t *Task) rebind(id Identity, low bool) *binding {
	b := t.binding.Load()
	if b == nil || b.policy != t.g.policy.Load() || b.Identity != id || b.low != low {
		t.g.mu.Lock()
		defer t.g.mu.Unlock()
		b = t.g.bind(id, low)
		t.binding.Store(b)
	}
	return b
}

// Begin starts the meter and the runaway limit. The governor has to be active.
func (t *Task) Begin(ctx Context, id Identity, low bool) {
	t.ctx = ctx
	t.reclaiming.Store(false)
	b := t.rebind(id, low)
	b.account.messages.Add(1)
	t.running.Store(true)
	now := int64(t.g.now())
	t.since.Store(now)
	t.unadmitted.Store(now)
	t.watch(b)
}

// Running reports whether the session is between Begin and End. t may be nil.
func (t *Task) Running() bool { return t != nil && t.running.Load() }

// Finish pays for a statement that has run, so that short ones and short sessions are throttled too.
func (t *Task) Finish() error {
	t.slots.clearOverdrawn()
	t.Pace(t.ctx)
	b := t.binding.Load()
	if t.payIngest(t.ctx, b); len(b.ingest)+len(b.cpu) == 0 {
		return nil
	}
	return t.ctx.Err() // else a short statement_timeout would skip the wait and keep the work
}

// End releases what the statement holds.
func (t *Task) End() {
	t.running.Store(false)
	t.unadmitted.Store(0)
	t.Pause()
	t.unwatch()
	t.slots.release()
}

// StopReclaiming applies storage limits to the rest of a statement that Reclaims. t may be nil.
func (t *Task) StopReclaiming() {
	if t != nil {
		t.reclaiming.Store(false)
	}
}

// Detach lifts all limits until the next Begin. t may be nil.
func (t *Task) Detach() {
	if t != nil {
		t.binding.Store(nil)
	}
}

// Confined reports whether the session has limits that other nodes would not apply to its query fragments. t may be nil.
func (t *Task) Confined() bool {
	if t == nil {
		return false
	}
	b := t.binding.Load()
	return b != nil && len(b.cpu)+len(b.memory) > 0
}

// memoryChain is a session's account below the quotas of some pools.
type memoryChain struct {
	pools   []*pool
	account *budget.Account
}

// Memory returns the parent for a statement's memory account, or nil if no quota applies. t may be nil.
func (t *Task) Memory() *budget.Account {
	if t == nil {
		return nil
	}
	b := t.binding.Load()
	if b == nil || len(b.memory) == 0 {
		return nil
	}
	for _, chain := range t.memory {
		if slices.Equal(chain.pools, b.memory) {
			return chain.account
		}
	}
	parent := t.g.Memory
	for _, p := range b.memory {
		parent = parent.Through(&p.memory, MaxMemory+" of "+b.policy.describe(p.scope))
	}
	inUse := slices.DeleteFunc(t.memory, func(c memoryChain) bool { return c.account.Used() == 0 }) // by cursors
	t.memory = append(inUse, memoryChain{b.memory, parent.Child()})
	return t.memory[len(inUse)].account
}

// Close is called when the session ends. t may be nil.
func (t *Task) Close() {
	if t != nil {
		for _, chain := range t.memory {
			chain.account.Close()
		}
	}
}

// exceeded returns the error for a limit of a pool.
func (b *binding) exceeded(p *pool, setting string) *pgerr.Error {
	return pgerr.Newf(pgerr.ConfigurationLimitExceeded, "%s of %s exceeded", setting, b.policy.describe(p.scope))
}

// refuse is exceeded, and counts the refusal.
func (b *binding) refuse(p *pool, setting string) *pgerr.Error {
	b.account.refused.Add(1)
	p.refused.Add(1)
	return b.exceeded(p, setting)
}
