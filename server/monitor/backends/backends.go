// Package backends lists, signals and waits for the sessions of all nodes. Those of a database with placed storages share locks
// across nodes, so every node has to show them.
package backends

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"datapunk/cluster/rpc"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/server/auth/login"
	"datapunk/server/monitor/stats"
	"datapunk/types"
	"datapunk/types/datetime"
)

const (
	listBackends  rpc.Method[uint64, []stats.Report] = "session.backends" // takes the caller's origin
	signalBackend rpc.Method[signal, bool]           = "session.signal"

	// CallTimeout limits a call between coordinators.
	CallTimeout = 10 * time.Second
)

// Process is a session as other sessions see it.
type Process struct {
	*stats.Backend
	Terminate func()
	// WritesLocally is set if it may write although its node follows.
	WritesLocally bool
}

// Node has the sessions of one node.
type Node struct {
	Context context.Context
	DB      kv.DB
	Now     func() datetime.Timestamp
	Sleep   func(ctx context.Context, micros int64) error
	Follows func() bool
	// Find returns the sessions that match.
	Find   func(match func(*stats.Backend) bool) []Process
	Cancel func(pid int32) bool

	closing sync.Map // database OID → the PID that is dropping it by force
}

// signal cancels a statement or terminates a session. The sender has checked the privileges.
type signal struct {
	PID       int32
	Started   datetime.Timestamp
	Terminate bool
}

// Handle answers other nodes. use returns the Node or nil, and keeps it open until release.
func Handle(shards *shard.Node, use func(context.Context) (_ context.Context, _ *Node, release func())) {
	listBackends.Handle(shards.RPC, func(ctx context.Context, origin uint64) (list []stats.Report, _ error) {
		if origin == shards.Origin() {
			return nil, nil
		}
		_, n, release := use(ctx)
		defer release()
		if n == nil {
			return nil, nil
		}
		for _, p := range n.Find(func(b *stats.Backend) bool { return b.Kind != login.FragmentWorker && n.spansGroups(b.Database) }) {
			list = append(list, p.Report(shards.RPC.Self(), shards.SessionIDAt(origin, p.Locker)))
		}
		return list, nil
	})
	signalBackend.Handle(shards.RPC, func(ctx context.Context, r signal) (bool, error) {
		_, n, release := use(ctx)
		defer release()
		return n != nil && n.deliver(r), nil
	})
	countWriters.Handle(shards.RPC, func(ctx context.Context, r writersRequest) (int, error) {
		ctx, n, release := use(ctx)
		defer release()
		if n == nil || !n.Follows() {
			return 0, nil
		}
		return n.awaitWriters(ctx, r)
	})
}

// shards returns nil unless some database has placed storages.
func (n *Node) shards() *shard.Node {
	if db, ok := n.DB.(*shard.DB); ok && !db.Placement().Empty() {
		return db.Node()
	}
	return nil
}

func (n *Node) spansGroups(database types.OID) bool {
	db, ok := n.DB.(*shard.DB)
	return ok && db.Placement().Has(uint32(database))
}

func (n *Node) endpoint() *rpc.Endpoint { return n.DB.(*shard.DB).Node().RPC }

// WithRemote adds the sessions of other nodes to a list that is ordered by PID.
func (n *Node) WithRemote(ctx context.Context, list []*stats.Backend) []*stats.Backend {
	if shards := n.shards(); shards != nil {
		for _, r := range shard.Gather(ctx, shards, listBackends, shards.Origin()) {
			list = append(list, r.Backend())
		}
		slices.SortStableFunc(list, func(a, b *stats.Backend) int { return cmp.Compare(a.PID, b.PID) })
	}
	return list
}

// Locks returns those of all nodes.
func (n *Node) Locks(ctx context.Context) []kv.LockInfo {
	if shards := n.shards(); shards != nil {
		return shards.ClusterLocks(ctx)
	}
	return n.DB.Locks()
}

// Signal cancels the statement of a session on any node, or terminates it.
func (n *Node) Signal(ctx context.Context, b *stats.Backend, terminate bool) (bool, error) {
	r := signal{b.PID, b.Started, terminate}
	if b.Node == 0 {
		return n.deliver(r), nil
	}
	ctx, cancel := context.WithTimeout(ctx, CallTimeout)
	defer cancel()
	return signalBackend.Call(ctx, n.endpoint(), b.Node, r)
}

func (n *Node) deliver(r signal) bool {
	found := n.Find(func(b *stats.Backend) bool { return b.PID == r.PID && b.Started == r.Started })
	if found == nil || !r.Terminate {
		return found != nil && n.Cancel(r.PID)
	}
	found[0].Terminate()
	return true
}
