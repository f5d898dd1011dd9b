package node

import (
	"context"
	"time"

	"datapunk/internal/clock"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/server/group"
)

// reclaimMoved gives back the disk space of shards that have left this node's replicas.
func (s *service) reclaimMoved(ctx context.Context) {
	var r shard.Reclaimer
	reclaim := func(ctx context.Context, id kv.GroupID, store kv.DB) {
		if err := r.Reclaim(ctx, id, store, time.Now()); err != nil && ctx.Err() == nil {
			s.journal.Printf("compacting Raft group %d after a move: %v", id, err)
		}
	}
	for s.routed.AwaitPlacement(ctx) {
		r.Observe(s.routed.Placement(), time.Now())
		reclaim(ctx, kv.MetaGroup, s.db)
		_ = s.raftGroups.EachStore(ctx, func(ctx context.Context, store *group.Store) error { // a closed one gets its turn later
			reclaim(ctx, store.Group, store.DB)
			return nil
		})
		_ = clock.Sleep(ctx, clock.Wall{}, time.Second)
	}
}
