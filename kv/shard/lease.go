package shard

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"datapunk/cluster/rpc"
	"datapunk/kv"
	"datapunk/kv/shard/commit"
)

const (
	grantLease   GroupMethod[leaseRequest, lease]     = "shard.lease"
	clearCaches  GroupMethod[cacheScope, rpc.None]    = "shard.publish"
	refreshLease rpc.Method[rpc.None, rpc.None]       = "shard.refresh"
	outwaitLocal rpc.Method[outwaitRequest, rpc.None] = "shard.outwait"
)

// A lease is a time-limited grant from the meta leader that lets a follower of the meta group coordinate transactions.
// While it holds, the follower's catalog is current, and the follower may grant weak relation locks (up to ROW
// EXCLUSIVE) itself. The exception is the objects in Contended, for which a strong lock is held or awaited.
type lease struct {
	// Token identifies an unbroken series of renewals. It changes if the lease was lost, in which case the locks
	// granted under it are void.
	Token      uint64
	Generation uint64
	// Version changes when the catalog, the placement or Contended may have changed. The node must then catch up with
	// the meta group before it uses the renewed lease.
	Version   uint64
	Contended []kv.ObjectID
	// Decoded lists the databases that have a replication slot, whose writes must be logged for logical decoding.
	Decoded []uint32
	XIDs    xidBlock
	// TakingOver is set while a new meta leader has not yet made all groups reject the commits that relied on its
	// predecessor's locks; see takeover.
	TakingOver bool

	requested time.Time
	databases databases
	cache     *sync.Map // shared by the node's sessions until the lease is lost or the catalog changes
}

type leaseRequest struct {
	Node uint64
	XIDs xidReport
	// Databases are those that the lease has to cover, if Scoped is set. That of an earlier release covers all.
	Databases databases
	Scoped    bool
}

// cacheScope names the database whose entries in LeaseCache are outdated.
type cacheScope struct{ Database uint32 }

// outwaitRequest asks a node to wait for some of its transactions to end. If Snapshot is set, these are the ones with
// older snapshots in Object.Database (kv.Txn.OutwaitSnapshots). Otherwise they are those whose locks on Object conflict
// with Mode (kv.Txn.OutwaitHolders).
type outwaitRequest struct {
	Owner    owner
	Object   kv.ObjectID
	Mode     kv.Mode
	Snapshot kv.Timestamp
	Wait     kv.Wait
	Priority priority
}

func errLeaseLost() error {
	return errRetry("could not continue the transaction because this node has lost contact with the meta leader")
}

// leaseError converts the end of a lenient wait for the lease to an error that later statements of the transaction can report.
func leaseError(err error) error {
	if errors.Is(err, context.Canceled) {
		return errLeaseLost()
	}
	return err
}

func (n *Node) handleLeases() {
	grantLease.handle(n, func(ctx context.Context, l *leader, r leaseRequest) (lease, error) {
		if g := l.db.grantor.Load(); g != nil {
			return g.grant(ctx, r)
		}
		return lease{}, commit.ErrNotLeader
	})
	clearCaches.handle(n, func(ctx context.Context, l *leader, scope cacheScope) (none rpc.None, _ error) {
		if g := l.db.grantor.Load(); g != nil {
			return none, g.publish(ctx, scope.Database)
		}
		return none, commit.ErrNotLeader
	})
	refreshLease.Handle(n.RPC, func(ctx context.Context, none rpc.None) (rpc.None, error) {
		return none, n.withDB(ctx, func(ctx context.Context, db *DB) error { return db.renew(ctx) })
	})
	outwaitLocal.Handle(n.RPC, func(ctx context.Context, r outwaitRequest) (rpc.None, error) {
		return rpc.None{}, n.withDB(ctx, func(ctx context.Context, db *DB) error { return db.outwait(ctx, r) })
	})
}

// renewLease renews the lease in the background, once the node has needed one.
func (n *Node) renewLease(ctx context.Context) {
	_ = n.withDB(ctx, func(ctx context.Context, db *DB) error { // a session that needs the lease reports a failure
		if g := db.grantor.Load(); g != nil {
			g.expireXIDs()
		}
		if db.lease.Load() == nil || db.Leads() {
			return nil
		}
		return db.renew(ctx)
	})
}

