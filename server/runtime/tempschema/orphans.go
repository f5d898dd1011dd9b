package tempschema

import (
	"context"
	"strconv"
	"strings"
	"sync"
	"time"

	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/executor/ddl"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/function"
	"datapunk/types"
)

// Orphans are the temporary schemas that a crash or a former leader has left.
type Orphans struct {
	db      kv.DB
	store   *store.Store
	orphans []orphan
	pids    sync.Map // in their names
}

// orphan is a temporary schema that a crash has left.
type orphan struct {
	database types.OID
	schema   *desc.Schema
}

// orphanTimeout is how long dropping one may take: a prepared transaction can hold a lock
// that it needs, for days.
const orphanTimeout = time.Second

// Find finds the temporary relations that a crash or another leader has left.
func (e *Orphans) Find(db kv.DB, catalogs *store.Store) error {
	e.db, e.store = db, catalogs
	for _, d := range e.store.Databases(func(_ *desc.Database, m *store.Summary) bool { return m.TempSchemas }) {
		snapshot, err := e.store.Latest(d.OID)
		if err != nil {
			return err
		}
		for o := range snapshot.All(desc.ClassSchema) {
			if o := o.(*desc.Schema); o.Temp {
				e.orphans = append(e.orphans, orphan{d.OID, o})
			}
		}
	}
	for _, o := range e.orphans { // no new session may want the name
		if n, err := strconv.Atoi(strings.TrimPrefix(o.schema.Name, Prefix)); err == nil {
			e.pids.Store(int32(n), true)
		}
	}
	return nil
}

// Has reports whether a PID is in the name of an orphan. New sessions need others.
func (e *Orphans) Has(pid int32) bool {
	_, found := e.pids.Load(pid)
	return found
}

// Drop drops the orphans. Locked ones are left for the next call.
func (e *Orphans) Drop(ctx context.Context) error {
	var left []orphan
	for i, o := range e.orphans {
		if _, err := e.store.Latest(o.database); pgerr.Is(err, pgerr.UndefinedDatabase) {
			continue // gone with its database
		}
		patient, cancel := context.WithTimeout(function.Pinned(ctx), orphanTimeout)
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

func (e *Orphans) dropOrphan(ctx context.Context, o orphan) error {
	txn, end := kv.Begin(e.db, kv.TxnOptions{})
	defer end()
	if err := ddl.DropSchema(ctx, e.store, o.database, txn, o.schema.ID()); err != nil {
		return err
	}
	_, err := txn.Commit(ctx)
	return err
}
