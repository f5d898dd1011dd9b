package shard

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/cluster/rpc"
	"datapunk/internal/clock"
	"datapunk/kv"
	"datapunk/kv/shard/commit"
)

// grantor is the cluster's lock manager for relations, on the meta leader. It grants strong relation locks, and the
// leases under which followers may grant weak ones themselves. It also issues fencing generations and blocks of XIDs.
type grantor struct {
	db         *DB
	leader     *leader
	generation atomic.Uint64
	history    commitHistory
	inherited  atomic.Bool              // transactions with an earlier leader's IDs may still commit
	takeover   atomic.Pointer[takeover] // nil once all groups are fenced

	mu        sync.Mutex
	holders   map[uint64]holder
	contended map[kv.ObjectID]int // number of strong locks held or awaited, per object
	reserved  map[kv.XID]reservation
	version   uint64
	revoked   map[uint64]holder // by token, until they expire; 0 stands for those of the previous leader
}

type holder struct {
	token     uint64
	expires   time.Time
	databases databases
}

// leaseBound is how long the meta leader assumes that a lease lasts. It is an eighth longer than the follower assumes,
// to allow for clock drift.
func (n *Node) leaseBound() time.Duration { return n.failureTimeout() + n.failureTimeout()/8 }

func (g *grantor) grant(ctx context.Context, r leaseRequest) (lease, error) {
	n := g.db.node
	if r.Node == n.RPC.Self() {
		return lease{}, errLeaseLost()
	}
	if _, err := g.currentGeneration(ctx); err != nil {
		return lease{}, err
	}
	g.mu.Lock()
	h, known := g.holders[r.Node]
	if !known {
		h.token = n.origin + n.sequence.Add(1)
	}
	if !r.Scoped {
		r.Databases = databases{allDatabases}
	}
	h.expires, h.databases = n.now().Add(n.leaseBound()), h.databases.with(r.Databases...)
	g.holders[r.Node] = h
	l := lease{Token: h.token, Generation: g.generation.Load(), Version: g.version, Contended: slices.Collect(maps.Keys(g.contended))}
	g.mu.Unlock()
	l.Decoded, l.TakingOver = g.db.decodedDatabases(), g.takeover.Load() != nil
	if len(g.db.store.Prepared()) > 0 { // their locks outlive sessions and leaders
		for _, held := range g.db.store.Locks() {
			if held.Kind == kv.RelationLock && strong(held.Mode) {
				l.Contended = append(l.Contended, held.Object)
			}
		}
	}
	var err error
	l.XIDs, err = g.exchangeXIDs(reservation{r.Node, l.Token}, r.XIDs)
	return l, cmp.Or(g.leader.confirm(ctx), err)
}

// broadcast runs call concurrently for each node whose lease covers any of the changed databases. The lease of an
// unreachable node is revoked instead; that node may go on using it until awaitExpiry returns.
func (g *grantor) broadcast(ctx context.Context, changed databases, call func(ctx context.Context, node uint64) error) error {
	var nodes []uint64
	g.mu.Lock()
	for node, h := range g.holders {
		if h.databases.concerns(changed...) {
			nodes = append(nodes, node)
		}
	}
	if g.mu.Unlock(); len(nodes) == 0 {
		return nil
	}
	return each(ctx, nodes, func(ctx context.Context, node uint64) error {
		if err := call(pinned(ctx), node); !leaderGone(err) {
			return err
		}
		g.mu.Lock()
		defer g.mu.Unlock()
		if h, known := g.holders[node]; known {
			g.revoked[h.token] = h
		}
		delete(g.holders, node)
		return nil
	})
}

// expiry returns when the last revoked or inherited lease for any of the databases expires. The caller holds g.mu.
func (g *grantor) expiry(of ...uint32) (last time.Time) {
	for _, h := range g.revoked {
		if h.databases.concerns(of...) && h.expires.After(last) {
			last = h.expires
		}
	}
	return last
}

// awaitExpiry waits for that time.
func (g *grantor) awaitExpiry(ctx context.Context, of ...uint32) error {
	g.mu.Lock()
	left := g.expiry(of...).Sub(g.db.node.now())
	g.mu.Unlock()
	if left <= 0 {
		return nil
	}
	return clock.Sleep(ctx, g.db.node.options.Clock, left)
}

