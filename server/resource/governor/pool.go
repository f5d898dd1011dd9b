package governor

import (
	"sync/atomic"
	"time"

	"datapunk/internal/budget"
)

// pool is the state of one scope's limits.
type pool struct {
	scope  Scope
	limits atomic.Pointer[Limits]

	gate                    gate
	statements, ingest, cpu bucket // cpu counts seconds; rebalance sets its rate
	memory                  budget.Account
	stored                  storageUse
	throttled               atomic.Bool // a goroutine has waited for cpu since the last tick
	refused                 atomic.Int64
}

func (p *pool) configure(l *Limits, now time.Duration) {
	p.limits.Store(l)
	p.gate.resize(l.MaxConcurrency)
	p.memory.SetLimit(l.MaxMemory)
	burst := 0.1 // seconds
	if l.QueueTimeout == 0 {
		burst = 1 // no wait smooths the arrivals
	}
	p.statements.setRate(l.MaxQPS, max(l.MaxQPS*burst, 1), now)
	p.ingest.setRate(float64(l.MaxIngestBytes), float64(l.MaxIngestBytes)*burst, now)
	if l.CPUShare == 0 {
		p.cpu.setRate(0, 0, now)
	}
}
