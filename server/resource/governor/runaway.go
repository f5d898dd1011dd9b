package governor

import "time"

// runaway is a running statement with a limit on its elapsed time.
type runaway struct {
	ctx     Context
	since   time.Duration
	counted bool
}

func (t *Task) watch(b *binding) {
	if t.watched = len(b.runaway) > 0; t.watched {
		t.g.mu.Lock()
		defer t.g.mu.Unlock()
		t.g.watched[t] = runaway{ctx: t.ctx, since: t.g.now()}
	}
}

func (t *Task) unwatch() {
	if t.watched {
		t.g.mu.Lock()
		defer t.g.mu.Unlock()
		delete(t.g.watched, t)
		t.watched = false
	}
}

// stopRunaways cancels or demotes the statements that have run too long. It does so at every tick, since an exception handler may
// catch a cancel. The caller holds mu, so the session cannot have begun another statement.
func (g *Governor) stopRunaways(now time.Duration) {
	for t, r := range g.watched {
		b := t.binding.Load()
		for _, p := range b.runaway {
			l := p.limits.Load()
			if l.Runaway == 0 || now-r.since < l.Runaway {
				continue
			}
			if !r.counted {
				r.counted = true
				g.watched[t] = r
				b.account.runaways.Add(1)
			}
			if l.RunawayAction == "cooldown" {
				t.binding.Store(g.bind(b.Identity, true))
			} else {
				r.ctx.Cancel(b.exceeded(p, Runaway).WithDetail("The statement ran for more than %v.", l.Runaway))
				t.slots.releaseIfWaiting()
			}
		}
	}
}
