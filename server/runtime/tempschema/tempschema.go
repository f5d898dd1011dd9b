// Package tempschema manages a session's temporary schema, its ON COMMIT actions, and the cleanup of schemas that a crash has
// orphaned.
package tempschema

import (
	"context"
	"strconv"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/executor/ddl"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/server/monitor/tablestats"
	"datapunk/sql/logical"
	"datapunk/sql/stmtenv"
	"datapunk/types"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	DDL func(ctx context.Context, w catalog.Writer) *ddl.Executor
}

// Schema is the temporary schema of one session, pg_temp_N. It is created on first use and dropped with the session.
type Schema struct {
	env *Env
	oid types.OID
}

// New returns the Schema of a session, without creating it.
func New(env *Env) Schema { return Schema{env: env} }

// For returns the same schema for a dry run of the session.
func (t *Schema) For(env *Env) Schema { return Schema{env: env, oid: t.oid} }

// OID returns the OID reserved for the schema, or 0 if it was never created.
func (t *Schema) OID() types.OID { return t.oid }

// Prefix starts the name of every temporary schema.
const Prefix = "pg_temp_"

// Find finds the session's temporary schema, 0 if there is none.
func (t *Schema) Find(find func(types.OID) *desc.Schema) types.OID {
	if t.oid != 0 && find(t.oid) != nil {
		return t.oid
	}
	return 0
}

// Create makes sure that the session has a temporary schema.
func (t *Schema) Create(ctx context.Context) (types.OID, error) {
	if t.env.Restricted() {
		return 0, pgerr.New(pgerr.InsufficientPrivilege, "cannot create temporary table within security-restricted operation")
	}
	w, err := t.env.CatalogWriter()
	if err != nil {
		return 0, err
	}
	if oid := t.Find(w.Snapshot().Schema); oid != 0 {
		return oid, nil
	}
	d, _ := w.Snapshot().Get(desc.ClassDatabase, t.env.Database.OID).(*desc.Database)
	if held, _ := privilege.Database(d).Held(w.Snapshot(), t.env.User.OID); held&desc.Temporary == 0 {
		return 0, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to create temporary tables in database \"%s\"", d.Name)
	}
	if t.oid == 0 { // else it keeps its OID, since a rollback may bring back the one that was discarded
		if t.oid, err = w.NewOID(ctx); err != nil {
			return 0, err
		}
	}
	// The bootstrap superuser owns it, so the user's other sessions have no access.
	return t.oid, w.Put(ctx, &desc.Schema{OID: t.oid, Name: Prefix + strconv.Itoa(int(t.env.PID)), Owner: desc.Superuser, Temp: true})
}

// PreCommit runs the ON COMMIT actions. written has an entry for each storage whose rows the transaction has changed.
func (t *Schema) PreCommit(ctx context.Context, written []tablestats.Delta) error {
	if t.oid == 0 {
		return nil
	}
	redefined := t.env.CatalogChanges != nil && t.env.CatalogChanges.Touches(t.oid)
	if !redefined && len(written) == 0 {
		return nil
	}
	snapshot, err := t.env.Catalog()
	if err != nil || snapshot.Schema(t.oid) == nil {
		return err
	}
	var drop []desc.ID
	var empty []types.OID
	if redefined {
		for _, id := range snapshot.Dependents(desc.ID{Class: desc.ClassSchema, OID: t.oid}) {
			switch r := snapshot.Relation(id.OID); {
			case id.Class != desc.ClassRelation || r == nil:
			case r.OnCommit == 'D':
				drop = append(drop, r.ID())
			case r.OnCommit == 'd':
				empty = append(empty, r.OID)
			}
		}
	} else { // the other tables have been empty since the last commit
		for _, delta := range written {
			if r := snapshot.RelationByStorage(delta.Storage); r != nil && r.Schema == t.oid && r.OnCommit == 'd' {
				empty = sliceutil.AppendUnique(empty, r.OID)
			}
		}
	}
	if drop == nil && empty == nil {
		return nil
	}
	w, err := t.env.CatalogWriter()
	if err != nil {
		return err
	}
	x := t.env.DDL(ctx, w)
	x.Notice, x.User = func(*pgerr.Error) {}, desc.Superuser // the tables may be another role's than the present one
	if drop != nil {
		if err := x.Run(&logical.Drop{What: "TABLE", Objects: drop, Cascade: true}); err != nil {
			return err
		}
	}
	for _, oid := range empty {
		if w.Snapshot().Relation(oid) == nil {
			continue // dropped with its parent
		}
		if err := checkTruncatable(w.Snapshot(), oid); err != nil {
			return err
		}
		if err := x.TruncateStorage(oid); err != nil {
			return err
		}
	}
	return nil
}

// Drop drops the session's temporary relations.
func (t *Schema) Drop(ctx context.Context) error {
	if t.oid == 0 {
		return nil
	}
	t.env.Begin()
	if snapshot, err := t.env.Catalog(); err != nil || snapshot.Schema(t.oid) == nil {
		return err
	}
	w, err := t.env.CatalogWriter()
	if err != nil {
		return err
	}
	x := t.env.DDL(ctx, w)
	x.Notice, x.User = func(*pgerr.Error) {}, desc.Superuser
	return x.Run(&logical.Drop{What: "SCHEMA", Objects: []desc.ID{{Class: desc.ClassSchema, OID: t.oid}}, Cascade: true})
}

// UsedByTxn reports whether the transaction has used the session's temporary objects: it has changed them, or holds a lock on one.
func (t *Schema) UsedByTxn(locker kv.SessionID) (bool, error) {
	if t.oid == 0 {
		return false, nil
	}
	if t.env.CatalogChanges != nil && t.env.CatalogChanges.Touches(t.oid) {
		return true, nil
	}
	snapshot, err := t.env.Catalog()
	if err != nil {
		return false, err
	}
	for _, l := range t.env.DB.Locks() {
		if l.Session == locker && l.Kind == kv.RelationLock && types.OID(l.Object.Class) == desc.ClassRelation {
			if r := snapshot.Relation(types.OID(l.Object.Object)); r != nil && r.Schema == t.oid {
				return true, nil
			}
		}
	}
	return false, nil
}

// checkTruncatable rejects ON COMMIT DELETE ROWS for a table that is referenced by one that keeps its rows.
func checkTruncatable(snapshot catalog.Snapshot, table types.OID) error {
	r := snapshot.Relation(table)
	for _, oid := range r.References {
		if child := snapshot.Relation(oid); child != nil && child.OnCommit != 'd' {
			return pgerr.New(pgerr.FeatureNotSupported, "unsupported ON COMMIT and foreign key combination").
				WithDetail("Table \"%s\" references \"%s\", but they do not have the same ON COMMIT setting.", child.Name, r.Name)
		}
	}
	return nil
}
