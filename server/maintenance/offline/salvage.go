package offline

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"datapunk/catalog/desc"
	"datapunk/executor/table"
	"datapunk/executor/verify"
	"datapunk/internal/crypt"
	"datapunk/internal/durable"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/kv/store"
	"datapunk/kv/txn"
	"datapunk/server/cluster/member"
	"datapunk/server/config"
	"datapunk/server/maintenance/integrity"
	"datapunk/server/node/identity"
	"datapunk/server/session"
	"datapunk/server/settings/clusterconf"
)

// Salvage copies what can be read of a stopped node's directory into a new one, for a standalone node. The original is not
// changed. report gets the lines of the report. lost says whether data is, or may be, missing.
func Salvage(ctx context.Context, open Opener, from, to string, report func(format string, args ...any)) (lost bool, err error) {
	if err := cmp.Or(isDataDirectory(from), mayHoldSalvage(from, to), crypt.CheckMounted(ctx, from)); err != nil {
		return false, err
	}
	release, err := store.LockShared(from)
	if errors.Is(err, kv.ErrInUse) {
		return false, fmt.Errorf("a node is running on %s: stop it first", from)
	} else if err != nil {
		return false, err
	}
	defer release()
	work := filepath.Join(to, "salvaging") // a node refuses to start while its files are still in here
	defer os.RemoveAll(work)
	keys := crypt.Of(from).Keys()
	defer crypt.Mount(work, keys).Unmount()
	v := &salvage{open: open, from: from, dir: work, report: report}
	if v.Salvaged, err = txn.Salvage(ctx, from, work); err != nil {
		return false, err
	}
	if err := v.finish(ctx); err != nil {
		return false, err
	}
	if err := cmp.Or(v.copyConfiguration(), keys.Save(work)); err != nil {
		return false, err
	}
	return v.lost, MoveUp(work)
}

func mayHoldSalvage(from, to string) error {
	from, err := filepath.Abs(from)
	inner, also := filepath.Abs(to)
	if below, _ := filepath.Rel(from, inner); filepath.IsLocal(below) {
		return fmt.Errorf("%s is inside the damaged directory, which salvage does not change", to)
	}
	if names, _ := os.ReadDir(to); len(names) > 1 || len(names) == 1 && names[0].Name() != "lost+found" {
		return fmt.Errorf("%s is not empty", to)
	}
	return cmp.Or(err, also)
}

// salvage turns a salvaged store into a consistent database.
type salvage struct {
	*store.Salvaged
	open      Opener
	from, dir string
	report    func(format string, args ...any)

	tables   integrity.Objects // the damaged ones
	merged   integrity.Objects // from data groups: an index may have come from another group than its rows
	lost     bool
	readOnly bool // counters may be lost, and new rows or objects could overwrite old ones
	forked   bool // the copy does not continue the original's history
}

func (v *salvage) finish(ctx context.Context) (err error) {
	db, engine, err := v.open.directory(ctx, v.dir, false)
	if err != nil {
		v.reportLosses(integrity.SystemObjects)
		return fmt.Errorf("too much of the system catalog is lost: %w", err)
	}
	defer func() { err = cmp.Or(err, db.Close()) }()
	if v.merged, err = v.mergeGroups(ctx, db, engine.Objects()); err != nil {
		return err
	}
	stale := v.reportLosses(engine.Objects())
	files, err := db.CheckStreamFiles()
	if err != nil {
		return err
	}
	for _, damage := range files {
		v.report("%v: it held a commit for replication slots and the archive", damage)
	}
	if v.forked = v.lost || len(files) > 0 || member.Is(v.from) || member.LostAuthority(v.from) != nil; v.forked {
		if err := v.fork(ctx, db); err != nil {
			return err
		}
	}
	inconsistent := func(format string, args ...any) { v.report("inconsistent: "+format, args...) }
	if known, err := ownedStorages(db, engine); err == nil && v.lost { // before a rebuild drops storages
		if err := v.dropAgain(ctx, db, known); err != nil {
			return err
		} else if err := strays(ctx, db, known, inconsistent); err != nil {
			return err
		}
	}
	for _, o := range v.tables {
		if err := v.prune(ctx, db, engine, o); err != nil {
			inconsistent("the segments and large values of %s could not be checked: %v", o.Qualified(), err)
		}
	}
	for _, o := range stale {
		v.rebuild(ctx, engine, o)
	}
	if !v.lost {
		return nil
	}
	if err := CheckTables(ctx, engine, false, nil, func(string, float64) {}, inconsistent); err != nil {
		inconsistent("the copy could not be checked: %v", err)
	}
	return ctx.Err()
}

