package admin

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/executor/ddl"
	"datapunk/ext"
	"datapunk/ext/datapunk"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/server/backup"
	"datapunk/server/pgwire/client"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// recoveryTarget validates the arguments of a restore, and returns its point in time.
func (a *Admin) recoveryTarget(args datapunk.Restore) (at backup.Moment, err error) {
	if args.Source != "" {
		err = a.requireSuperuser("restore from a named source") // its catalog is trusted
	}
	if at.Time = args.AsOf; err != nil || at.Time.IsZero() {
		return at, err
	}
	return at, at.CheckPast(a.node.Backups.Clock.Now())
}

// restoreNode restores a temporary node from a target.
func (a *Admin) restoreNode(source string, at backup.Moment) (then Store, done func(), err error) {
	if a.env.ReadOnly {
		return then, nil, pgerr.New(pgerr.ReadOnlySqlTransaction, "cannot execute a restore in a read-only transaction")
	}
	t, err := a.target(source)
	if err != nil {
		return then, nil, err
	}
	// For any other moment, the restore itself finds out whether the archive has it.
	err = a.node.Backups.Flush(a.ctx)
	if err != nil && a.ctx.Err() == nil && at.Time.IsZero() && at.Before == 0 && (source == "" || source == setting.Archive.In(a.node.Settings)) {
		return then, nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "the newest commits are not in the archive: %v", err).
			WithHint("Give as_of a time up to archived_through of datapunk.archive_status.")
	}
	then, r, done, err := a.node.Backups.RestoreNode(a.ctx, t, at)
	if err == nil {
		a.inform("NOTICE", "restored from %s with %d commits of the archive, up to %s", r.Backup.Name, r.Commits, r.Last.UTC().Format(timeLayout))
		for _, doubt := range r.Doubts {
			a.env.Notice(&pgerr.Error{Severity: "WARNING", Code: pgerr.Warning, Message: doubt.Message, Detail: doubt.Detail, Hint: doubt.Hint})
		}
	}
	return then, done, targetError(a.ctx, t, err)
}

// RestoreDatabase implements datapunk.Admin.
func (a *Admin) RestoreDatabase(args datapunk.Restore) error {
	name := cmp.Or(args.NewName, args.Name)
	at, err := a.recoveryTarget(args)
	if err == nil {
		err = cmp.Or(a.requireSuperuser("restore a database"), a.env.PreventInBlock("datapunk.restore_database"))
	}
	if err != nil {
		return err
	}
	if now, err := a.env.Catalog(); err != nil {
		return err
	} else if now.Find(desc.Lookup{Class: desc.ClassDatabase, Name: name}) != nil { // before all the work
		return pgerr.Newf(pgerr.DuplicateDatabase, "database \"%s\" already exists", name).WithHint("Give it a new_name.")
	}
	then, done, err := a.restoreNode(args.Source, at)
	if err != nil {
		return err
	}
	defer done()
	if err := then.DropTempTables(a.ctx); err != nil {
		return err
	}
	shared, err := then.Catalog.Latest(0)
	if err != nil {
		return err
	}
	d, _ := shared.Find(desc.Lookup{Class: desc.ClassDatabase, Name: args.Name}).(*desc.Database)
	if d == nil {
		return pgerr.Newf(pgerr.UndefinedDatabase, "database \"%s\" did not exist then", args.Name)
	}
	if err := a.prepareRestored(then, d.OID, 0); err != nil {
		return err
	}
	source := ddl.Source{}
	if source.Catalog, err = then.Catalog.Latest(d.OID); err != nil {
		return err
	}
	reader := then.DB.NewSession()
	defer reader.Close()
	source.Txn = reader.Begin(kv.TxnOptions{ReadOnly: true})
	w, err := a.env.CatalogWriter()
	if err != nil {
		return err
	}
	roles, err := then.rolesOf(a.ctx, d)
	if err != nil {
		return err
	}
	return a.env.DDL(a.ctx, w).RestoreDatabase(format.ClipName(name), source, roles)
}

// prepareRestored runs the extensions' BeforeRestore in a temporary node.
func (a *Admin) prepareRestored(then Store, database, table types.OID) error {
	r, err := then.OpenReader(database, 0, `"$user", public`)
	if err != nil {
		return err
	}
	defer r.Close()
	r.Attach(&client.Local{})
	return r.Do(a.ctx, func(restored ext.Session) error {
		for _, e := range ext.All() {
			if e.BeforeRestore == nil {
				continue
			}
			if err := e.BeforeRestore(a.env.ExtensionSession, restored, table); err != nil {
				return err
			}
		}
		return nil
	})
}