// publish makes the followers that coordinate in the changed databases renew their leases, and so pick up the current
// catalog, placement and list of strongly locked objects. It returns once each has done so or its lease has expired.
// Any other follower picks them up when it extends its lease to such a database.
func (g *grantor) publish(ctx context.Context, changed ...uint32) error {
	if err := g.refreshHolders(ctx, changed); err != nil {
		return err
	}
	return g.awaitExpiry(ctx, changed...)
}

func (g *grantor) refreshHolders(ctx context.Context, changed databases) error {
	g.mu.Lock()
	g.version++
	g.mu.Unlock()
	n := g.db.node
	return g.broadcast(ctx, changed, func(ctx context.Context, node uint64) error {
		soon, cancel := context.WithTimeout(ctx, n.failureTimeout())
		defer cancel()
		if _, err := refreshLease.Call(soon, n.RPC, node, rpc.None{}); err != nil && ctx.Err() == nil {
			return commit.ErrNotLeader
		}
		return ctx.Err()
	})
}

func (g *grantor) outwait(ctx context.Context, r outwaitRequest) error {
	if err := g.outwaitHolders(ctx, r); err != nil {
		return err
	}
	return g.awaitExpiry(ctx, r.Object.Database)
}

func (g *grantor) outwaitHolders(ctx context.Context, r outwaitRequest) error {
	r.Priority = priorityOf(ctx)
	return g.broadcast(ctx, databases{r.Object.Database}, func(ctx context.Context, node uint64) error {
		_, err := outwaitLocal.Call(ctx, g.db.node.RPC, node, r)
		return err
	})
}

// weak reports whether m is one of the lock modes that never conflict with each other. Strong modes conflict with some
// weak mode. SHARE UPDATE EXCLUSIVE is neither.
func weak(m kv.Mode) bool   { return m <= kv.RowExclusive }
func strong(m kv.Mode) bool { return m >= kv.ShareMode }

// strongLocks lists the objects on which a transaction holds or awaits a strong lock (SHARE or above). The value is the
// strongest mode for which the transaction has already waited for conflicting locks on followers to end, or 0.
type strongLocks map[kv.ObjectID]kv.Mode

// contend marks an object as contended, so that followers must ask the leader for its locks, and adds it to held. It
// returns the object's mode in held, which is 0 at first.
func (g *grantor) contend(held strongLocks, object kv.ObjectID) kv.Mode {
	if _, known := held[object]; !known {
		held[object] = 0
		g.mu.Lock()
		defer g.mu.Unlock()
		g.contended[object]++
	}
	return held[object]
}

// lock takes a strong relation lock in three steps. First, followers are told to send new requests for the object to
// the leader. Second, it waits for the conflicting locks that they have granted themselves to be released. Only then
// does the request enter the leader's lock queue. So a transaction that holds a follower's lock is never blocked by the
// request that waits for it.
func (g *grantor) lock(ctx context.Context, t *Txn, r outwaitRequest) error {
	held := t.strongLocks
	if g.contend(held, r.Object) < r.Mode {
		if err := g.publish(ctx, r.Object.Database); err != nil {
			return err
		}
		if err := g.outwait(ctx, r); err != nil {
			return err
		}
		held[r.Object] = r.Mode
	}
	if err := t.Txn.LockRelation(ctx, r.Object, r.Mode, r.Wait); err != nil {
		return err
	}
	return g.fenceObject(ctx, r.Object)
}

// fenceObject makes the groups that have an object's rows reject commits from transactions that have lost their locks.
func (g *grantor) fenceObject(ctx context.Context, object kv.ObjectID) error {
	switch m := g.db.Placement(); {
	case !m.Has(object.Database):
		return nil
	case m.Places(object.Database, object.Object):
		return g.fence(ctx, m.Groups(object.Database))
	}
	return g.fence(ctx, []kv.GroupID{kv.MetaGroup})
}

// release ends a transaction's strong locks in held, so that followers may again grant weak locks on these objects
// themselves after their next lease renewal.
func (g *grantor) release(held strongLocks) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.version++
	for object := range held {
		if g.contended[object]--; g.contended[object] == 0 {
			delete(g.contended, object)
		}
	}
}
