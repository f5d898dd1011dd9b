package maintenance

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/executor/ddl"
	"datapunk/executor/tally"
	"datapunk/internal/compat"
	"datapunk/internal/optimization"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/sql/parser"
	"datapunk/types"
)

// vacuumOptions are the options that ANALYZE lacks. Only analyze, full, process_main and only_database_stats have an effect:
// indexes are always cleaned, and there are no pages or frozen transaction IDs.
var vacuumOptions = []string{"analyze", "disable_page_skipping", "freeze", "full", "index_cleanup", "parallel", "process_toast", "truncate",
	"process_main", "skip_database_stats", "only_database_stats"}

// Vacuum runs VACUUM and ANALYZE: of the tables named, or of all that are the user's.
func (m Runner) Vacuum(ctx context.Context, sql string, n *pg.VacuumStmt) (string, error) {
	tag, analyze := "ANALYZE", true
	if n.IsVacuumcmd {
		tag = "VACUUM"
	}
	given, err := parseVacuumOptions(sql, tag, n)
	if err == nil {
		err = m.env.PreventOnStandby(tag)
	}
	if err != nil {
		return "", err
	}
	if n.IsVacuumcmd {
		if err := m.env.PreventInBlock(tag); err != nil {
			return "", err
		}
		analyze = given["analyze"]
		switch {
		case given["full"] && given["disable_page_skipping"]:
			return "", pgerr.New(pgerr.FeatureNotSupported, "VACUUM option DISABLE_PAGE_SKIPPING cannot be used with FULL")
		case given["full"] && !given["process_toast"]:
			return "", pgerr.New(pgerr.FeatureNotSupported, "PROCESS_TOAST required with VACUUM FULL")
		case given["only_database_stats"]:
			return tag, nil
		}
	}
	m.env.Begin()
	snapshot, err := m.env.Catalog()
	if err != nil {
		return "", err
	}
	var list []*desc.Relation
	b := m.env.Binder(sql, snapshot)
	for _, r := range n.Rels {
		v := r.GetVacuumRelation()
		rel, err := b.Named(v.Relation)
		if err != nil {
			return "", err
		}
		var columns []int16
		for _, c := range v.VaCols {
			name := c.GetString_().GetSval()
			number, _ := rel.Column(name)
			switch {
			case number == 0:
				return "", pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", name, rel.Name)
			case slices.Contains(columns, number):
				return "", pgerr.Newf(pgerr.DuplicateColumn, "column \"%s\" of relation \"%s\" appears more than once", name, rel.Name)
			}
			columns = append(columns, number)
		}
		if list = append(list, rel); (rel.Partition != nil || compat.VacuumInheritance.In(snapshot.Level())) && v.Relation.Inh {
			list = append(list, rel.InheritanceTree(snapshot)[1:]...)
		} else if rel.Partition != nil && n.IsVacuumcmd {
			m.env.Warn("VACUUM ONLY of partitioned table \"%s\" has no effect", rel.Name)
		}
	}
	if len(n.Rels) == 0 {
		for o := range snapshot.All(desc.ClassRelation) {
			if r := o.(*desc.Relation); r.HasRows() && m.mayVacuum(snapshot, r) {
				list = append(list, r)
			}
		}
	}
	t := vacuumRun{Runner: m, what: strings.ToLower(tag), skip: given["skip_locked"], full: given["full"], verbose: given["verbose"]}
	if disk, ok := kv.As[kv.DiskBacked](m.node.DB); ok {
		t.diskFull = disk.Spare() == 0
	}
	apart := len(list) > 1 && m.env.PreventInBlock(tag) == nil
	var failed error // the first failure of column segments, which is returned when all else is done
	postpone := func(rel *desc.Relation, err error) bool {
		if ctx.Err() != nil {
			return false
		}
		m.env.Rollback()
		m.env.Begin()
		m.env.Warn("could not build the column segments of table \"%s\"", rel.Name)
		failed = cmp.Or(failed, err)
		return true
	}
	for i, rel := range list {
		if apart && i > 0 { // each in a transaction of its own, so that no lock is kept for the next; the last one waits for the disk
			o := m.env.Txn.Options()
			o.Durability = kv.Async
			m.env.Txn.SetOptions(o)
			if err := m.InNewTxn(ctx, func(*ddl.Executor) error { return nil }); err != nil {
				return "", err
			}
		}
		if n.IsVacuumcmd {
			kv.UseReserve(m.env.Txn)
		}
		switch {
		case !rel.HasRows() && (n.IsVacuumcmd || rel.Source == nil || catalog.Unreachable(snapshot, rel) != nil):
			m.env.Warn("skipping \"%s\" --- cannot %s non-tables or special system tables", rel.Name, t.what)
			continue
		case !m.mayVacuum(snapshot, rel) && compat.MaintainPrivilege.In(snapshot.Level()):
			m.env.Warn("permission denied to %s \"%s\", skipping it", t.what, rel.Name)
			continue
		case !m.mayVacuum(snapshot, rel):
			who := "table or database owner"
			if rel.Schema == types.PgCatalog {
				who = "superuser or database owner"
			}
			m.env.Warn("skipping \"%s\" --- only %s can %s it", rel.Name, who, t.what)
			continue
		}
		t.named = slices.ContainsFunc(n.Rels, func(r *pg.Node) bool { return r.GetVacuumRelation().Relation.Relname == rel.Name })
		if there, err := t.lock(ctx, rel); !there || err != nil {
			if err != nil {
				return "", err
			}
			continue
		}
		if rel.OID < desc.FirstUser {
			if err := m.countCatalog(ctx, rel); err != nil {
				return "", err
			}
			continue
		}
		if n.IsVacuumcmd && given["process_main"] {
			start, segmentsFirst := m.node.Now(), t.holdsTombstones(snapshot, rel)
			if segmentsFirst {
				if err := t.renewSegments(ctx, snapshot, rel); err != nil && !postpone(rel, err) {
					return "", err
				}
				if snapshot, rel, err = t.relockAndRelease(ctx, rel); err != nil {
					return "", err
				} else if rel == nil {
					continue
				}
			}
			if t.full && rel.Compressed() {
				if snapshot, rel, err = m.recompress(ctx, rel); err != nil {
					return "", err
				}
			}
			if err := t.reportVacuum(snapshot, rel, func() (kv.VacuumStats, error) { return t.vacuumTable(ctx, snapshot, rel) }); err != nil {
				return "", err
			}
			if rel.Partition == nil {
				m.updateCounters(rel, func(t *tally.Total) { t.Vacuumed(&t.Vacuum, start, m.node.Now()) })
			}
			if !segmentsFirst {
				if err := t.renewSegments(ctx, snapshot, rel); err != nil && !postpone(rel, err) {
					return "", err
				} else if err != nil {
					continue // its lock is gone
				}
			}
		}
		if analyze {
			if len(rel.Children) > 0 { // whose rows its statistics include
				for _, r := range rel.InheritanceTree(snapshot)[1:] {
					if err := m.env.Txn.LockRelation(ctx, m.env.LockID(r), kv.AccessShare, kv.Wait{Timeout: m.env.LockTimeout()}); err != nil {
						return "", err
					}
				}
			}
			if err := t.reportAnalyze(snapshot, rel, func() error {
				return m.analyzeTable(ctx, rel, func(t *tally.Total) *tally.Upkeep { return &t.Analyze })
			}); err != nil {
				return "", err
			}
		}
	}
	if failed != nil {
		return "", cmp.Or(m.env.Commit(ctx), failed)
	}
	return tag, nil
}

