package maintenance

import (
	"context"
	"time"

	"datapunk/internal/background"
	"datapunk/internal/clock"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/kv/txn"
	"datapunk/server/monitor/tablestats"
	"datapunk/types"
)

// No node replays all commits of a placed table. So followers report what their sessions have written to the meta leader, which
// decides on ANALYZE, and adopt its counts. They are estimates: a report may be lost or counted twice.
const (
	reportRows      shard.GroupMethod[[]tablestats.Delta, map[uint32]int64] = "rows.report"
	reportRowsEvery                                                         = 2 * time.Second
)

// ExchangeRowCounts answers those reports, and sends them while the node follows.
func (s *Daemon) ExchangeRowCounts(ctx context.Context) {
	counts := &s.Node.Tables.Rows
	reportRows.Handle(s.Shards, func(_ context.Context, _ *txn.DB, written []tablestats.Delta) (map[uint32]int64, error) {
		for _, d := range written {
			if s.Routed.Placement().Rule(kv.StorageID(d.Storage)) != nil {
				counts.Replay(d.Storage, d.Rows, d.Changed)
			}
		}
		return s.placedRowCounts(), nil
	})
	for !s.Routed.Leads() && s.Routed.AwaitPlacement(ctx) && clock.Sleep(ctx, s.Node.Clock, reportRowsEvery) == nil {
		if s.IsStandby() {
			continue
		}
		soon, cancel := context.WithTimeout(ctx, reportRowsEvery)
		latest, _ := reportRows.Call(soon, s.Shards, kv.MetaGroup, counts.TakeUnreported())
		cancel()
		for storage, rows := range latest {
			counts.Set(storage, rows)
		}
	}
}

// placedRowCounts returns those of all placed tables, by storage.
func (s *Daemon) placedRowCounts() map[uint32]int64 {
	m, rows := s.Routed.Placement(), map[uint32]int64{}
	for _, c := range m.Colocations() {
		s.Node.Catalog.Keep(types.OID(c.Database))
		snapshot, err := s.Node.Catalog.Latest(types.OID(c.Database))
		if err != nil {
			continue // dropped
		}
		for _, rule := range m.Rules(c.ID) {
			if r := snapshot.Relation(types.OID(rule.Table)); r != nil {
				rows[r.Storage] = int64(s.Node.Tables.Provider(snapshot, nil).LiveRows(r.OID))
			}
		}
	}
	return rows
}

// MaintainShardSegments keeps the column segments of placed tables current, with at most about 5 % of a processor.
func (s *Daemon) MaintainShardSegments(ctx context.Context) {
	const rest, maxPause = 20, 10 * time.Minute
	ctx = background.Mark(ctx)
	every := min(autovacuumInterval, s.Naptime)
	inReplicas := func(fn func(context.Context, kv.GroupID, *txn.DB) error) {
		s.Node.EachReplica(ctx, func(ctx context.Context, id kv.GroupID, store *txn.DB) {
			if err := fn(ctx, id, store); err != nil && ctx.Err() == nil {
				s.Logf("column segments in Raft group %d: %v", id, err)
			}
		})
	}
	for next := s.Node.Clock.Now(); clock.Sleep(ctx, s.Node.Clock, every) == nil; {
		inReplicas(s.Node.DropShardSegments)
		if begun := s.Node.Clock.Now(); !begun.Before(next) {
			inReplicas(s.Node.TendShardSegments)
			next = s.Node.Clock.Now().Add(min(rest*s.Node.Clock.Now().Sub(begun), maxPause))
		}
	}
}

// ReclaimMovedShards gives back the disk space of shards that have left this node's replicas.
func (s *Daemon) ReclaimMovedShards(ctx context.Context) {
	var r shard.Reclaimer
	reclaim := func(ctx context.Context, id kv.GroupID, store *txn.DB) {
		if err := r.Reclaim(ctx, id, store, s.Node.Clock.Now()); err != nil && ctx.Err() == nil {
			s.Logf("compacting Raft group %d after a move: %v", id, err)
		}
	}
	for s.Routed.AwaitPlacement(ctx) {
		r.Observe(s.Routed.Placement(), s.Node.Clock.Now())
		s.Node.EachReplica(ctx, reclaim)
		_ = clock.Sleep(ctx, s.Node.Clock, time.Second)
	}
}