// renew obtains a lease that was requested after this call began. Concurrent callers share one request.
func (db *DB) renew(ctx context.Context) error {
	n := db.node
	began := n.now()
	select {
	case db.renewing <- struct{}{}:
		defer func() { <-db.renewing }()
	case <-ctx.Done():
		return ctx.Err()
	}
	old, requested := db.lease.Load(), n.now()
	if old != nil && old.requested.After(began) {
		return nil
	} else if requested.Sub(began) > n.leaderTimeout() { // it queued behind failed attempts
		return errNoLeader(kv.MetaGroup)
	}
	report, wanted := db.counters.xids.report(requested), db.cover()
	l, err := grantLease.Call(ctx, n, kv.MetaGroup, leaseRequest{n.RPC.Self(), report, wanted, true})
	if err != nil {
		return err
	}
	db.counters.xids.replace(report, l.XIDs)
	changed := old == nil || old.Token != l.Token || old.Version != l.Version
	if l.cache = new(sync.Map); !changed {
		l.cache = old.cache
	}
	if changed || len(old.Contended) > 0 {
		if err := db.catchUp(ctx); err != nil {
			return err
		}
	}
	l.requested, l.databases = requested, wanted
	db.lease.Store(&l)
	return nil
}

func (db *DB) catchUp(ctx context.Context) error {
	if db.host.CatchUp(pinned(ctx)) != nil {
		return cmp.Or(ctx.Err(), errNoLeader(kv.MetaGroup))
	}
	return nil
}

// cover adds databases to those that the node's next leases cover, and returns all of them.
func (db *DB) cover(more ...uint32) databases {
	db.coverage.Lock()
	defer db.coverage.Unlock()
	db.coverage.wanted = db.coverage.wanted.with(more...)
	return db.coverage.wanted
}

// currentLease returns the node's lease, or nil if that has expired or does not cover a database.
func (db *DB) currentLease(database uint32) *lease {
	if l := db.lease.Load(); l != nil && l.databases.covers(database) && db.node.now().Sub(l.requested) < db.node.failureTimeout() {
		return l
	}
	return nil
}

// validLease returns the node's lease for a database, and renews it if necessary.
func (db *DB) validLease(ctx context.Context, database uint32) (*lease, error) {
	for {
		if l := db.currentLease(database); l != nil {
			return l, nil
		}
		db.cover(database)
		if err := db.renew(ctx); err != nil {
			return nil, err
		}
	}
}

// outwait serves an outwaitRequest on a follower: on behalf of a transaction on the meta leader, it waits for this
// node's transactions that hold a conflicting lock or an older snapshot.
func (db *DB) outwait(ctx context.Context, r outwaitRequest) error {
	if r.Owner.Origin == db.node.origin { // the requester runs on this node, and does that wait itself
		return nil
	}
	s := db.store.NewSession()
	defer s.Close()
	s.(kv.ScopedSession).Confine(r.Object.Database, 0)
	t := s.Begin(kv.TxnOptions{ReadOnly: true})
	if r.Wait.Policy != kv.Block {
		if t.OutwaitHolders(ctx, r.Object, r.Mode, kv.Wait{Timeout: 1}) != nil {
			return map[kv.WaitPolicy]error{kv.NoWait: kv.ErrLockNotAvailable, kv.Skip: kv.ErrSkipped}[r.Wait.Policy]
		}
		return nil
	}
	return db.node.blocking(r.Priority.mark(ctx), &lockWait{owner: r.Owner, group: kv.MetaGroup, session: s.ID()}, func(ctx context.Context) error {
		if r.Snapshot != 0 {
			return t.OutwaitSnapshots(ctx, r.Snapshot, r.Wait)
		}
		return t.OutwaitHolders(ctx, r.Object, r.Mode, r.Wait)
	})
}

// LeaseCache returns a cache that the sessions of a follower share, for data that is valid as long as the node's lease
// and catalog are. It returns nil if the transaction is not coordinated under a lease. The cache is replaced by an
// empty one when the lease is lost, the catalog changes, or ClearLeaseCaches is called. t may be nil.
func (t *Txn) LeaseCache(ctx context.Context) (*sync.Map, error) {
	if !t.Remote() {
		return nil, nil
	}
	l, err := t.lease(ctx)
	if err != nil {
		return nil, err
	}
	return l.cache, nil
}

// ClearLeaseCaches empties the LeaseCache of every node, if the session's database has distributed tables. t may be
// nil.
func (t *Txn) ClearLeaseCaches(ctx context.Context) (err error) {
	if t != nil && t.db.Placement().Has(t.session.Database) {
		_, err = clearCaches.Call(ctx, t.db.node, kv.MetaGroup, cacheScope{t.session.Database})
	}
	return err
}