// parseVacuumOptions reads the options of VACUUM or ANALYZE, which are on or off, and rejects those that do not go together.
func parseVacuumOptions(sql, tag string, n *pg.VacuumStmt) (map[string]bool, error) {
	given := map[string]bool{"process_toast": true, "process_main": true}
	for _, o := range n.Options {
		d := o.GetDefElem()
		wrong := func(format string, args ...any) (map[string]bool, error) {
			return nil, pgerr.Newf(pgerr.SyntaxError, format, args...).At(parser.Position(sql, int(d.Location)))
		}
		name := d.Defname
		if name != "verbose" && name != "skip_locked" && name != "buffer_usage_limit" && (!n.IsVacuumcmd || !slices.Contains(vacuumOptions, name)) {
			return wrong("unrecognized %s option \"%s\"", tag, name)
		}
		text := strings.ToLower(parser.ConstText(d.Arg))
		switch {
		case name == "buffer_usage_limit":
			if err := checkBufferUsageLimit(parser.ConstText(d.Arg)); err != nil {
				return nil, err
			}
			given[name] = true
		case name == "parallel" && d.Arg == nil:
			return wrong("parallel option requires a value between 0 and %d", maxWorkers)
		case name == "parallel":
			workers, err := strconv.Atoi(text)
			if err != nil {
				return nil, pgerr.New(pgerr.SyntaxError, "parallel requires an integer value")
			}
			if workers < 0 || workers > maxWorkers {
				return wrong("parallel workers for vacuum must be between 0 and %d", maxWorkers)
			}
			given[name] = workers > 0
		case d.Arg == nil || slices.Contains([]string{"true", "on", "1"}, text):
			given[name] = true
		case slices.Contains([]string{"false", "off", "0"}, text):
			given[name] = false
		case name != "index_cleanup" || text != "auto":
			return nil, pgerr.Newf(pgerr.SyntaxError, "%s requires a Boolean value", name)
		}
	}
	refuse := func(why string) (map[string]bool, error) { return nil, pgerr.New(pgerr.FeatureNotSupported, why) }
	switch {
	case given["full"] && given["buffer_usage_limit"] && !given["analyze"]:
		return refuse("BUFFER_USAGE_LIMIT cannot be specified for VACUUM FULL")
	case given["only_database_stats"] && len(n.Rels) > 0:
		return refuse("ONLY_DATABASE_STATS cannot be specified with a list of tables")
	case given["only_database_stats"] && (given["analyze"] || given["freeze"] || given["full"] || given["skip_locked"] ||
		given["disable_page_skipping"] || given["skip_database_stats"]):
		return refuse("ONLY_DATABASE_STATS cannot be specified with other VACUUM options")
	case given["full"] && given["parallel"]:
		return refuse("VACUUM FULL cannot be performed in parallel")
	case n.IsVacuumcmd && !given["analyze"] && slices.ContainsFunc(n.Rels, func(r *pg.Node) bool { return len(r.GetVacuumRelation().VaCols) > 0 }):
		return refuse("ANALYZE option must be specified when a column list is provided")
	}
	return given, nil
}

