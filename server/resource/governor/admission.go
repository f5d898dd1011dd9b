package governor

import (
	"context"
	"time"

	"datapunk/internal/wait"
)

// Statement says how a statement is admitted.
type Statement struct {
	Begins        bool // it is BEGIN, which only passes the node's queue
	InTransaction bool // earlier statements may have taken locks
	Job           bool // no client has sent it, so it skips the node's queue and waits longer in the others
	Bulk          bool // it runs at low priority if anything is configured
	Unqueued      bool // it skips the limits on rate and concurrency, since an admitted statement may be waiting for it
	Reclaims      bool // it rewrites relations to free space, and may do so at a storage limit

	started bool // it queues in the middle of its execution
}

// timeout returns how long a statement may wait for a pool.
func (s Statement) timeout(l *Limits) time.Duration {
	switch {
	case s.Job: // a refusal restarts it, so a job of several statements might never end
		return max(l.QueueTimeout, time.Minute)
	case s.started:
		return max(l.QueueTimeout, time.Second)
	}
	return l.QueueTimeout
}

// superuserPatience is how long a superuser waits in the node's queue before it runs anyway.
const superuserPatience = time.Second

// Admit waits for the rate limits and then for a slot of each concurrency limit.
func (t *Task) Admit(s Statement) error {
	b := t.binding.Load()
	t.unadmitted.Store(0)
	if t.reclaiming.Store(s.Reclaims); s.Bulk && b.policy.configured {
		b = t.rebind(b.Identity, true)
	}
	rate, gates, quotas := b.rate, b.gates, len(b.quotaGates())
	if s.Job {
		gates = gates[:quotas]
	}
	if s.Begins {
		rate, gates = nil, gates[quotas:]
	}
	if len(rate)+len(gates) > 0 && !s.Unqueued {
		t.unwatch()
		t.slots.release() // requeue may have taken some
		if err := t.awaitRate(b, rate, s); err != nil {
			return err
		}
		if err := t.acquire(t.ctx, b, gates, s); err != nil {
			return err
		}
		t.slots.hold(gates)
		t.watch(b)
	}
	if !s.Begins {
		b.account.statements.Add(1)
	}
	return nil
}

// Queue marks a wait in a queue that precedes Admit, until end is called.
func (t *Task) Queue() (end func()) {
	t.unadmitted.Store(0)
	t.unwatch()
	t.Pause()
	return func() {
		t.resume()
		t.watch(t.binding.Load())
	}
}

// awaitRate takes a token from one pool after the other, so that the backlog of a narrow pool does not occupy a wider one.
func (t *Task) awaitRate(b *binding, pools []*pool, s Statement) error {
	for _, p := range pools {
		l, now := p.limits.Load(), t.g.now()
		ticket := p.statements.take(1, now)
		if delay := p.statements.delay(ticket, now); delay > s.timeout(l) {
			p.statements.take(-1, now)
			return b.refuse(p, MaxQPS).WithDetail("The limit is %v statements a second.", l.MaxQPS).
				WithHint("Retry in %v.", (delay - s.timeout(l) + time.Millisecond).Truncate(time.Millisecond))
		}
		if t.await(t.ctx, b, p, &p.statements, ticket, wait.RateLimit); t.ctx.Err() != nil {
			p.statements.take(-1, t.g.now())
			return t.ctx.Err()
		}
	}
	return nil
}

// acquire takes a slot of all pools or of none.
func (t *Task) acquire(ctx context.Context, b *binding, pools []*pool, s Statement) error {
	for i, p := range pools {
		if err := t.acquireOne(ctx, b, p, s); err != nil {
			for _, held := range pools[:i] {
				held.gate.leave()
			}
			return err
		}
	}
	return nil
}

func (t *Task) acquireOne(ctx context.Context, b *binding, p *pool, s Statement) error {
	l := p.limits.Load()
	setting, maxQueued, timeout, insists := MaxConcurrency, l.MaxQueued, s.timeout(l), false
	if s.started {
		maxQueued = Unbounded
	}
	w, ok := p.gate.enter(s.InTransaction, maxQueued)
	if !ok {
		return b.refuse(p, setting).WithDetail("The limit is %d, and the queue is full (%s is %d).", l.MaxConcurrency, MaxQueued, maxQueued).
			WithHint("Retry later.")
	} else if w == nil {
		return nil
	}
	if p.scope.Kind == OfNode {
		if setting, insists = MaxActive, s.started; b.policy.superusers[b.Login] {
			timeout, insists = min(timeout, superuserPatience), true
		}
	}
	if t.awaitSlot(ctx, b, w, timeout) {
		return nil
	}
	if p.gate.abandon(w); ctx.Err() != nil {
		return ctx.Err()
	}
	if insists {
		p.gate.force()
		return nil
	}
	return b.refuse(p, setting).WithDetail("The limit is %d, and the statement has waited in the queue for %v.", l.MaxConcurrency, timeout).
		WithHint("Retry later.")
}

func (t *Task) awaitSlot(ctx context.Context, b *binding, w *waiter, timeout time.Duration) (granted bool) {
	t.Pause()
	defer t.resume()
	began := t.g.now()
	expired, stop := t.g.Clock.After(timeout)
	defer stop()
	defer t.waits.Begin(wait.Admission).End()
	select {
	case <-w.granted:
		granted = true
	case <-expired:
	case <-ctx.Done():
	}
	b.account.queued.Add(int64(t.g.now() - began))
	return granted
}
