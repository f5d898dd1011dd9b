// Package raftgroup hosts a node's replicas of the data groups, and manages all groups while the node leads the meta group (decision 057).
//
// Invariants:
//
//	R1  A group's number is reserved in the directory before it is founded, and it is founded once. The group is used only after
//	    its record says that it is ready. An interrupted creation is abandoned with its number.
//	R2  A group's own Raft log says which replicas it has. A replica is deleted only when a committed roster excludes it.
//	R3  A replica that has lost its files never takes part under its ID again.
//	R4  The meta leader changes a group only under that group's lock. Creation needs none of these locks, since their holders
//	    may wait for the transaction that calls Ensure.
package raftgroup

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"

	"datapunk/internal/condlock"
	"datapunk/internal/pgerr"
	"datapunk/internal/wait"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/kv/txn"
	"datapunk/server/cluster/member"
)

// Host is the node around a Manager.
type Host interface {
	// Meta returns the node's replica of the meta group, or nil. It stays open until release, and ends the context to be closed.
	Meta(context.Context) (_ context.Context, _ *shard.DB, release func())
	// StoreOptions returns the sizes and callbacks for a group's store.
	StoreOptions() txn.Options
	// Room is an error if the disk has none for so many bytes.
	Room(bytes int) error
	// WantedGroups returns datapunk.raft_groups.
	WantedGroups() int
	StandbyHost
}

// Manager implements shard.Groups.
type Manager struct {
	host   Host
	shards *shard.Node
	member atomic.Pointer[member.Member] // nil outside a cluster

	life    context.Context
	stop    func()
	running sync.WaitGroup

	hosting  condlock.Mutex // held while a replica is created, started, stopped or deleted
	replicas sync.Map       // kv.GroupID → *replica
	serving  atomic.Bool    // replicas has all that are on disk
	known    knownGroups

	creating, removing mutex
	locks              sync.Map      // kv.GroupID → mutex
	leaving            atomic.Uint64 // the node that is being removed
	unsteady           sync.Map      // node → when it last failed to answer, or was relieved
}

// New returns a Manager, which has only the meta group until Start.
func New(ctx context.Context, host Host, shards *shard.Node) *Manager {
	g := &Manager{host: host, shards: shards, creating: newMutex(), removing: newMutex()}
	g.life, g.stop = context.WithCancel(context.WithoutCancel(ctx))
	reportNode.Handle(shards.RPC, g.report)
	g.handleHosting()
	g.handleMembership()
	g.handleDepartures()
	return g
}

// Start runs the replicas in the directory of a node that is, or has just become, a member of a cluster.
func (g *Manager) Start(m *member.Member) error {
	g.member.Store(m)
	if err := g.startReplicas(); err != nil {
		return err
	}
	g.running.Go(g.supervise)
	return nil
}

// Close stops all replicas. The node has to accept links meanwhile, since leaders hand over.
func (g *Manager) Close() error {
	g.stop()
	g.hosting.Lock()
	g.serving.Store(false)
	g.hosting.Unlock()
	g.running.Wait()
	return each(g.hosted(), func(r *replica) error { return r.stop() })
}

// withMeta calls fn with the open meta store, and with a context that other goroutines may use.
func (g *Manager) withMeta(ctx context.Context, fn func(context.Context, *shard.DB) error) error {
	inner, db, release := g.host.Meta(shareable(ctx))
	defer release()
	if db == nil {
		return pgerr.New(pgerr.CannotConnectNow, "the database system is not open")
	}
	return fn(inner, db)
}

// shareable returns a statement's context in a form from which others can be derived (function.Pinned).
func shareable(ctx context.Context) context.Context {
	if p, ok := ctx.(interface{ Pinned() context.Context }); ok {
		ctx = p.Pinned()
	}
	return wait.With(ctx, nil)
}

// asLeader is withMeta for what only the meta leader of a cluster may do.
func (g *Manager) asLeader(ctx context.Context, fn func(context.Context, *shard.DB) error) error {
	if g.member.Load() == nil {
		return refusal("this node is in no cluster")
	}
	return g.withMeta(ctx, func(ctx context.Context, db *shard.DB) error {
		if !g.manages(db) {
			return shard.ErrNeedsLeader("changing Raft groups")
		}
		return fn(ctx, db)
	})
}

func refusal(format string, args ...any) *pgerr.Error {
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, format, args...)
}

// each calls fn concurrently for all items, and returns the first error.
func each[T any](items []T, fn func(T) error) error {
	errs := make([]error, len(items))
	var calls sync.WaitGroup
	for i, item := range items {
		calls.Go(func() { errs[i] = fn(item) })
	}
	calls.Wait()
	return cmp.Or(errs...)
}

// mutex is a lock whose wait can be canceled.
type mutex chan struct{}

func newMutex() mutex { return make(mutex, 1) }

func (m mutex) do(ctx context.Context, fn func() error) error {
	select {
	case m <- struct{}{}:
		defer m.unlock()
		return fn()
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (m mutex) tryLock() bool {
	select {
	case m <- struct{}{}:
		return true
	default:
		return false
	}
}

func (m mutex) unlock() { <-m }

func (g *Manager) lock(id kv.GroupID) mutex {
	m, _ := g.locks.LoadOrStore(id, newMutex())
	return m.(mutex)
}