// checkBufferUsageLimit validates the size of PostgreSQL's buffer ring, which has no counterpart here.
func checkBufferUsageLimit(text string) error {
	const least, most = 128, 16 << 20 // kB
	size := setting.Setting{Kind: setting.Int, Unit: "kB", Max: most}
	value, err := size.Normalize(text)
	if kB, _ := strconv.Atoi(value); err != nil || kB != 0 && kB < least {
		return pgerr.Newf(pgerr.InvalidParameterValue, "BUFFER_USAGE_LIMIT option must be 0 or between %d kB and %d kB", least, most)
	}
	return nil
}

// maxWorkers is how many processes VACUUM may ask for at most.
const maxWorkers = 1024

// vacuumRun is one VACUUM or ANALYZE.
type vacuumRun struct {
	Runner
	what  string
	skip  bool // SKIP_LOCKED
	named bool // the statement names the current table

	full, verbose bool
	diskFull      bool // large writes were refused at its start
}

// lock takes the table's ShareUpdateExclusiveLock, and reports whether the table is to be processed.
func (t vacuumRun) lock(ctx context.Context, rel *desc.Relation) (bool, error) {
	env := t.env
	wait := kv.Wait{Timeout: env.LockTimeout()}
	if t.skip {
		wait = kv.Wait{Policy: kv.NoWait}
	}
	why, mode := "lock not available", kv.ShareUpdateExclusive
	if t.full && rel.Compressed() {
		mode = kv.ExclusiveMode
		if t.skip { // SKIP_LOCKED must not wait for readers when the rewrite upgrades its lock
			mode = kv.AccessExclusive
		}
	}
	err := env.Txn.LockRelation(ctx, env.LockID(rel), mode, wait)
	if err == nil {
		snapshot, err := env.Catalog()
		if err != nil || snapshot.Relation(rel.OID) != nil {
			return true, err
		}
		why = "relation no longer exists"
	} else if !errors.Is(err, kv.ErrLockNotAvailable) || !t.skip {
		return false, err
	}
	if t.named {
		env.Warn("skipping %s of \"%s\" --- %s", t.what, rel.Name, why)
	}
	return false, nil
}

