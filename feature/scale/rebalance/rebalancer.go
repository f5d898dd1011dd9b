// Package rebalance moves shards and databases between Raft groups, and has shard.Groups spread the groups over the nodes.
//
// It runs on the meta leader and stores nothing: each plan follows from the placement and from measurements (measure.go, plan.go).
// So the next leader only has to sweep up an interrupted move.
package rebalance

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/catalog/desc"
	"datapunk/cluster/rpc"
	"datapunk/executor/distribution"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/pgerr"
	"datapunk/internal/retry"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/kv/txn"
	"datapunk/sql/function"
	"datapunk/types"
)

const (
	checkEvery = 2 * time.Second
	maxPause   = 30 * time.Second // after failures
)

// Rebalancer is the extension's state on a node.
type Rebalancer struct {
	host ext.Host
	db   *shard.DB
	turn chan struct{}  // held through a change of the placement
	work sync.WaitGroup // the supervisor and jobs, for which background waits
	load atomic.Pointer[loadSample]

	moves, splits, failures atomic.Int64

	mu    sync.Mutex
	life  context.Context // of jobs; nil unless the node leads
	job   *job            // the latest
	sizes map[kv.StorageID]measurement
}

// Sessions on any node read the meta leader's state by these.
const (
	readRates  shard.GroupMethod[rpc.None, rates]  = "rebalance.rates"
	readStatus shard.GroupMethod[rpc.None, Status] = "rebalance.status"
	readPlan   shard.GroupMethod[Options, []Step]  = "rebalance.plan"
)

func errNoGroups() error { return pgerr.Unsupported("managing shards in a dry run or an offline copy") }

func start(h ext.Host) (any, error) {
	r := &Rebalancer{host: h, turn: make(chan struct{}, 1), sizes: map[kv.StorageID]measurement{}}
	if routed, ok := h.(engine.Host); ok {
		r.db, _ = routed.Routed().(*shard.DB)
	}
	if r.db == nil {
		return nil, errNoGroups()
	}
	r.load.Store(new(loadSample))
	n := r.db.Node()
	readAccesses.Handle(n.RPC, r.localAccesses)
	readRates.Handle(n, func(context.Context, *txn.DB, rpc.None) (rates, error) { return r.load.Load().rates, nil })
	readStatus.Handle(n, func(context.Context, *txn.DB, rpc.None) (Status, error) { return r.status(), nil })
	readPlan.Handle(n, func(ctx context.Context, _ *txn.DB, o Options) ([]Step, error) { return r.plan(ctx, o) })
	return r, nil
}

func stateOf(h ext.Host) (*Rebalancer, error) {
	state, err := h.State(extension)
	r, _ := state.(*Rebalancer)
	return r, err
}

// askLeader calls a method on the meta leader. The result is zero while nothing is placed.
func askLeader[In, Out any](s ext.Session, method shard.GroupMethod[In, Out], in In) (out Out, err error) {
	if distribution.MapOf(s.Store()).Empty() {
		return out, nil
	}
	r, err := stateOf(s.Host())
	if err != nil {
		return out, err
	}
	return method.Call(s.Context(), r.db.Node(), kv.MetaGroup, in)
}

// Control calls fn for a session that changes the placement, or waits for a change. Changes commit by themselves.
func Control(s ext.Session, fn func(context.Context, *Rebalancer) error) error {
	switch t := shard.Of(s.Store()); {
	case t == nil:
		return errNoGroups()
	case s.Setting("transaction_read_only") == "on":
		return pgerr.New(pgerr.ReadOnlySqlTransaction, "cannot move or split shards in a read-only transaction")
	case !t.DB().Leads():
		return shard.ErrNeedsLeader("moving or splitting shards")
	case t.BlocksMoves():
		return errOwnLocks()
	}
	r, err := stateOf(s.Host())
	if err != nil {
		return err
	}
	return fn(function.Pinned(s.Context()), r)
}

func errOwnLocks() error {
	return pgerr.New(pgerr.ActiveSqlTransaction, "cannot move or split shards in a transaction whose locks would block that").
		WithHint("Call the function in a transaction of its own.")
}

func background(ctx context.Context, h ext.Host) {
	r, err := stateOf(h)
	if err != nil {
		return
	}
	defer r.work.Wait()
	if r.db.Leads() {
		r.mu.Lock()
		r.life = ctx
		r.mu.Unlock()
		defer r.locked(func() { r.life = nil })
		r.work.Go(func() { r.supervise(ctx) })
	}
	for r.db.AwaitPlacement(ctx) {
		if r.db.Leads() {
			r.sampleLoad(ctx)
		}
		h.Sleep(ctx, checkEvery)
		r.forgetDropped()
	}
}

// supervise cleans up, and rebalances in automatic mode.
func (r *Rebalancer) supervise(ctx context.Context) {
	pauses := retry.Policy{First: checkEvery, Max: maxPause}
	for failures := 0; r.db.AwaitPlacement(ctx) && r.host.Sleep(ctx, pauses.Delay(failures)); {
		// A failed sweep must not hold up the repair of its group.
		swept := r.exclusively(ctx, func() error { return r.cleanUp(ctx) })
		if err := errors.Join(swept, r.runAutomatically(ctx)); err == nil {
			failures = 0
		} else if failures++; ctx.Err() == nil {
			r.host.Logf("rebalancer: %v", err)
		}
	}
}

func (r *Rebalancer) exclusively(ctx context.Context, fn func() error) error {
	select {
	case r.turn <- struct{}{}:
		defer func() { <-r.turn }()
		return fn()
	case <-ctx.Done():
		return ctx.Err()
	}
}

// cleanUp removes what interrupted moves have left, and the colocations that nothing needs.
func (r *Rebalancer) cleanUp(ctx context.Context) (err error) {
	m := r.db.Placement()
	for _, c := range m.Colocations() {
		if len(c.Stale) > 0 {
			err = errors.Join(err, r.db.Sweep(ctx, c.ID))
		}
		if len(m.Rules(c.ID)) == 0 && (c.Label != distribution.DatabaseLabel || r.dropped(c.Database)) {
			err = errors.Join(err, r.db.Update(ctx, func(t *shard.Txn) error { return t.DropUnused(ctx, c.ID) }))
		}
	}
	return err
}

// dropped reports whether a database is known to be gone.
func (r *Rebalancer) dropped(database uint32) bool {
	for _, name := range r.host.Monitor().Databases() { // each has the shared objects
		if c, err := r.host.Catalog(name); err == nil {
			return c.Get(desc.ClassDatabase, types.OID(database)) == nil
		}
	}
	return false
}
