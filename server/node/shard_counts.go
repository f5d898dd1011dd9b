package node

import (
	"context"
	"time"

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

func (s *service) exchangeRowCounts(ctx context.Context) {
	counts := &s.engine.Maintenance.Tables.Rows
	reportRows.Handle(s.shards, func(_ context.Context, _ *txn.DB, written []tablestats.Delta) (map[uint32]int64, error) {
		for _, d := range written {
			if s.routed.Placement().Rule(kv.StorageID(d.Storage)) != nil {
				counts.Replay(d.Storage, d.Rows, d.Changed)
			}
		}
		return s.placedRowCounts(), nil
	})
	for !s.routed.Leads() && s.routed.AwaitPlacement(ctx) && clock.Sleep(ctx, s.clock, reportRowsEvery) == nil {
		if s.IsStandby() {
			continue
		}
		soon, cancel := context.WithTimeout(ctx, reportRowsEvery)
		latest, _ := reportRows.Call(soon, s.shards, kv.MetaGroup, counts.TakeUnreported())
		cancel()
		for storage, rows := range latest {
			counts.Set(storage, rows)
		}
	}
}

// placedRowCounts returns those of all placed tables, by storage.
func (s *service) placedRowCounts() map[uint32]int64 {
	m, rows := s.routed.Placement(), map[uint32]int64{}
	for _, c := range m.Colocations() {
		snapshot, err := s.engine.Catalog.Latest(types.OID(c.Database))
		if err != nil {
			continue // dropped
		}
		for _, rule := range m.Rules(c.ID) {
			if r := snapshot.Relation(types.OID(rule.Table)); r != nil {
				rows[r.Storage] = int64(s.engine.Maintenance.Tables.Provider(snapshot, nil).LiveRows(r.OID))
			}
		}
	}
	return rows
}
