package maintenance

import (
	"context"
	"fmt"
	"strings"
	"time"

	"datapunk/catalog/desc"
	"datapunk/executor/tally"
	"datapunk/internal/background"
	"datapunk/internal/clock"
	"datapunk/internal/optimization"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/kv/txn"
	"datapunk/types"
)

// Daemon has the background loops of maintenance. The node runs each in a goroutine, until its context ends.
type Daemon struct {
	Node    *Node
	Routed  *shard.DB
	Shards  *shard.Node
	Naptime time.Duration // autovacuum_naptime
	// NewAutovacuum and NewMerger open a background session.
	NewAutovacuum, NewMerger func(user, database string) (_ Runner, close func(), _ error)
	// Busy reports whether a statement is running.
	Busy      func() bool
	IsStandby func() bool
	// Migrate, DropOrphans and RetainStorages run in each round of autovacuum. They migrate extensions, drop the temporary tables of
	// an earlier start, and forget the statistics of all other storages.
	Migrate        func(context.Context)
	DropOrphans    func(context.Context) error
	RetainStorages func(map[uint32]bool)
	// ResumeBuild and ResumeRewrite continue interrupted work in a new session.
	ResumeBuild   func(ctx context.Context, b *Build, database, activity string) error
	ResumeRewrite func(ctx context.Context, r *Rewrite, database string, user *desc.Role) error
	// Log writes to the server log as an autovacuum worker, and Logf as the node.
	Log  func(*pgerr.Error)
	Logf func(format string, args ...any)
}

// autovacuumInterval is how often tables are checked for stale statistics.
const autovacuumInterval = 10 * time.Second

// afterLoad is how soon that is done after many rows have come, unless a statement runs then: a restore goes on with other tables and
// with keys, which write the rows again.
const afterLoad = time.Second

// awaitIdle polls until the node is not busy, or the next round is due.
func awaitIdle(ctx context.Context, c clock.Clock, every time.Duration, round time.Time, busy func() bool) {
	for clock.Sleep(ctx, c, min(every, round.Sub(c.Now()))) == nil {
		if !c.Now().Before(round) || !busy() {
			return
		}
	}
}

// Autovacuum gathers statistics, and logs what the store has removed by itself.
func (s *Daemon) Autovacuum(ctx context.Context) {
	ctx = background.Mark(ctx)
	every := min(autovacuumInterval, s.Naptime)
	var swept uint64 // the catalog's version at the last call of forgetDropped
	for round := s.Node.Clock.Now().Add(every); ; {
		s.Migrate(ctx)
		due, stop := s.Node.Clock.After(round.Sub(s.Node.Clock.Now()))
		select {
		case <-ctx.Done():
		case <-due:
		case <-s.Node.Loads:
			awaitIdle(ctx, s.Node.Clock, afterLoad, round, s.Busy)
		}
		if stop(); ctx.Err() != nil {
			return
		}
		if now := s.Node.Clock.Now(); !now.Before(round) {
			round = now.Add(every)
			s.Node.EvictSegments()
			s.Node.Backlog.Wake()
			s.Node.ListBacklog.Sweep()
		}
		s.logVacuums()
		s.switchRewrites(ctx)
		shared, err := s.Node.Catalog.Latest(0)
		if err != nil {
			continue
		}
		for _, d := range s.Node.Catalog.Loaded() {
			if d.NoConnect || !s.Node.NeedsAutovacuum(d.OID) {
				continue
			}
			runner, done, err := s.NewAutovacuum(shared.Role(desc.Superuser).Name, d.Name)
			if err != nil {
				continue // dropped
			}
			runner.Autovacuum(ctx, autovacuumLog{s})
			done()
		}
		if err := s.DropOrphans(ctx); err != nil && ctx.Err() == nil {
			s.Logf("dropping temporary tables of before the start: %v", err)
		}
		if err := s.Node.DropSegments(ctx); err != nil && ctx.Err() == nil {
			s.Logf("dropping column segments: %v", err)
		}
		s.Node.Catalog.Expire(s.Node.Clock.Now())
		if version := s.Node.Catalog.LoadedVersion(); version != swept {
			swept = version
			s.forgetDropped()
		}
		_ = s.Node.Catalog.SaveSummaries(ctx, false) // a failure only slows the next start
	}
}

