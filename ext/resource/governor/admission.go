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
	Job           bool // no client has sent it, so it skips the node's queue
	Bulk          bool // it runs at low priority if anything is configured
	Reclaims      bool // it rewrites relations to free space, and may do so at a storage limit
}

// superuserPatience is how long a superuser waits in the node's queue before it runs anyway.
const superuserPatience = time.Second

// Admit waits for the rate limits and then for a slot of each concurrency limit.
func (t *Task) Admit(s Statement) error {
	b := t.binding.Load()
	if t.reclaiming = s.Reclaims; s.Bulk && b.policy.configured {
		b = t.rebind(b.Identity, true)
	}
	rate, gates, quotas := b.rate, b.gates, len(b.gates)
	if quotas > 0 && gates[quotas-1].scope.Kind == OfNode {
		quotas--
	}
	if s.Job {
		gates = gates[:quotas]
	}
	if s.Begins {
		rate, gates = nil, gates[quotas:]
	}
	if len(rate)+len(gates) > 0 {
		t.unwatch()
		if err := t.awaitRate(b, rate); err != nil {
			return err
		}
		if err := t.acquire(t.ctx, b, gates, s.InTransaction, false); err != nil {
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

// awaitRate takes a token from one pool after the other, so that the backlog of a narrow pool does not occupy a wider one.
func (t *Task) awaitRate(b *binding, pools []*pool) error {
	for _, p := range pools {
		l, now := p.limits.Load(), t.g.now()
		ticket := p.statements.take(1, now)
		if delay := p.statements.delay(ticket, now); delay > l.QueueTimeout {
			p.statements.take(-1, now)
			return b.refuse(p, MaxQPS).WithDetail("The limit is %v statements a second.", l.MaxQPS).
				WithHint("Retry in %v.", (delay - l.QueueTimeout + time.Millisecond).Truncate(time.Millisecond))
		}
		if t.await(t.ctx, b, p, &p.statements, ticket, wait.RateLimit); t.ctx.Err() != nil {
			p.statements.take(-1, t.g.now())
			return t.ctx.Err()
		}
	}
	return nil
}

// acquire takes a slot of all pools or of none. A statement that has already started is never refused.
func (t *Task) acquire(ctx context.Context, b *binding, pools []*pool, inTransaction, started bool) error {
	for i, p := range pools {
		if err := t.acquireOne(ctx, b, p, inTransaction, started); err != nil {
			for _, held := range pools[:i] {
				held.gate.leave()
			}
			return err
		}
	}
	return nil
}

func (t *Task) acquireOne(ctx context.Context, b *binding, p *pool, inTransaction, started bool) error {
	l := p.limits.Load()
	setting, maxQueued, timeout, insists := MaxConcurrency, l.MaxQueued, l.QueueTimeout, started
	if started {
		maxQueued = Unbounded
	}
	w, ok := p.gate.enter(inTransaction, maxQueued)
	if !ok {
		return b.refuse(p, setting).WithDetail("The limit is %d, and the queue is full (%s is %d).", l.MaxConcurrency, MaxQueued, maxQueued).
			WithHint("Retry later.")
	} else if w == nil {
		return nil
	}
	if p.scope.Kind == OfNode {
		if setting = MaxActive; b.policy.superusers[b.Login] {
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
