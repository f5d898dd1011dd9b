package governor

import (
	"context"
	"sync/atomic"
	"time"

	"datapunk/internal/clock"
	"datapunk/internal/wait"
	"datapunk/sql/function"
)

const (
	// quantum is how long a goroutine runs before it pays.
	quantum = 500 * time.Microsecond
	// cpuBurst lets a pool catch up after a timer was late.
	cpuBurst = time.Millisecond
	// maxSlice bounds the charge between two yield points, where a goroutine may have waited without saying so.
	maxSlice = time.Second
)

// pacer implements function.Pacer. A goroutine pays for each quantum after it has run, and sleeps until its pools have earned it. The
// tickets stagger the wake-ups, so a pool with less than one processor runs one goroutine at a time.
type pacer struct {
	task   *Task
	since  atomic.Int64 // when the meter was last read; 0 while it is stopped
	unpaid atomic.Int64
}

func (p *pacer) Fork() function.Pacer { return &pacer{task: p.task} }

func (p *pacer) Pause() {
	if since, b := p.since.Swap(0), p.task.binding.Load(); since != 0 && b != nil {
		ran := min(max(int64(p.task.g.now())-since, 0), int64(maxSlice))
		b.account.running.Add(ran)
		p.unpaid.Add(ran)
	}
}

func (p *pacer) resume() {
	if t := p.task; p != &t.pacer || t.running.Load() {
		p.since.CompareAndSwap(0, int64(t.g.now()))
	}
}

func (p *pacer) Pace(ctx context.Context) {
	t := p.task
	b := t.binding.Load()
	if b == nil || p == &t.pacer && !t.running.Load() {
		return
	}
	if since := p.since.Load(); since != 0 && int64(t.g.now())-since+p.unpaid.Load() < int64(quantum) {
		return
	}
	if p.Pause(); p.unpaid.Load() >= int64(quantum) {
		if b.policy != t.g.policy.Load() {
			b = t.rebind(b.Identity, b.low)
		}
		cost := time.Duration(p.unpaid.Swap(0) * t.g.scheduler.efficiency.Load() / permille)
		p.pay(ctx, b, b.cpu, cost.Seconds(), wait.CPUShare)
		if p.payIngest(ctx, b); p == &t.pacer {
			t.requeue(ctx)
		}
	}
	p.resume()
}

func (p *pacer) payIngest(ctx context.Context, b *binding) {
	if n := p.task.unpaidBytes.Swap(0); n > 0 {
		b.account.written.Add(n)
		p.pay(ctx, b, b.ingest, float64(n), wait.RateLimit)
	}
}

// pay takes CPU time or written bytes from all pools, and then waits for the slowest.
func (p *pacer) pay(ctx context.Context, b *binding, pools []*pool, amount float64, event wait.Event) {
	if len(pools) == 0 {
		return
	}
	first, from := pools[0], &pools[0].ingest
	if event == wait.CPUShare {
		from = &first.cpu
	}
	ticket := from.take(amount, p.task.g.now())
	p.pay(ctx, b, pools[1:], amount, event)
	p.await(ctx, b, first, from, ticket, event)
}

// await sleeps until a ticket is due or ctx ends. It wakes at every tick, since the rate may change.
func (p *pacer) await(ctx context.Context, b *binding, of *pool, from *bucket, ticket float64, event wait.Event) {
	g := p.task.g
	now := g.now()
	delay := from.delay(ticket, now)
	if delay <= 0 {
		return
	}
	p.Pause()
	defer p.resume()
	defer p.task.waits.Begin(event).End()
	for ; delay > 0 && ctx.Err() == nil; delay = from.delay(ticket, now) {
		if event == wait.CPUShare {
			of.throttled.Store(true)
		}
		_ = clock.Sleep(ctx, g.Clock, min(delay, tickInterval)) // the caller checks the context
		before := now
		now = g.now()
		b.account.throttled.Add(int64(now - before))
	}
}