// reportLosses reports by object, and returns the derived data that has to be rebuilt.
func (v *salvage) reportLosses(objects integrity.Objects) (stale integrity.Objects) {
	for _, damage := range v.Corrected {
		v.report("corrected: one flipped bit in file %q at offset %d", damage.File, damage.Offset)
	}
	if v.Manifest != nil {
		v.lost = true
		v.report("%v\n  All data files in the directory were merged. Whether one is missing or obsolete cannot be told:"+
			"\n  in any table, rows may be missing, and deleted or rolled-back rows may be back.", v.Manifest)
	}
	if v.WAL != nil {
		v.lost = true
		v.report("%v\n  lost: the commits in the damaged part, and %d readable WAL records after it", v.WAL.CorruptionError, v.WAL.Records)
		for _, id := range slices.Sorted(maps.Keys(v.WAL.Writes)) {
			if id != id.Owner() {
				continue
			}
			if owner := objects.Between(id, id); len(owner) == 0 {
				v.report("  lost: %d row changes of a relation that those commits created", v.WAL.Writes[id])
			} else if !owner[0].Derived() {
				v.report("  lost: at least %d row changes of %s", v.WAL.Writes[id], owner[0].Qualified())
			}
		}
	}
	damaged := slices.Clone(v.merged)
	for _, id := range slices.Sorted(maps.Keys(v.Doubtful)) {
		for _, o := range objects.Between(id, id) {
			if damaged = append(damaged, o); !o.Derived() {
				v.report("uncertain: %d row versions of %s were kept, which may be of deleted or rolled-back rows", v.Doubtful[id], o.Qualified())
			}
		}
	}
	for _, b := range v.Blocks {
		damaged = append(damaged, v.reportBlock(objects, b)...)
	}
	for _, o := range objects {
		if o.Kind == integrity.Table && slices.Contains(damaged, o) {
			v.tables = append(v.tables, o)
		}
		source := func(d integrity.Object) bool {
			return d == o || d.Kind == integrity.Table && d.Database == o.Database && (d.Name == o.Table || d.Relation == o.Relation)
		}
		if o.Derived() && (v.readOnly || slices.ContainsFunc(damaged, source)) {
			o.Storage = 0 // a table's segments may be in several
			stale = sliceutil.AppendUnique(stale, o)
		}
	}
	return stale
}

func (v *salvage) reportBlock(objects integrity.Objects, b store.LostBlock) (affected integrity.Objects) {
	v.report("%v", b.CorruptionError)
	if affected = objects.Affected(b.CorruptionError); b.Start == nil && b.End == nil {
		v.lost = true
		v.report("  lost: its contents, which are unknown. A crash may also have left it unfinished.")
	}
	for _, o := range affected {
		switch {
		case o.Derived():
			continue
		case b.Entries > 0 && len(affected) == 1:
			v.report("  lost: %d row versions of %s", b.Entries, o.Qualified())
		case b.Entries > 0:
			v.report("  lost: up to %d row versions of %s", b.Entries, o.Qualified())
		default:
			v.report("  lost: an unknown number of row versions of %s", o.Qualified())
		}
		v.lost, v.readOnly = true, v.readOnly || o.Kind == integrity.System
	}
	return affected
}

// dropAgain drops the doubtful storages that no object has, since their range deletion was that of a drop.
func (v *salvage) dropAgain(ctx context.Context, db *txn.DB, known map[kv.StorageID]string) error {
	tx, end := kv.Begin(db, kv.TxnOptions{})
	defer end()
	for id := range v.Doubtful {
		if id = id.Owner(); known[id] == "" && id >= kv.FirstStorage && !db.Retains(id) {
			tx.DropStorage(id)
			known[id] = "dropped" // its rows stay until the next start
		}
	}
	_, err := tx.Commit(ctx)
	return err
}

