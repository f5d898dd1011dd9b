package session

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"

	"datapunk/cluster/rpc"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/server/admission"
	"datapunk/server/member"
	"datapunk/server/stats"
	"datapunk/sql/function"
	"datapunk/types/datetime"
)

// The sessions of a database with placed storages share locks across nodes, so every node shows them and can signal them.

const (
	listBackends  rpc.Method[uint64, []stats.Report] = "session.backends" // takes the caller's origin
	signalBackend rpc.Method[signal, bool]           = "session.signal"

	// A PID has the node in its high bits, and below them a counter that wraps around.
	firstPID    = 1000
	pidsPerNode = 1 << 22
	pidRanges   = 1 << 9
)

// NextPID returns the PID for a connection that may become a session. m is nil outside a cluster.
func NextPID(count *atomic.Int32, m *member.Member) int32 {
	pid := firstPID + int32(uint32(count.Add(1))%(pidsPerNode-firstPID))
	if m != nil {
		pid += int32((m.ID()-1)%pidRanges) * pidsPerNode
	}
	return pid
}

// PID returns the PID for a new session.
func (e *Engine) PID() int32 {
	var m *member.Member
	if e.Cluster != nil {
		m = e.Cluster.Member()
	}
	for {
		if pid := NextPID(e.PIDs, m); !e.PIDInUse(pid) {
			return pid
		}
	}
}

// PIDInUse reports whether a session or an orphaned temporary schema has a PID.
func (e *Engine) PIDInUse(pid int32) bool { return e.orphans.Has(pid) || e.session(pid) != nil }

// signal cancels a statement or terminates a session. The sender has checked the privileges.
type signal struct {
	PID       int32
	Started   datetime.Timestamp
	Terminate bool
}

func handleActivity(n *shard.Node, use func(context.Context) (context.Context, *Engine, func())) {
	listBackends.Handle(n.RPC, func(ctx context.Context, origin uint64) (list []stats.Report, _ error) {
		if origin == n.Origin() {
			return nil, nil
		}
		_, e, release := use(ctx)
		defer release()
		if e == nil {
			return nil, nil
		}
		for _, b := range e.Backends() {
			if b.Kind != admission.FragmentWorker && e.Placement().Has(uint32(b.Database)) {
				list = append(list, b.Report(n.RPC.Self(), n.SessionIDAt(origin, b.Locker)))
			}
		}
		return list, nil
	})
	signalBackend.Handle(n.RPC, func(ctx context.Context, r signal) (bool, error) {
		_, e, release := use(ctx)
		defer release()
		return e != nil && e.deliver(r), nil
	})
}

func (e *Engine) deliver(r signal) bool {
	s := e.session(r.PID)
	if s == nil || s.backend.Started != r.Started {
		return false
	}
	if !r.Terminate {
		return e.Cancel(r.PID)
	}
	s.Terminate()
	return true
}

// shardNode returns nil unless some database has placed storages.
func (e *Engine) shardNode() *shard.Node {
	if db, ok := e.DB.(*shard.DB); ok && !db.Placement().Empty() {
		return db.Node()
	}
	return nil
}

func (s *Session) callContext() context.Context {
	return function.Pinned(cmp.Or(s.env.Context, s.engine.Context))
}

// ClusterBackends implements stats.Cluster.
func (f facade) ClusterBackends() []*stats.Backend {
	list := f.Backends()
	if n := f.s.engine.shardNode(); n != nil {
		for _, r := range shard.Gather(f.s.callContext(), n, listBackends, n.Origin()) {
			list = append(list, r.Backend())
		}
		slices.SortStableFunc(list, func(a, b *stats.Backend) int { return cmp.Compare(a.PID, b.PID) })
	}
	return list
}

// ClusterLocks implements stats.Cluster.
func (f facade) ClusterLocks() []kv.LockInfo {
	if n := f.s.engine.shardNode(); n != nil {
		return n.ClusterLocks(f.s.callContext())
	}
	return f.s.engine.DB.Locks()
}

// Signal implements interrupt.Session.
func (f facade) Signal(b *stats.Backend, terminate bool) (bool, error) {
	r := signal{b.PID, b.Started, terminate}
	if b.Node == 0 {
		return f.s.engine.deliver(r), nil
	}
	ctx, cancel := context.WithTimeout(f.s.callContext(), coordinatorCallTimeout)
	defer cancel()
	return signalBackend.Call(ctx, f.s.engine.DB.(*shard.DB).Node().RPC, b.Node, r)
}
