package maintenance

import (
	"context"
	"errors"
	"strconv"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/tally"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/server/monitor/tablestats"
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
	return policy{on: setting.Autovacuum.In(c) && setting.TrackCounts.In(c), threshold: float64(setting.AutovacuumAnalyzeThreshold.In(c)),
		scale: setting.AutovacuumAnalyzeScaleFactor.In(c), nap: datetime.Timestamp(setting.AutovacuumNaptime.In(c) * 1e6), log: setting.LogAutovacuumMinDuration.In(c)}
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
			e.Now() >= e.Tables.Rows.RetryAt(r.Storage) && e.failures.mayRetry(taskKey{AnalyzeTask, database, r.OID}, e.Now()) {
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

func (e *Node) newReport(snapshot catalog.Snapshot, r *desc.Relation) *Report {
	return &Report{Table: qualifiedName(snapshot, r), LogFrom: e.policy().forTable(r).log, Size: e.Tables.StorageSize(r.Storage)}
}

// Observer is told of the work of Autovacuum.
type Observer interface {
	// Analyze calls do, which is the ANALYZE of a table, to time and log it.
	Analyze(table *Report, do func() error) error
	// Failed reports a task that has failed, or was canceled.
	Failed(task Task, name string, err error)
}

// Autovacuum analyzes the stale tables of the session's database, and refreshes column segments, each task in its own transaction. It
// goes on after a failure, unless the session has to end.
func (m Runner) Autovacuum(ctx context.Context, o Observer) {
	database := m.env.Database
	snapshot, err := m.node.Catalog.Latest(database.OID)
	if err != nil {
		return // dropped
	}
	run := func(task Task, r *desc.Relation, do func() error) (goOn bool) {
		err := do()
		if ends(ctx, err) {
			return false
		}
		if m.settle(task, r, err) {
			o.Failed(task, qualifiedName(snapshot, r), err)
		}
		return true
	}
	segments := func(r *desc.Relation) bool {
		return run(SegmentsTask, r, func() error {
			return m.env.RunUpkeep(ctx, "autovacuum: VACUUM "+shownName(snapshot, r), func(ctx context.Context) error { return m.refreshSegments(ctx, r) })
		})
	}
	for _, r := range m.node.Stale(database.OID) {
		if snapshot.Relation(r.OID) == nil {
			continue
		}
		if m.segmentsComeFirst(snapshot, r) && !segments(r) {
			return
		}
		what := m.node.newReport(snapshot, r)
		analyze := func() error { return m.autoAnalyze(ctx, "autovacuum: ANALYZE "+shownName(snapshot, r), r, what) }
		if !run(AnalyzeTask, r, func() error { return o.Analyze(what, analyze) }) {
			return
		}
	}
	for _, r := range m.node.staleSegments(database.OID) {
		if snapshot.Relation(r.OID) != nil && !segments(r) {
			return
		}
	}
}

// ends reports whether a task has stopped because its session has to.
func ends(ctx context.Context, err error) bool {
	return ctx.Err() != nil || err != nil && pgerr.Of(err).Severity == "FATAL"
}

// shownName returns schema.relation as a snapshot has it.
func shownName(snapshot catalog.Snapshot, r *desc.Relation) string {
	r = snapshot.Relation(r.OID)
	return snapshot.Schema(r.Schema).Name + "." + r.Name
}

// settle records the outcome of a task, and reports whether its error is worth logging. A task that has given way is simply tried
// again in the next round.
func (m Runner) settle(task Task, r *desc.Relation, err error) (log bool) {
	key, now := taskKey{task, m.env.Database.OID, r.OID}, m.node.Now()
	switch {
	case err == nil:
		m.node.failures.remove(key)
		return false
	case pgerr.Is(err, pgerr.LockNotAvailable):
		return false
	case pgerr.Is(err, pgerr.QueryCanceled) || pgerr.Is(err, pgerr.TRDeadlockDetected):
		return true
	case errors.Is(err, kv.ErrCorrupt) || pgerr.Is(err, pgerr.DataCorrupted) || pgerr.Is(err, pgerr.IoError): // other tasks would fail too
		m.node.Tables.Rows.BackOff(r.Storage, now+failureBackoff)
	}
	m.node.failures.add(key, err, now, m.node.policy().nap)
	return true
}

func (m Runner) autoAnalyze(ctx context.Context, query string, r *desc.Relation, what *Report) error {
	blocks := func() tally.Blocks {
		m.node.Stats.Collect()
		return m.node.Stats.Tally.Relation(tally.ID{Database: m.env.Database.OID, Relation: r.OID}).Blocks
	}
	before := blocks()
	err := m.env.RunUpkeep(ctx, query, func(ctx context.Context) error {
		m.env.Begin()
		defer m.env.Rollback()
		if err := m.analyzeTable(ctx, r, func(t *tally.Total) *tally.Upkeep { return &t.AutoAnalyze }); err != nil {
			return err
		}
		return m.env.Commit(ctx)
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
		if r == nil || !r.HasRows() || r.OID < desc.FirstUser {
			continue
		}
		now := e.Now() // the collector does not time its work by table
		e.Stats.Tally.Keep(owner, func(t *tally.Total) { t.Vacuumed(&t.AutoVacuum, now, now) })
		what := e.newReport(snapshot, r)
		what.Cleaned = c
		list = append(list, what)
	}
	return list
}

// due reports whether a table needs ANALYZE.
func (u policy) due(counts *tablestats.RowCounts, storage uint32, now datetime.Timestamp) bool {
	return u.on && counts.Stale(storage, now, u.threshold, u.scale, u.nap)
}