// rolesOf lists the roles that a database and its objects name.
func (s Store) rolesOf(ctx context.Context, d *desc.Database) (roles []types.OID, err error) {
	r, err := s.OpenReader(d.OID, 0, "pg_catalog")
	if err != nil {
		return nil, err
	}
	defer r.Close()
	rows, err := queryTexts(ctx, r, fmt.Sprintf("SELECT DISTINCT refobjid::text FROM pg_shdepend WHERE refclassid = 'pg_authid'::regclass AND "+
		"(dbid = %d OR classid = 'pg_database'::regclass AND objid = %[1]d)", d.OID))
	for _, row := range rows {
		oid, _ := strconv.ParseUint(row[0], 10, 32)
		roles = append(roles, types.OID(oid))
	}
	return roles, err
}

// RestoreTable implements datapunk.Admin.
func (a *Admin) RestoreTable(args datapunk.Restore) error {
	at, err := a.recoveryTarget(args)
	if err != nil {
		return err
	}
	var kept kv.Timestamp
	if !at.Time.IsZero() {
		kept = kv.TimestampOf(at.Time)
	}
	return a.restoreTable(args, kept, at)
}

func (a *Admin) restoreTable(args datapunk.Restore, kept kv.Timestamp, at backup.Moment) error {
	from, done, err := a.pastReader(kept, args.Source, at)
	if err != nil {
		return err
	}
	defer done()
	found, err := queryTexts(a.ctx, from, "SELECT "+format.QuoteLiteral(args.Name)+"::pg_catalog.regclass::pg_catalog.oid::pg_catalog.text")
	if err != nil {
		return err
	}
	oid, _ := strconv.ParseUint(found[0][0], 10, 32)
	if args.Source == "" && a.needsArchive(kept, types.OID(oid)) {
		return a.restoreTable(args, 0, at)
	}
	return a.recreateTable(from, types.OID(oid), args.NewName, args.AcceptLoss)
}

// needsArchive reports whether there is an archive, and a table may have been distributed at a timestamp that the store still has.
// Only the meta group keeps history.
func (a *Admin) needsArchive(kept kv.Timestamp, table types.OID) (placed bool) {
	if kept == 0 || setting.Archive.In(a.node.Settings) == "" {
		return false
	}
	database := a.env.Database.OID
	_ = a.node.ReadAt(kept, func(then kv.View) error { // the read of the table reports an error
		m, err := shard.PlacementIn(a.ctx, then)
		if err != nil || !m.Has(uint32(database)) {
			return err
		}
		o, err := store.ObjectIn(a.ctx, then, database, desc.ID{Class: desc.ClassRelation, OID: table})
		r, _ := o.(*desc.Relation)
		placed = m.Places(uint32(database), uint32(table)) || r != nil && !r.HasStorage()
		return err
	})
	return placed
}

// pastTables is a Reader of the current database.
type pastTables struct {
	Reader
	// temporary is the restored node that it reads, or nil for the history of this one.
	temporary *Store
}

// pastReader opens a session on the current database as it was: at a timestamp if the store still has that, else
// by point-in-time recovery from a target.
func (a *Admin) pastReader(kept kv.Timestamp, source string, at backup.Moment) (r pastTables, done func(), err error) {
	then, remove := a.node.Store, func() {}
	if kept == 0 || source != "" || a.node.ReadAt(kept, func(kv.View) error { return nil }) != nil {
		if then, remove, err = a.restoreNode(source, at); err != nil {
			return r, nil, err
		}
		kept, r.temporary = 0, &then
	}
	path := a.env.PathNames()
	for i := range path {
		path[i] = format.QuoteIdent(path[i])
	}
	if r.Reader, err = then.OpenReader(a.env.Database.OID, kept, strings.Join(path, ", ")); err != nil {
		remove()
		return r, nil, err
	}
	return r, func() { r.Close(); remove() }, nil
}

// queryTexts runs a query whose columns are texts.
func queryTexts(ctx context.Context, r Reader, sql string) (rows [][]string, err error) {
	r.Attach(&client.Local{OnBatch: func(b *vector.Batch) error {
		for k := range b.Rows() {
			row := make([]string, len(b.Cols))
			for i, v := range b.Cols {
				if !v.Null(b.Row(k)) {
					row[i] = string(v.Bytes(b.Row(k)))
				}
			}
			rows = append(rows, row)
		}
		return nil
	}})
	if err = r.Simple(ctx, sql); err != nil {
		e := pgerr.Of(err)
		e.Position = 0 // within a text that the user never saw
		return nil, e
	}
	return rows, nil
}