// mayVacuum reports whether the user may maintain the table or owns the database.
func (m Runner) mayVacuum(snapshot catalog.Snapshot, r *desc.Relation) bool {
	return privilege.MayMaintain(snapshot, m.env.User.OID, r) == nil || privilege.Inherits(snapshot, m.env.User.OID, m.env.Database.Owner)
}

// recompress rewrites a compressed table, which is the only way to remove its deleted rows, and returns it as it is then.
func (m Runner) recompress(ctx context.Context, rel *desc.Relation) (catalog.Snapshot, *desc.Relation, error) {
	w, err := m.env.CatalogWriter()
	if err == nil {
		err = m.env.DDL(ctx, w).Recompress(rel.OID)
	}
	if err != nil {
		return nil, nil, err
	}
	return w.Snapshot(), w.Snapshot().Relation(rel.OID), nil
}

// renewSegments rebuilds a table's outdated column segments.
func (t vacuumRun) renewSegments(ctx context.Context, snapshot catalog.Snapshot, rel *desc.Relation) error {
	if t.diskFull {
		return nil
	}
	if err := t.vacuumShardSegments(ctx, snapshot, rel); err != nil {
		return err
	}
	commit := func(err error) error { // so that the next step and ANALYZE find them
		if err != nil {
			return err
		}
		return t.InNewTxn(ctx, func(*ddl.Executor) error { return nil })
	}
	if t.node.vacuumsSegments(snapshot, rel) {
		if err := commit(t.BuildSegments(ctx, rel)); err != nil {
			return err
		}
	}
	if t.node.lacksSummaries(snapshot, rel) {
		return commit(t.summarize(ctx, rel))
	}
	return nil
}

// holdsTombstones reports whether a table has column segments that VACUUM will renew. Until then they hold the tombstones of
// its deleted rows.
func (t vacuumRun) holdsTombstones(snapshot catalog.Snapshot, rel *desc.Relation) bool {
	return !t.diskFull && !rel.Compressed() && t.node.Segments.Newest(kv.StorageID(rel.Storage)) != nil && t.node.vacuumsSegments(snapshot, rel)
}

