package session

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/cluster/rpc"
	"datapunk/internal/wait"
	"datapunk/kv/shard"
	"datapunk/kv/shard/commit"
	"datapunk/kv/txn"
	"datapunk/server/partitions"
	"datapunk/sql/function"
	"datapunk/types"
)

// The calls between the meta leader and the other coordinators.
const (
	countWriters rpc.Method[writersRequest, int] = "session.writers"

	coordinatorCallTimeout = 10 * time.Second
)

// writersRequest asks a follower for its sessions that may write in a database.
type writersRequest struct {
	Database  types.OID
	Terminate bool
}

// HandleCoordinators answers those calls. use returns the node's engine or nil, and keeps it open until release.
func HandleCoordinators(n *shard.Node, use func(context.Context) (_ context.Context, _ *Engine, release func())) {
	handleActivity(n, use)
	countWriters.Handle(n.RPC, func(ctx context.Context, r writersRequest) (int, error) {
		ctx, e, release := use(ctx)
		defer release()
		if e == nil || !e.Follows() {
			return 0, nil
		}
		return e.awaitWriters(ctx, r)
	})
	partitions.Add.Handle(n, func(ctx context.Context, _ *txn.DB, r partitions.Request) (none rpc.None, _ error) {
		ctx, e, release := use(ctx)
		defer release()
		if e == nil || e.Follows() {
			return none, commit.ErrNotLeader
		}
		return none, e.commitPartition(ctx, r)
	})
}

// awaitWriters gives the sessions time to leave, and counts those that stay.
func (e *Engine) awaitWriters(ctx context.Context, r writersRequest) (n int, err error) {
	err = e.awaitDeparture(ctx, func() bool {
		writers := slices.DeleteFunc(e.sessionsIn(r.Database), func(s *Session) bool { return !s.localWriter.Load() })
		if r.Terminate {
			for _, s := range writers {
				s.Terminate()
			}
		}
		n = len(writers)
		return n == 0 || r.Terminate
	})
	return n, err
}

// remoteWriters asks all followers. One that does not answer loses its lease at the next DDL, and counts for none.
func (e *Engine) remoteWriters(ctx context.Context, r writersRequest) int {
	if !e.Placement().Has(uint32(r.Database)) {
		return 0
	}
	ctx, cancel := context.WithTimeout(function.Pinned(ctx), coordinatorCallTimeout)
	defer cancel()
	endpoint := e.DB.(*shard.DB).Node().RPC
	var total atomic.Int64
	var calls sync.WaitGroup
	for _, node := range endpoint.Nodes() {
		calls.Go(func() {
			if n, err := countWriters.Call(wait.With(ctx, nil), endpoint, node, r); err == nil {
				total.Add(int64(n))
			}
		})
	}
	calls.Wait()
	return int(total.Load())
}