// switchRewrites applies the node's setting of the optimization span-rewrite to the background garbage collection.
func (s *Daemon) switchRewrites(ctx context.Context) {
	disabled, _ := optimization.All.Parse(s.Node.Configuration.Setting(optimization.DisabledSetting))
	s.Node.EachReplica(ctx, func(_ context.Context, _ kv.GroupID, store *txn.DB) {
		store.AllowRewrites(!disabled.Has(optimization.SpanRewrite))
	})
}

// autovacuumLog implements Observer.
type autovacuumLog struct{ *Daemon }

// Failed logs the error of a task with the table's name, as PostgreSQL does.
func (s autovacuumLog) Failed(task Task, name string, err error) {
	e := *pgerr.Of(err)
	e.Severity, e.Where = "ERROR", strings.TrimPrefix(fmt.Sprintf("%s\n%s \"%s\"", e.Where, task, name), "\n")
	s.Log(&e)
}

// Analyze runs an automatic ANALYZE, and logs it if it took long enough (log_autovacuum_min_duration).
func (s autovacuumLog) Analyze(table *Report, do func() error) error {
	took, usage, err := s.Node.Measured(do)
	if err != nil {
		return err
	}
	rate := func(bytes int64) float64 { return float64(bytes) / (1 << 20) / max(took.Seconds(), 1e-6) }
	s.logIfSlow(table, took, "automatic analyze of table \"%s\"\n"+
		"avg read rate: %.3f MB/s, avg write rate: %.3f MB/s\n"+
		"buffer usage: %d hits, %d misses, %d dirtied\n"+
		"system usage: %s",
		table.Table, rate(table.Read), 0.0, blocksOf(table.Hit), blocksOf(table.Read), 0,
		usage)
	return nil
}

// logVacuums logs where the store has removed what nobody can see any more: PostgreSQL's automatic vacuum.
func (s *Daemon) logVacuums() {
	for _, table := range s.Node.Cleaned() {
		c := &table.Cleaned
		s.logIfSlow(table, c.Took, "automatic vacuum of table \"%s\": index scans: 0\n"+
			"pages: 0 removed, %d remain\n"+
			"tuples: %d removed, %d remain, %d are dead but not yet removable\n"+
			"system usage: CPU: user: %.2f s, system: 0.00 s, elapsed: %.2f s",
			table.Table, blocksOf(table.Size), c.Removed, c.Rows, max(c.Dead-c.Removed, 0), c.Work.Seconds(), c.Took.Seconds())
	}
}

func (s *Daemon) logIfSlow(table *Report, took time.Duration, format string, args ...any) {
	if table.LogFrom >= 0 && took.Milliseconds() >= table.LogFrom {
		s.Log(&pgerr.Error{Severity: "LOG", Message: fmt.Sprintf(format, args...)})
	}
}

// blocksOf converts bytes to PostgreSQL's blocks.
func blocksOf(bytes int64) int64 { return (bytes + 8191) / 8192 }

// forgetDropped removes the counters of storages, relations and functions that are gone. Those of a storage that a transaction has
// just created may go too, and are then estimated again.
func (s *Daemon) forgetDropped() {
	shared, err := s.Node.Catalog.Latest(0)
	if err != nil {
		return
	}
	storages, relations, functions := map[uint32]bool{}, map[tally.ID]bool{}, map[tally.ID]bool{}
	loaded := map[types.OID]bool{}
	for _, d := range s.Node.Catalog.Loaded() {
		database := d.OID
		snapshot, err := s.Node.Catalog.Latest(database)
		if err != nil {
			return
		}
		loaded[database] = true
		for o := range snapshot.All(desc.ClassRelation) {
			storages[o.(*desc.Relation).Storage], relations[tally.ID{Database: database, Relation: o.ID().OID}] = true, true
		}
		for o := range snapshot.All(desc.ClassProc) {
			functions[tally.ID{Database: database, Relation: o.ID().OID}] = true
		}
	}
	for storage := range s.Node.Catalog.DatabasesOf(s.Node.Tables.Rows.NotEmpty()) {
		storages[storage] = true
	}
	s.RetainStorages(storages)
	known := func(database types.OID) bool {
		return loaded[database] || shared.Get(desc.ClassDatabase, database) == nil
	}
	s.Node.Stats.Tally.Forget(func(id tally.ID) bool { return !relations[id] && known(id.Database) })
	s.Node.Stats.Tally.ForgetCalls(func(id tally.ID) bool { return !functions[id] && known(id.Database) })
}