// relockAndRelease follows renewSegments, which has ended the transaction. It locks the table again, and releases the tombstones
// that its segments do not need, so that one pass removes all garbage. It returns the table as it is then, or nil to skip it.
func (t vacuumRun) relockAndRelease(ctx context.Context, rel *desc.Relation) (catalog.Snapshot, *desc.Relation, error) {
	kv.UseReserve(t.env.Txn)
	there, err := t.lock(ctx, rel)
	if err != nil {
		return nil, nil, err
	}
	snapshot, err := t.env.Catalog()
	if !there || err != nil {
		return snapshot, nil, err
	}
	if rel = snapshot.Relation(rel.OID); rel != nil {
		rows := kv.StorageID(rel.Storage)
		since, held := t.node.DB.Remembered()[rows]
		if made := t.node.Segments.Newest(rows); held && made != nil {
			err = releaseTombstones(t.node.DB, catalog.SnapshotScope(t.env.Database), rows, since, made)
		}
	}
	return snapshot, rel, err
}

// vacuumTable removes dead row versions. Only with FULL, or on a full disk, does it wait for compaction to free the space.
func (t vacuumRun) vacuumTable(ctx context.Context, snapshot catalog.Snapshot, rel *desc.Relation) (found kv.VacuumStats, err error) {
	m, compact := t.Runner, t.full || t.diskFull
	if !m.env.Eval.Uses(optimization.SpanRewrite) {
		ctx = kv.ForbidRewrites(ctx)
	}
	whole := func(storage uint32) kv.Span {
		return kv.Span{Start: kv.StoragePrefix(nil, kv.StorageID(storage)), End: kv.StoragePrefix(nil, kv.StorageID(storage+1))}
	}
	if t.full {
		defer m.env.Backend.BeginProgress("CLUSTER", 2, rel)()
	} else {
		defer m.env.Backend.BeginProgress("VACUUM", 0, rel)()
	}
	spans := []kv.Span{whole(rel.Storage)}
	for _, oid := range rel.Indexes {
		if x := snapshot.Relation(oid); x != nil && x.Storage != rel.Storage {
			_, err := m.mergePending(ctx, snapshot, x)
			if err == nil {
				_, err = m.mergeLists(ctx, x, true)
			}
			if err != nil && !(t.diskFull && pgerr.Is(err, pgerr.DiskFull)) {
				return found, err
			}
			spans = append(spans, whole(x.Storage))
		}
	}
	if id := kv.StorageID(rel.Storage); m.env.Txn.HasOverflow(id) {
		spans = append(spans, id.Overflow().Span())
	}
	if state := catalog.DataflowState(snapshot, rel.OID); state != nil {
		if err := m.vacuumState(ctx, whole(state.Storage), compact); err != nil {
			return found, err
		}
	}
	if found, err = m.node.DB.Vacuum(ctx, spans[0]); err != nil {
		return found, err
	}
	m.env.Backend.Progress.Note(rel.OID, func(w *tally.Work) { w.Rows, w.Read = found.Rows, true })
	if _, err := m.node.DB.Vacuum(ctx, spans[1:]...); err != nil {
		return found, err
	}
	if compact {
		if err := m.node.DB.Compact(ctx, spans...); err != nil {
			return found, err
		}
	}
	if stored, _ := snapshot.Get(desc.ClassStatistics, rel.OID).(*desc.Statistics); rel.Partition == nil && (!stored.Counted() || stored.Said != nil) {
		w, err := m.env.CatalogWriter()
		if err != nil {
			return found, err
		}
		return found, w.Put(ctx, stored.Recounted(rel.OID, m.env.Statistics(snapshot).LiveRows(rel.OID)))
	}
	return found, nil
}

// vacuumState cleans the state of an incremental view. It frees the space at once if most of it is dead, as after dropped partitions.
func (m Runner) vacuumState(ctx context.Context, span kv.Span, full bool) error {
	found, err := m.node.DB.Vacuum(ctx, span)
	if err != nil || !full && found.Removed <= found.Rows {
		return err
	}
	return m.node.DB.Compact(ctx, span)
}

// updateCounters changes a table's cumulative statistics.
func (m Runner) updateCounters(rel *desc.Relation, note func(*tally.Total)) {
	m.node.Stats.Tally.Keep(tally.ID{Database: m.env.Database.OID, Relation: rel.OID}, note)
}
