package session

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/catalog/partition"
	"datapunk/cluster/rpc"
	"datapunk/internal/pgerr"
	"datapunk/internal/wait"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/kv/shard/commit"
	"datapunk/kv/txn"
	"datapunk/sql/function"
	"datapunk/types"
)

// The calls between the meta leader and the other coordinators.
const (
	countWriters rpc.Method[writersRequest, int]               = "session.writers"
	addPartition shard.GroupMethod[partitionRequest, rpc.None] = "session.partition"

	coordinatorCallTimeout = 10 * time.Second
)

// writersRequest asks a follower for its sessions that may write in a database.
type writersRequest struct {
	Database  types.OID
	Terminate bool
}

// partitionRequest asks for the automatic partition of a key.
type partitionRequest struct {
	Database string
	Table    types.OID
	Key      int64
}

// HandleCoordinators answers those calls. use returns the node's engine or nil, and keeps it open until release.
func HandleCoordinators(n *shard.Node, use func(context.Context) (_ context.Context, _ *Engine, release func())) {
	countWriters.Handle(n.RPC, func(ctx context.Context, r writersRequest) (int, error) {
		ctx, e, release := use(ctx)
		defer release()
		if e == nil || !e.Follows() {
			return 0, nil
		}
		return e.awaitWriters(ctx, r)
	})
	addPartition.Handle(n, func(ctx context.Context, _ *txn.DB, r partitionRequest) (none rpc.None, _ error) {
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

// requestPartition has the meta leader create a partition. It returns when this node's catalog has it.
func (s *Session) requestPartition(ctx context.Context, table types.OID, key int64) error {
	limited, cancel := context.WithTimeout(function.Pinned(ctx), coordinatorCallTimeout)
	defer cancel()
	db := s.coordinated().DB()
	_, err := addPartition.Call(limited, db.Node(), kv.MetaGroup, partitionRequest{s.database.Name, table, key})
	if err == nil {
		err = s.awaitPartition(limited, table, key)
	}
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		return pgerr.New(pgerr.TRSerializationFailure, "could not create a partition in time").WithHint("Retry the transaction.")
	}
	return err
}

// awaitPartition polls the catalog. Catching up once is not enough: the leader may have found a partition whose commit is not yet replicated.
func (s *Session) awaitPartition(ctx context.Context, oid types.OID, key int64) error {
	for {
		c, err := s.snapshot()
		if err != nil {
			return err
		}
		table := c.Relation(oid)
		width, err := partition.WidthOf(table)
		if err != nil {
			return err
		}
		if _, missing := width.Missing(c, table, key); !missing {
			return nil
		}
		if err := s.engine.sleep(ctx, (5 * time.Millisecond).Microseconds()); err != nil {
			return err
		}
	}
}
