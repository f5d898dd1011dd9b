// Package governor enforces resource groups, quotas and admission control on one node (docs/decision/043-resource-control.md).
//
// A pool is the state of one set of limits: of a role, a database, a group or the node. A session's Task charges each statement to all
// pools that apply to it, and to one account, which only counts.
//
// Invariants:
//
//	G1  Limits come from the committed catalog and the node's configuration, never from a session's settings.
//	G2  A statement that waits for a lock holds no slot, and slots are taken in the order of Scope.compare. So no cycle of waits
//	    passes through a queue.
//	G3  A goroutine sleeps only in Task.Admit and at yield points (function.Env.Interrupt), and wakes when its context ends.
//	G4  While nothing is configured, Active is one atomic load and Run is blocked.
package governor

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/store"
	"datapunk/internal/background"
	"datapunk/internal/budget"
	"datapunk/internal/clock"
	"datapunk/kv"
	"datapunk/types"
)

// Options are what a Governor needs of its node.
type Options struct {
	Clock   clock.Clock
	DB      kv.DB
	Memory  *budget.Account
	Catalog func(database types.OID) (catalog.Snapshot, error) // the latest one; 0 for the shared objects
	// Catalogs is needed only for limits on storage.
	Catalogs *store.Store
	Setting  func(name string) string
	// Normalize validates the value of a setting, and converts it to the setting's unit.
	Normalize  func(name, value string) (string, error)
	Cores      func() int64
	ProcessCPU func() time.Duration
}

// The bits of Governor.state.
const (
	stale      = 1 << iota // the policy has to be read again
	loading                // it is being read
	configured             // it has a limit or asks for accounting
	requested              // a session with low priority needs the others to be metered
)

// Governor is a node's resource control. A nil one is never active.
type Governor struct {
	Options
	start       time.Time
	state       atomic.Uint32
	policy      atomic.Pointer[policy]
	wake        chan struct{}
	lastRequest atomic.Int64
	scheduler   scheduler
	storage     storageMeter

	mu       sync.Mutex
	pools    map[Scope]*pool
	accounts map[accountKey]*account
	watched  map[*Task]runaway
}

// New returns a Governor that reads its policy on first use.
func New(o Options) *Governor {
	g := &Governor{Options: o, start: o.Clock.Now(), wake: make(chan struct{}, 1),
		pools: map[Scope]*pool{}, accounts: map[accountKey]*account{}, watched: map[*Task]runaway{}}
	g.storage.turn = make(chan struct{}, 1)
	g.scheduler.efficiency.Store(permille)
	g.Invalidate()
	return g
}

// now returns a monotonic time that is never 0.
func (g *Governor) now() time.Duration { return g.Clock.Now().Sub(g.start) + 1 }

// Invalidate makes the next statement read the policy again. It does not block.
func (g *Governor) Invalidate() {
	if g != nil {
		g.state.Or(stale)
	}
}

// Active reports whether statements need a Task.
func (g *Governor) Active() bool { return g != nil && g.state.Load() != 0 && g.refresh() }

// refresh brings the policy up to date, and reports whether the governor is active.
func (g *Governor) refresh() bool {
	if g.state.Load()&(stale|loading) != 0 {
		g.reload()
	}
	return g.state.Load()&(configured|requested) != 0 && g.policy.Load() != nil
}

func (g *Governor) reload() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.state.Or(loading)
	defer g.state.And(^uint32(loading))
	if g.state.And(^uint32(stale))&stale == 0 {
		return
	}
	if shared, err := g.Catalog(0); err != nil {
		g.Invalidate()
	} else {
		g.install(g.readPolicy(shared))
	}
}

// install applies a policy. Pools outlive their limits, so that running statements stay counted. The caller holds mu.
func (g *Governor) install(p *policy) {
	now := g.now()
	for scope, old := range g.pools {
		if p.limits[scope] == nil {
			old.configure(&Limits{MaxStorage: -1}, now)
		}
		if p.name(scope) == "" {
			delete(g.pools, scope)
		}
	}
	for scope, limits := range p.limits {
		if g.pools[scope] == nil {
			g.pools[scope] = &pool{scope: scope}
		}
		p.pools[scope] = g.pools[scope]
		p.pools[scope].configure(limits, now)
	}
	maps.DeleteFunc(g.accounts, func(k accountKey, _ *account) bool { return !p.has(k) })
	if g.policy.Store(p); p.configured {
		g.activate(configured)
	} else {
		g.state.And(^uint32(configured))
	}
}

func (g *Governor) activate(reason uint32) {
	if g.state.Or(reason)&reason == 0 {
		background.Wake(g.wake)
	}
}

// requestLifetime is how long metering goes on after the last work of low priority.
const requestLifetime = time.Minute

// Request activates the governor for a statement of low priority, even if nothing is configured.
func (g *Governor) Request() {
	if g != nil {
		g.lastRequest.Store(int64(g.now()))
		g.activate(requested)
	}
}

// Run divides the processors, ends runaway statements and measures storage, until ctx ends.
func (g *Governor) Run(ctx context.Context) {
	var measuring sync.WaitGroup
	defer measuring.Wait()
	for ctx.Err() == nil {
		g.scheduler.at, g.scheduler.cpu = g.now(), g.ProcessCPU()
		for ticks := 1; g.Active() && clock.Sleep(ctx, g.Clock, tickInterval) == nil; ticks++ {
			if g.tick(); ticks%int(measureInterval/tickInterval) == 0 {
				measuring.Go(g.measureInBackground)
			}
		}
		select {
		case <-g.wake:
		case <-ctx.Done():
		}
	}
}

func (g *Governor) tick() {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := g.now()
	g.rebalance(now)
	g.stopRunaways(now)
	if now-time.Duration(g.lastRequest.Load()) > requestLifetime {
		g.state.And(^uint32(requested))
	}
}

// Monitor is implemented by the server's ext.Monitor.
type Monitor interface{ Governor() *Governor }
