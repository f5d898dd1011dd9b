package session

import (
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
	"datapunk/executor/table"
	"datapunk/executor/tally"
	"datapunk/executor/utility"
	"datapunk/internal/knob"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/lo"
	"datapunk/sql/parser"
	"datapunk/types"
)

// vacuumOptions are those of VACUUM alone. All but analyze and full change nothing here: indexes are always cleaned, and there are no pages.
var vacuumOptions = []string{"analyze", "disable_page_skipping", "freeze", "full", "index_cleanup", "parallel", "process_toast", "truncate"}

// vacuumStmt runs VACUUM and ANALYZE: of the tables named, or of all that are the user's.
func (s *Session) vacuumStmt(ctx context.Context, sql string, n *pg.VacuumStmt) (string, error) {
	tag, analyze := "ANALYZE", true
	if n.IsVacuumcmd {
		tag = "VACUUM"
	}
	given, err := vacuumGiven(sql, tag, n)
	if err == nil {
		err = s.notOnStandby(tag)
	}
	if err != nil {
		return "", err
	}
	if n.IsVacuumcmd {
		if err := s.alone(tag); err != nil {
			return "", err
		}
		analyze = given["analyze"]
		switch {
		case given["full"] && given["disable_page_skipping"]:
			return "", pgerr.New(pgerr.FeatureNotSupported, "VACUUM option DISABLE_PAGE_SKIPPING cannot be used with FULL")
		case given["full"] && !given["process_toast"]:
			return "", pgerr.New(pgerr.FeatureNotSupported, "PROCESS_TOAST required with VACUUM FULL")
		}
	}
	s.begin()
	snapshot, err := s.snapshot()
	if err != nil {
		return "", err
	}
	var list []*desc.Relation
	b := s.binder(sql, snapshot, nil, false)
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
		if list = append(list, rel); rel.Partition != nil {
			list = append(list, rel.Family(snapshot)[1:]...)
		}
	}
	if len(n.Rels) == 0 {
		for o := range snapshot.All(desc.ClassRelation) {
			if r := o.(*desc.Relation); r.HasRows() && s.mayVacuum(snapshot, r) {
				list = append(list, r)
			}
		}
	}
	t := tending{s: s, what: strings.ToLower(tag), skip: given["skip_locked"], full: given["full"], verbose: given["verbose"]}
	apart := len(list) > 1 && s.alone(tag) == nil
	for i, rel := range list {
		if apart && i > 0 { // each in a transaction of its own, so that no lock is kept for the next; the last one waits for the disk
			o := s.txn.Options()
			o.Durability = kv.Async
			s.txn.SetOptions(o)
			if err := s.next(ctx, func(*ddl.Executor) error { return nil }); err != nil {
				return "", err
			}
		}
		switch {
		case !rel.HasRows() && (n.IsVacuumcmd || rel.Source == nil || catalog.Unreachable(snapshot, rel) != nil):
			s.warn("skipping \"%s\" --- cannot %s non-tables or special system tables", rel.Name, t.what)
			continue
		case !s.mayVacuum(snapshot, rel):
			who := "table or database owner"
			if rel.Schema == types.PgCatalog {
				who = "superuser or database owner"
			}
			s.warn("skipping \"%s\" --- only %s can %s it", rel.Name, who, t.what)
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
			if err := s.countCatalog(ctx, rel); err != nil {
				return "", err
			}
			continue
		}
		if n.IsVacuumcmd {
			if err := t.vacuumed(snapshot, rel, func() (kv.VacuumStats, error) { return s.vacuumTable(ctx, snapshot, rel, t.full) }); err != nil {
				return "", err
			}
			if rel.Partition == nil {
				s.kept(rel, func(t *tally.Total) { t.Vacuumed(&t.Vacuum, s.engine.Now()) })
			}
			if s.engine.vacuumsSegments(snapshot, rel) {
				if err := s.segment(ctx, rel); err != nil {
					return "", err
				}
			}
			s.txn.UnlockRelation(s.lockID(rel), kv.ShareUpdateExclusive)
		}
		if analyze {
			if len(rel.Children) > 0 { // whose rows its statistics include
				for _, r := range rel.Family(snapshot)[1:] {
					if err := s.txn.LockRelation(ctx, s.lockID(r), kv.AccessShare, kv.Wait{Timeout: s.current().lockTimeout}); err != nil {
						return "", err
					}
				}
			}
			if err := t.analyzed(snapshot, rel, func() error {
				return s.analyzeTable(ctx, rel, func(t *tally.Total) *tally.Upkeep { return &t.Analyze })
			}); err != nil {
				return "", err
			}
		}
	}
	return tag, nil
}

