package node

import (
	"context"
	"time"

	"datapunk/catalog/desc"
	"datapunk/cluster/rpc"
	"datapunk/internal/background"
	"datapunk/internal/clock"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/kv/txn"
	"datapunk/server/cluster/raftgroup"
	"datapunk/server/maintenance"
)

// buildShardSegments handles maintenance.BuildInGroup. If the node or the database is not ready, the next round of autovacuum does it.
func (n *Node) buildShardSegments(ctx context.Context, store *txn.DB, b maintenance.ShardBuild) (none rpc.None, _ error) {
	ctx, s, release := host{n}.useService(ctx)
	defer release()
	if s == nil {
		return none, nil
	}
	shared, _ := s.engine.Catalog.Latest(0) // only a database can be missing
	d, ok := shared.Get(desc.ClassDatabase, b.Database).(*desc.Database)
	if !ok || d.NoConnect {
		return none, nil
	}
	own, err := s.engine.NewAutovacuum(shared.Role(desc.Superuser).Name, d.Name)
	if err != nil {
		return none, nil
	}
	defer own.Close()
	return none, own.Maintenance().BuildShardSegments(ctx, store, b)
}

// eachReplica calls fn for the store of the meta group, and then for the open stores of data groups.
func (s *service) eachReplica(ctx context.Context, fn func(context.Context, kv.GroupID, *txn.DB)) {
	fn(ctx, kv.MetaGroup, s.db)
	if s.raftGroups == nil { // an offline tool
		return
	}
	_ = s.raftGroups.EachStore(ctx, func(ctx context.Context, store *raftgroup.Store) error {
		fn(ctx, store.Group, store.DB)
		return nil
	})
}

// tendShards keeps the column segments of placed tables current, with at most about 5 % of a processor.
func (s *service) tendShards(ctx context.Context) {
	const rest, maxPause = 20, 10 * time.Minute
	ctx = background.Mark(ctx)
	every := min(tendEvery, time.Duration(setting.AutovacuumNaptime.In(given(s.options.Settings)))*time.Second)
	inReplicas := func(fn func(context.Context, kv.GroupID, *txn.DB) error) {
		s.eachReplica(ctx, func(ctx context.Context, id kv.GroupID, store *txn.DB) {
			if err := fn(ctx, id, store); err != nil && ctx.Err() == nil {
				s.journal.Printf("column segments in Raft group %d: %v", id, err)
			}
		})
	}
	for next := s.clock.Now(); clock.Sleep(ctx, s.clock, every) == nil; {
		inReplicas(s.engine.Maintenance.DropShardSegments)
		if begun := s.clock.Now(); !begun.Before(next) {
			inReplicas(s.engine.Maintenance.TendShardSegments)
			next = s.clock.Now().Add(min(rest*s.clock.Now().Sub(begun), maxPause))
		}
	}
}
