package offline

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/crypt"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/kv/shard/placement"
	"datapunk/kv/store"
	"datapunk/kv/txn"
	"datapunk/server/maintenance/integrity"
	"datapunk/server/session"
)

// ErrRunning is returned by Check for the directory of a running node, after it has verified the checksums.
var ErrRunning = errors.New("a node is running on the directory, so only its files were checked: check --url also checks its tables")

// Check verifies a data directory without writing to it: the checksums and key order of all files, every index against its table,
// foreign keys, and that each storage belongs to an object of a catalog. step gets what is being done and how far it is, 0 to 1.
// report is called for each fault.
func Check(ctx context.Context, open Opener, data string, step func(what string, share float64), report func(format string, args ...any)) error {
	if err := cmp.Or(isDataDirectory(data), crypt.CheckMounted(ctx, data)); err != nil {
		return err
	}
	release, err := store.LockShared(data)
	running := errors.Is(err, kv.ErrInUse)
	if err == nil {
		defer release()
	} else if !running {
		return err
	}
	found, err := store.CheckFiles(ctx, data, func(share float64) { step("verifying checksums", share) })
	others, also := CheckOtherFiles(data)
	replicas, groupsErr := checkGroups(ctx, data, running, step)
	found = slices.Concat(found, others, replicas)
	reportFiles := func(objects integrity.Objects) {
		for _, damage := range found {
			report("%s", objects.Describe(damage))
		}
		found = nil
	}
	defer reportFiles(nil) // if the catalog cannot be read
	if err := cmp.Or(err, also, groupsErr); err != nil || running {
		return cmp.Or(err, ErrRunning)
	}
	shadow, remove, err := makeShadow(data)
	if err != nil {
		return err
	}
	defer remove()
	db, engine, err := open.directory(ctx, shadow, true)
	if errors.Is(err, kv.ErrCorrupt) && len(found) > 0 {
		return errors.New("the damage keeps the store from opening, so its tables were not checked: restore a backup, or run datapunk salvage")
	} else if err != nil {
		return err
	}
	defer db.Close()
	if others, err = db.CheckStreamFiles(); err != nil {
		return err
	}
	found = append(found, others...)
	reportFiles(engine.Objects())
	return checkContents(ctx, db, engine, step, report)
}

func isDataDirectory(data string) error {
	_, err := os.Stat(filepath.Join(data, "rows"))
	if _, format := os.Stat(filepath.Join(data, "FORMAT")); format == nil {
		return nil
	} else if errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("%s is not a Datapunk data directory", data)
	}
	return err
}

// checkContents verifies a store that nobody else uses. Damaged files have been reported already.
func checkContents(ctx context.Context, db *txn.DB, engine *session.Engine, step func(string, float64), report func(string, ...any)) error {
	host := isolatedHost(engine)
	defer host.Close()
	engine.Host = host
	unreported := func(err error) error {
		if _, inFile := errors.AsType[*kv.CorruptionError](err); inFile {
			return nil
		}
		return err
	}
	if err := unreported(db.Verify(ctx, func(share float64) { step("reading", share) })); err != nil && ctx.Err() == nil {
		report("%v", err)
	}
	placed, err := shard.ReadPlacement(ctx, db)
	if unreported(err) != nil {
		return err
	}
	if err := CheckTables(ctx, engine, false, placed, step, report); err != nil {
		return err
	}
	step("looking for strays", 0)
	known, err := ownedStorages(db, engine)
	if err != nil {
		return err
	}
	if err = unreported(strays(ctx, db, known, report)); err == nil && len(placed.Groups(0)) > 1 {
		return ErrPlaced
	}
	return err
}

func superuserSession(engine *session.Engine, database string) (*session.Session, error) {
	shared, err := engine.Catalog.Latest(0)
	if err != nil {
		return nil, err
	}
	role := shared.Role(desc.Superuser)
	if role == nil {
		return nil, errors.New("the catalog lacks the bootstrap superuser")
	}
	return engine.New(role.Name, database, map[string]string{"application_name": "check", "statement_timeout": "0",
		"default_transaction_isolation": "read committed"})
}

// CheckTables compares the tables of all databases with their indexes and column segments. An engine that cannot reach the
// data groups comes with its placement, and databases with shards there are skipped.
func CheckTables(ctx context.Context, engine *session.Engine, online bool, unreachable *placement.Map, step func(string, float64), report func(string, ...any)) error {
	shared, err := engine.Catalog.Latest(0)
	if err != nil {
		return err
	}
	for o := range shared.All(desc.ClassDatabase) {
		d := o.(*desc.Database)
		if d.NoConnect || len(unreachable.Groups(uint32(d.OID))) > 1 {
			continue
		}
		s, err := superuserSession(engine, d.Name)
		if err != nil {
			return fmt.Errorf("database %s: %w", d.Name, err)
		}
		err = s.Maintenance().Check(ctx, online, func(table string) { step("checking "+d.Name+"."+table, 0) },
			func(format string, args ...any) { report("database %s: %s", d.Name, fmt.Sprintf(format, args...)) })
		if s.Close(); err != nil {
			return err
		}
	}
	return nil
}

// ownedStorages returns the storages that belong to an object, with its name.
func ownedStorages(db kv.DB, engine *session.Engine) (map[kv.StorageID]string, error) {
	known := map[kv.StorageID]string{}
	for _, id := range engine.Maintenance.SegmentStorages() {
		known[id] = "segments"
	}
	for _, p := range db.Prepared() {
		for _, id := range p.Storages {
			known[id] = p.Name
		}
	}
	shared, err := engine.Catalog.Latest(0)
	if err != nil {
		return nil, err
	}
	for d := range shared.All(desc.ClassDatabase) {
		own, err := engine.Catalog.Latest(d.ID().OID)
		if err != nil {
			return nil, err
		}
		for o := range own.All(desc.ClassRelation) {
			if r := o.(*desc.Relation); r.OID >= desc.FirstUser && r.HasStorage() {
				known[kv.StorageID(r.Storage)] = r.Name
			}
		}
	}
	return known, nil
}

// strays finds storages that no object has and no commit or branch retains, by a seek to the end of each.
func strays(ctx context.Context, db *txn.DB, known map[kv.StorageID]string, report func(format string, args ...any)) error {
	t, end := kv.Begin(db, kv.TxnOptions{ReadOnly: true})
	defer end()
	for next := kv.FirstStorage; next != 0; {
		if _, ok := known[next]; ok { // if it is compressed, it may be damaged, and a scan would end with it
			next++
			continue
		}
		scan := t.LatestScan(kv.Span{Start: kv.StoragePrefix(nil, next)}, kv.ScanOptions{Limit: 1})
		var b kv.Batch
		err := scan.Next(ctx, &b, 1)
		scan.Close()
		if err != nil {
			return err
		}
		if b.Len() == 0 || len(b.Key(0)) < 4 {
			return nil
		}
		id := kv.StorageID(binary.BigEndian.Uint32(b.Key(0)))
		if _, ok := known[id.Owner()]; !ok && !db.Retains(id) {
			report("storage %d has rows and belongs to no object", id)
		}
		next = id + 1
	}
	return nil
}
