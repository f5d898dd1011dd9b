package maintenance

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/tally"
	"datapunk/internal/knob"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/setting"
	"datapunk/server/tablestats"
	"datapunk/types"
	"datapunk/types/datetime"
)

// policy holds the autovacuum settings.
type policy struct {
	on        bool
	threshold float64            // rows that have changed
	scale     float64            // plus this fraction of the table
	nap       datetime.Timestamp // the minimum interval, unless the table has grown
	log       int64              // log_autovacuum_min_duration
}

func (e *Node) policy() policy {
	c := e.Configuration
	return policy{on: knob.Autovacuum.In(c) && knob.TrackCounts.In(c), threshold: float64(knob.AutovacuumAnalyzeThreshold.In(c)),
		scale: knob.AutovacuumAnalyzeScaleFactor.In(c), nap: datetime.Timestamp(knob.AutovacuumNaptime.In(c) * 1e6), log: knob.LogAutovacuumMinDuration.In(c)}
}

// forTable applies a table's storage parameters.
func (u policy) forTable(r *desc.Relation) policy {
	for _, o := range r.Options {
		name, value, _ := strings.Cut(o, "=")
		x, _ := strconv.ParseFloat(value, 64)
		switch name {
		case "autovacuum_enabled":
			on, _ := setting.ParseBool(value)
			u.on = u.on && on
		case "autovacuum_analyze_threshold":
			u.threshold = x
		case "autovacuum_analyze_scale_factor":
			u.scale = x
		case "log_autovacuum_min_duration":
			u.log = int64(x)
		}
	}
	return u
}

// NeedsAutovacuum reports whether there is anything to do for the tables of a database.
func (e *Node) NeedsAutovacuum(database types.OID) bool {
	return e.Stale(database) != nil || e.staleSegments(database) != nil
}

// Stale lists the tables of a database that have changed much since their statistics were gathered.
func (e *Node) Stale(database types.OID) (list []*desc.Relation) {
	snapshot, err := e.Catalog.Latest(database)
	if err != nil || e.Follows() {
		return nil // dropped, or the leader's to gather
	}
	all := e.policy()
	for o := range snapshot.All(desc.ClassRelation) {
		r := o.(*desc.Relation)
		if r.OID >= desc.FirstUser && r.HasRows() && r.Persistence != desc.Temp && all.forTable(r).due(&e.Tables.Rows, r.Storage, e.Now()) &&
			e.Now() >= e.Tables.Rows.RetryAt(r.Storage) {
			list = append(list, r)
		}
	}
	return list
}

// Report describes one autovacuum run for the server log.
type Report struct {
	Table     string // database.schema.table
	LogFrom   int64  // log_autovacuum_min_duration
	Hit, Read int64  // bytes of the table's blocks that were in memory, and on disk
	Size      int64  // bytes
	Cleaned   kv.Cleaned
}

func (e *Node) newReport(database *desc.Database, snapshot catalog.Snapshot, r *desc.Relation) *Report {
	name := database.Name + "." + snapshot.Schema(r.Schema).Name + "." + r.Name
	return &Report{Table: name, LogFrom: e.policy().forTable(r).log, Size: e.Tables.StorageSize(r.Storage)}
}

// Autovacuum analyzes the stale tables of the session's database, each in its own transaction, and refreshes column segments. around
// wraps each ANALYZE, to time and log it.
func (m Runner) Autovacuum(ctx context.Context, around func(table *Report, do func() error) error) error {
	snapshot, err := m.node.Catalog.Latest(m.s.Database().OID)
	if err != nil {
		return nil // dropped
	}
	var unbuilt error // the first error of segments, which does not keep tables from their statistics
	for _, r := range m.node.Stale(m.s.Database().OID) {
		if snapshot.Relation(r.OID) == nil {
			continue
		}
		if m.segmentsComeFirst(snapshot, r) {
			unbuilt = cmp.Or(unbuilt, m.s.RunStatement(ctx, func(ctx context.Context) error { return m.refreshSegments(ctx, r) }))
		}
		what := m.node.newReport(m.s.Database(), snapshot, r)
		err := around(what, func() error { return m.autoAnalyze(ctx, r, what) })
		var e *pgerr.Error
		if errors.As(err, &e) && e.Code == pgerr.LockNotAvailable {
			continue // in use: next time
		}
		if errors.Is(err, kv.ErrCorrupt) || pgerr.Is(err, pgerr.DataCorrupted) || pgerr.Is(err, pgerr.IoError) { // the next rounds get to the other tables
			m.node.Tables.Rows.BackOff(r.Storage, m.node.Now()+failureBackoff)
		}
		if err != nil {
			return err
		}
	}
	return cmp.Or(unbuilt, m.s.RunStatement(ctx, m.RefreshSegments))
}

func (m Runner) autoAnalyze(ctx context.Context, r *desc.Relation, what *Report) error {
	blocks := func() tally.Blocks {
		m.node.Stats.Collect()
		return m.node.Stats.Tally.Relation(tally.ID{Database: m.s.Database().OID, Relation: r.OID}).Blocks
	}
	before := blocks()
	err := m.s.RunStatement(ctx, func(ctx context.Context) error {
		m.s.Begin()
		defer m.s.Rollback()
		if err := m.analyzeTable(ctx, r, func(t *tally.Total) *tally.Upkeep { return &t.AutoAnalyze }); err != nil {
			return err
		}
		return m.s.Commit(ctx)
	})
	after := blocks()
	what.Read = after.Disk - before.Disk
	what.Hit = after.Touched - before.Touched - what.Read
	return err
}

// Cleaned returns the tables on which MVCC GC has run, and counts that as an autovacuum.
func (e *Node) Cleaned() (list []*Report) {
	cleaned := e.DB.Cleaned()
	if len(cleaned) == 0 {
		return nil
	}
	all := e.Stats.StorageOwners()
	for storage, c := range cleaned {
		owner, ok := all[storage]
		if !ok {
			continue
		}
		snapshot, err := e.Catalog.Latest(owner.Database)
		if err != nil {
			continue // dropped
		}
		r := snapshot.Relation(owner.Relation)
		database, _ := snapshot.Get(desc.ClassDatabase, owner.Database).(*desc.Database)
		if r == nil || !r.HasRows() || r.OID < desc.FirstUser || database == nil {
			continue
		}
		e.Stats.Tally.Keep(owner, func(t *tally.Total) { t.Vacuumed(&t.AutoVacuum, e.Now()) })
		what := e.newReport(database, snapshot, r)
		what.Cleaned = c
		list = append(list, what)
	}
	return list
}

// due reports whether a table needs ANALYZE.
func (u policy) due(counts *tablestats.RowCounts, storage uint32, now datetime.Timestamp) bool {
	return u.on && counts.Stale(storage, now, u.threshold, u.scale, u.nap)
}
