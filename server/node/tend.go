package node

import (
	"context"
	"time"

	"datapunk/catalog/desc"
	"datapunk/internal/background"
	"datapunk/internal/clock"
	"datapunk/internal/setting"
)

// tendEvery is how often tables are looked over whose statistics may be stale.
const tendEvery = 10 * time.Second

// afterLoad is how soon that is done after many rows have come, unless a statement runs then: a restore goes on with other tables and
// with keys, which write the rows again.
const afterLoad = time.Second

// lull looks every so often whether the node is busy, until it is not or the next round is due.
func lull(ctx context.Context, c clock.Clock, every time.Duration, round time.Time, busy func() bool) {
	for clock.Sleep(ctx, c, min(every, round.Sub(c.Now()))) == nil {
		if !c.Now().Before(round) || !busy() {
			return
		}
	}
}

// tend is autovacuum: it gathers statistics, and tells of what kv itself has removed.
func (s *service) tend(ctx context.Context) {
	ctx = background.Mark(ctx)
	every := tendEvery
	if nap := time.Duration(setting.AutovacuumNaptime.In(given(s.options.Settings))) * time.Second; nap < every {
		every = nap
	}
	for round := s.clock.Now().Add(every); ; {
		s.migrateExtensions(ctx)
		due, stop := s.clock.After(round.Sub(s.clock.Now()))
		select {
		case <-ctx.Done():
		case <-due:
		case <-s.engine.Maintenance.Loads:
			lull(ctx, s.clock, afterLoad, round, s.engine.Busy)
		}
		if stop(); ctx.Err() != nil {
			return
		}
		if now := s.clock.Now(); !now.Before(round) {
			round = now.Add(every)
			s.engine.Maintenance.EvictSegments()
			s.engine.Maintenance.Backlog.Wake()
		}
		s.cleaned()
		shared, err := s.engine.Catalog.Latest(0)
		if err != nil {
			continue
		}
		for o := range shared.All(desc.ClassDatabase) {
			d := o.(*desc.Database)
			if d.NoConnect || !s.engine.Maintenance.NeedsAutovacuum(d.OID) {
				continue
			}
			own, err := s.engine.NewAutovacuum(shared.Role(desc.Superuser).Name, d.Name)
			if err != nil {
				continue // dropped
			}
			own.Maintenance().Autovacuum(ctx, autovacuumLog{s})
			own.Close()
		}
		if err := s.engine.DropOrphans(ctx); err != nil && ctx.Err() == nil {
			s.journal.Printf("dropping temporary tables of before the start: %v", err)
		}
		if err := s.engine.Maintenance.DropSegments(ctx); err != nil && ctx.Err() == nil {
			s.journal.Printf("dropping column segments: %v", err)
		}
		s.forgetDropped()
	}
}
