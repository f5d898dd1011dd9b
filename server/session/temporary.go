package session

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/executor/ddl"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
)

// A session's temporary relations are in a schema of its own, pg_temp_N, which is made
// with the first of them and dropped with the session; what a crash leaves is dropped
// at the next start.

const tempPrefix = "pg_temp_"

// temporary finds the session's temporary schema, 0 if there is none.
func (s *Session) temporary(find func(types.OID) *desc.Schema) types.OID {
	if s.tempSchema != 0 && find(s.tempSchema) != nil {
		return s.tempSchema
	}
	return 0
}

// makeTemporary makes sure that the session has a temporary schema.
func (s *Session) makeTemporary(ctx context.Context) (types.OID, error) {
	if s.acting == restricted {
		return 0, pgerr.Newf(pgerr.InsufficientPrivilege, "cannot create temporary table within %s", restricted)
	}
	w, err := s.changes()
	if err != nil {
		return 0, err
	}
	if oid := s.temporary(w.Snapshot().Schema); oid != 0 {
		return oid, nil
	}
	d, _ := w.Snapshot().Get(desc.ClassDatabase, s.database.OID).(*desc.Database)
	if held, _ := privilege.Database(d).Held(w.Snapshot(), s.user.OID); held&desc.Temporary == 0 {
		return 0, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to create temporary tables in database \"%s\"", d.Name)
	}
	if s.tempSchema == 0 { // else it keeps its OID, since a rollback may bring back the one that was discarded
		if s.tempSchema, err = w.NewOID(ctx); err != nil {
			return 0, err
		}
	}
	// It is the system's: others of the user's sessions are strangers there.
	return s.tempSchema, w.Put(ctx, &desc.Schema{OID: s.tempSchema, Name: tempPrefix + strconv.Itoa(int(s.pid)), Owner: desc.Superuser, Temp: true})
}

// endTemporary does what ON COMMIT says of the session's temporary tables.
func (s *Session) endTemporary(ctx context.Context) error {
	if s.tempSchema == 0 {
		return nil
	}
	snapshot, err := s.snapshot()
	if err != nil || snapshot.Schema(s.tempSchema) == nil {
		return err
	}
	var drop []desc.ID
	var empty []types.OID
	for _, id := range snapshot.Dependents(desc.ID{Class: desc.ClassSchema, OID: s.tempSchema}) {
		if r := snapshot.Relation(id.OID); id.Class == desc.ClassRelation && r != nil {
			switch r.OnCommit {
			case 'D':
				drop = append(drop, r.ID())
			case 'd':
				empty = append(empty, r.OID)
			}
		}
	}
	if drop == nil && empty == nil {
		return nil
	}
	w, err := s.changes()
	if err != nil {
		return err
	}
	x := s.ddl(ctx, w)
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
		if err := emptiable(w.Snapshot(), oid, empty); err != nil {
			return err
		}
		if err := x.Empty(oid); err != nil {
			return err
		}
	}
	return nil
}

// dropTemporary drops the session's temporary relations.
func (s *Session) dropTemporary(ctx context.Context) error {
	if s.tempSchema == 0 {
		return nil
	}
	s.begin()
	if snapshot, err := s.snapshot(); err != nil || snapshot.Schema(s.tempSchema) == nil {
		return err
	}
	w, err := s.changes()
	if err != nil {
		return err
	}
	x := s.ddl(ctx, w)
	x.Notice, x.User = func(*pgerr.Error) {}, desc.Superuser
	return x.Run(&logical.Drop{What: "SCHEMA", Objects: []desc.ID{{Class: desc.ClassSchema, OID: s.tempSchema}}, Cascade: true})
}

// orphan is a temporary schema that a crash has left.
type orphan struct {
	database types.OID
	schema   *desc.Schema
}

// orphanPatience is how long dropping one may take: a prepared transaction can hold a lock
// that it needs, for days.
const orphanPatience = time.Second

// FindOrphans finds the temporary relations that a crash or another leader has left.
func (e *Engine) FindOrphans() error {
	shared, err := e.Catalog.Latest(0)
	if err != nil {
		return err
	}
	for d := range shared.All(desc.ClassDatabase) {
		snapshot, err := e.Catalog.Latest(d.ID().OID)
		if err != nil {
			return err
		}
		for o := range snapshot.All(desc.ClassSchema) {
			if o := o.(*desc.Schema); o.Temp {
				e.orphans = append(e.orphans, orphan{d.ID().OID, o})
			}
		}
	}
	for _, o := range e.orphans { // no new session may want the name
		if n, err := strconv.Atoi(strings.TrimPrefix(o.schema.Name, tempPrefix)); err == nil {
			e.orphaned.Store(max(e.orphaned.Load(), int32(n)))
			e.PIDs.Add(max(int32(n)-firstPID-e.PIDs.Load(), 0))
		}
	}
	return nil
}

// Orphaned tells whether a session of a number could meet an orphan of its name.
func (e *Engine) Orphaned(pid int32) bool { return pid <= e.orphaned.Load() }

// DropOrphans drops what temporary schemas of the time before the start are still there. It
// leaves those that are locked to the next call.
func (e *Engine) DropOrphans(ctx context.Context) error {
	var left []orphan
	for i, o := range e.orphans {
		if _, err := e.Catalog.Latest(o.database); err != nil {
			continue // gone with its database
		}
		patient, cancel := context.WithTimeout(function.Pinned(ctx), orphanPatience)
		err := e.dropOrphan(patient, o)
		late := patient.Err() != nil && ctx.Err() == nil
		cancel()
		switch {
		case err == nil:
		case late:
			left = append(left, o)
		default:
			e.orphans = append(left, e.orphans[i:]...)
			return err
		}
	}
	e.orphans = left
	return nil
}

func (e *Engine) dropOrphan(ctx context.Context, o orphan) error {
	k := e.DB.NewSession()
	defer k.Close()
	txn := k.Begin(kv.TxnOptions{})
	defer txn.Rollback()
	w, err := e.Catalog.Begin(o.database, txn)
	if err != nil {
		return err
	}
	x := &ddl.Executor{Context: ctx, Txn: txn, Writer: w, Database: o.database, User: desc.Superuser, Notice: func(*pgerr.Error) {}}
	if err := x.Careful().Run(&logical.Drop{What: "SCHEMA", Objects: []desc.ID{o.schema.ID()}, Cascade: true}); err != nil {
		return err
	}
	_, err = txn.Commit(ctx)
	return err
}

// emptiable refuses to empty a table to which another one refers that is not among those to be emptied.
func emptiable(snapshot catalog.Snapshot, table types.OID, all []types.OID) error {
	r := snapshot.Relation(table)
	for _, oid := range r.References {
		if child := snapshot.Relation(oid); child != nil && !slices.Contains(all, child.OID) {
			return pgerr.New(pgerr.FeatureNotSupported, "unsupported ON COMMIT and foreign key combination").
				WithDetail("Table \"%s\" references \"%s\", but they do not have the same ON COMMIT setting.", child.Name, r.Name)
		}
	}
	return nil
}