// prune removes the rows of a damaged table that cannot be read whole.
func (v *salvage) prune(ctx context.Context, db kv.DB, engine *session.Engine, o integrity.Object) error {
	shared, err := engine.Catalog.Latest(0)
	if err != nil {
		return err
	}
	snapshot, err := engine.Catalog.Latest(shared.Find(desc.Lookup{Class: desc.ClassDatabase, Name: o.Database}).ID().OID)
	if err != nil {
		return err
	}
	t, err := table.Open(snapshot.Relation(o.Relation), snapshot)
	if err != nil {
		return err
	}
	s := db.NewSession()
	defer s.Close()
	tx := s.Begin(kv.TxnOptions{})
	defer tx.Rollback()
	switch lost, err := engine.Maintenance.Segments.Salvage(tx, o.Storage); {
	case err != nil:
		return err
	case lost < 0:
		v.report("lost: all compressed rows of %s", o.Qualified())
	case lost > 0:
		v.report("lost: %d compressed rows of %s", lost, o.Qualified())
	}
	rows, err := verify.PruneLargeValues(ctx, tx, t)
	if err != nil {
		return err
	}
	if rows > 0 {
		v.report("lost: %d rows of %s, whose large values are gone", rows, o.Qualified())
	}
	_, err = tx.Commit(ctx)
	return err
}

func (v *salvage) rebuild(ctx context.Context, engine *session.Engine, o integrity.Object) {
	s, err := superuserSession(engine, o.Database)
	if err == nil {
		defer s.Close()
		err = s.Rebuild(ctx, o)
	}
	if err != nil {
		v.lost = true
		v.report("could not rebuild %s, which may give wrong answers until it is dropped or rebuilt: %v", o.Qualified(), err)
	} else {
		v.report("rebuilt: %s", o.Qualified())
	}
}

// fork makes the copy a restored one, on a timeline of its own and without replication slots.
func (v *salvage) fork(ctx context.Context, db *txn.DB) error {
	for _, hold := range db.Stream().Holds() {
		if err := db.Stream().Release(hold.Name); err != nil {
			return err
		}
		if slot, is := strings.CutPrefix(hold.Name, kv.SlotHoldPrefix); is {
			v.report("dropped: replication slot %s", slot)
		}
	}
	next, err := identity.NextOID(db)
	if err != nil {
		return err
	}
	v.report("The copy is a standalone node with its archive off and its subscriptions paused. CALL datapunk.activate() puts it in service.")
	err = identity.Update(ctx, db, func(s *identity.State) error {
		s.Created, s.Fenced, s.Restored = time.Time{}, "", &identity.Restore{Source: v.from, Time: v.Newest.Time(), NextOID: next}
		return s.Fork(rand.Reader)
	})
	return cmp.Or(err, clusterconf.Cell.Store(ctx, db, clusterconf.State{}))
}

// copyConfiguration copies settings and certificates.
func (v *salvage) copyConfiguration() error {
	entries, err := os.ReadDir(v.from)
	for _, e := range entries {
		from, to := filepath.Join(v.from, e.Name()), filepath.Join(v.dir, e.Name())
		if info, _ := os.Stat(from); info == nil || !store.Configures(e.Name()) {
			continue
		} else if info.IsDir() {
			err = cmp.Or(err, os.CopyFS(to, os.DirFS(from)))
		} else {
			text, failed := os.ReadFile(from)
			err = cmp.Or(err, failed, durable.WriteFile(to, text, 0o600))
		}
	}
	if err != nil || !v.forked {
		return err
	}
	auto := filepath.Join(v.dir, config.AutoFile)
	settings, err := config.ReadFile(auto)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		v.report("lost: the settings of ALTER SYSTEM: %v", err)
	}
	set := func(name, value string) {
		settings = append(slices.DeleteFunc(settings, func(e config.Entry) bool { return e.Name == name }), config.Entry{Name: name, Value: value})
	}
	if set("datapunk.archive", ""); v.readOnly {
		set("default_transaction_read_only", "on")
		v.report("System data is lost, so the copy is not safe to write to, and starts read-only. Move its contents to a new node with pg_dump.")
	}
	return config.WriteFile(auto, settings)
}