// vacuumGiven reads the options of VACUUM or ANALYZE, which are on or off, and refuses those that do not go together.
func vacuumGiven(sql, tag string, n *pg.VacuumStmt) (map[string]bool, error) {
	given := map[string]bool{"process_toast": true}
	for _, o := range n.Options {
		d := o.GetDefElem()
		wrong := func(format string, args ...any) (map[string]bool, error) {
			return nil, pgerr.Newf(pgerr.SyntaxError, format, args...).At(parser.Position(sql, int(d.Location)))
		}
		name := d.Defname
		if name != "verbose" && name != "skip_locked" && (!n.IsVacuumcmd || !slices.Contains(vacuumOptions, name)) {
			return wrong("unrecognized %s option \"%s\"", tag, name)
		}
		text := strings.ToLower(parser.ConstText(d.Arg))
		switch {
		case name == "parallel" && d.Arg == nil:
			return wrong("parallel option requires a value between 0 and %d", mostWorkers)
		case name == "parallel":
			workers, err := strconv.Atoi(text)
			if err != nil {
				return nil, pgerr.New(pgerr.SyntaxError, "parallel requires an integer value")
			}
			if workers < 0 || workers > mostWorkers {
				return wrong("parallel workers for vacuum must be between 0 and %d", mostWorkers)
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
	case given["full"] && given["parallel"]:
		return refuse("VACUUM FULL cannot be performed in parallel")
	case n.IsVacuumcmd && !given["analyze"] && slices.ContainsFunc(n.Rels, func(r *pg.Node) bool { return len(r.GetVacuumRelation().VaCols) > 0 }):
		return refuse("ANALYZE option must be specified when a column list is provided")
	}
	return given, nil
}

// mostWorkers is how many processes VACUUM may ask for at most.
const mostWorkers = 1024

// tending is one VACUUM or ANALYZE.
type tending struct {
	s     *Session
	what  string
	skip  bool // tables that are locked
	named bool // the table at hand is, by the statement

	full, verbose bool
}

// lock keeps others from tending a table or changing its definition, and tells whether it is there still.
func (t tending) lock(ctx context.Context, rel *desc.Relation) (bool, error) {
	s := t.s
	wait := kv.Wait{Timeout: s.current().lockTimeout}
	if t.skip {
		wait = kv.Wait{Policy: kv.NoWait}
	}
	why := "lock not available"
	err := s.txn.LockRelation(ctx, s.lockID(rel), kv.ShareUpdateExclusive, wait)
	if err == nil {
		snapshot, err := s.snapshot()
		if err != nil || snapshot.Relation(rel.OID) != nil {
			return true, err
		}
		why = "relation no longer exists"
	} else if !errors.Is(err, kv.ErrLockNotAvailable) || !t.skip {
		return false, err
	}
	if t.named {
		s.warn("skipping %s of \"%s\" --- %s", t.what, rel.Name, why)
	}
	return false, nil
}

func (s *Session) warn(format string, args ...any) {
	e := pgerr.Newf(pgerr.Warning, format, args...)
	e.Severity = "WARNING"
	s.notice(e)
}

// mayVacuum tells the owner of a table and of the database.
func (s *Session) mayVacuum(snapshot catalog.Snapshot, r *desc.Relation) bool {
	return privilege.Inherits(snapshot, s.user.OID, r.Owner) || privilege.Inherits(snapshot, s.user.OID, s.database.Owner)
}

// vacuumTable removes the versions of a table's rows that nobody can see any more, and tells how many it met. Whoever comes next
// need not wait until their bytes are gone from the disk, unless all of these are asked for.
func (s *Session) vacuumTable(ctx context.Context, snapshot catalog.Snapshot, rel *desc.Relation, full bool) (found kv.VacuumStats, err error) {
	whole := func(storage uint32) kv.Span {
		return kv.Span{Start: kv.StoragePrefix(nil, kv.StorageID(storage)), End: kv.StoragePrefix(nil, kv.StorageID(storage+1))}
	}
	if full {
		defer s.working("CLUSTER", 2, rel)()
	} else {
		defer s.working("VACUUM", 0, rel)()
	}
	spans := []kv.Span{whole(rel.Storage)}
	for _, oid := range rel.Indexes {
		if x := snapshot.Relation(oid); x != nil && x.Storage != rel.Storage {
			spans = append(spans, whole(x.Storage))
		}
	}
	if found, err = s.engine.DB.Vacuum(ctx, spans[0]); err != nil {
		return found, err
	}
	s.progress.Note(rel.OID, func(w *tally.Work) { w.Rows, w.Read = found.Rows, true })
	if _, err := s.engine.DB.Vacuum(ctx, spans[1:]...); err != nil {
		return found, err
	}
	if full {
		if err := s.engine.DB.Compact(ctx, spans...); err != nil {
			return found, err
		}
	}
	if stored, _ := snapshot.Get(desc.ClassStatistics, rel.OID).(*desc.Statistics); rel.Partition == nil && (!stored.Counted() || stored.Said != nil) {
		w, err := s.changes()
		if err != nil {
			return found, err
		}
		return found, w.Put(ctx, stored.Recounted(rel.OID, s.statistics(snapshot).count(rel.OID)))
	}
	return found, nil
}

// countCatalog stores how many rows a table of the catalog has, for pg_class to show. No plan goes by that.
func (s *Session) countCatalog(ctx context.Context, rel *desc.Relation) error {
	if lo.IsCatalog(rel) { // they would all have to be read
		return nil
	}
	w, err := s.changes()
	if err != nil {
		return err
	}
	snapshot := w.Snapshot()
	rows := s.engine.System.Rows(snapshot, rel.OID)
	stored, _ := snapshot.Get(desc.ClassStatistics, rel.OID).(*desc.Statistics)
	if stored.Counted() && stored.Said == nil && stored.Rows == float64(rows.N) {
		return nil
	}
	now := stored.Recounted(rel.OID, float64(rows.N))
	now.Bytes = int64(rows.N) * bytesPerRow
	return w.Put(ctx, now)
}

// kept notes what was done for the upkeep of a table.
func (s *Session) kept(rel *desc.Relation, note func(*tally.Total)) {
	s.engine.tally.Keep(tally.ID{Database: s.database.OID, Relation: rel.OID}, note)
}

// analyzeTable gathers a table's statistics and stores them, and notes it where the table's tally has it.
func (s *Session) analyzeTable(ctx context.Context, rel *desc.Relation, noted func(*tally.Total) *tally.Upkeep) error {
	if err := s.txn.LockRelation(ctx, s.lockID(rel), kv.ShareUpdateExclusive, kv.Wait{Timeout: s.current().lockTimeout}); err != nil {
		return err
	}
	w, err := s.changes()
	if err != nil {
		return err
	}
	if rel = w.Snapshot().Relation(rel.OID); rel == nil {
		return nil // dropped while its lock was awaited
	}
	t, err := table.Open(rel, w.Snapshot())
	if err != nil {
		return err
	}
	var objects []*desc.StatisticsObject
	for o := range w.Snapshot().All(desc.ClassStatisticsObject) {
		if o := o.(*desc.StatisticsObject); o.Relation == rel.OID {
			objects = append(objects, o)
		}
	}
	computed, err := s.computed(w.Snapshot(), t, objects)
	if err != nil {
		return err
	}
	defer s.working("ANALYZE", 0, rel)()
	if rel.Source != nil {
		defer s.forOwner(rel.Owner)() // reading runs the checks of domains
		found, err := utility.AnalyzeForeign(&s.env, w.Snapshot(), t, computed, objects, int(knob.DefaultStatisticsTarget.In(s)), s.random)
		if found != nil {
			return w.Put(ctx, found)
		}
		if err == nil {
			s.warn("skipping \"%s\" --- cannot analyze this foreign table", rel.Name)
		}
		return err
	}
	found, err := utility.Analyze(ctx, s.txn, t, computed, objects, int(knob.DefaultStatisticsTarget.In(s)), s.random, &s.progress)
	if err != nil {
		return err
	}
	found.Bytes = s.engine.storageSize(rel.Storage)
	if err := w.Put(ctx, found); err != nil {
		return err
	}
	rows, own := int64(found.Rows), s.counted(rel.Storage)
	s.txn.OnCommit(func(kv.Timestamp) {
		now := s.engine.Now()
		s.engine.counts.analyzed(rel.Storage, rows, own, now)
		s.kept(rel, func(t *tally.Total) { t.Analyzed(noted(t), now) })
	})
	return nil
}
