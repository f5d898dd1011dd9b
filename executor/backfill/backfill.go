// Package backfill does the part of DDL that reads or writes every row: index builds, table rewrites, validation of
// CHECK constraints and copies of storages. It reads the latest committed rows and writes by bulk load, within the
// caller's transaction. The caller checks privileges and holds the locks that keep writers out; only BuildConcurrently
// and the copies of an online rewrite allow writers.
package backfill

import (
	"context"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/distribution"
	"datapunk/executor/tally"
	"datapunk/index/column"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/bind"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
)

// Runner runs backfills in one transaction.
type Runner struct {
	Context  context.Context
	Txn      kv.Txn
	Writer   Catalog
	Env      *function.Env
	Counters Counters
	// Binder returns a new binder for stored expressions, with the current catalog and user.
	Binder func() *bind.Binder
	// ForOwner makes functions run as the owner of a table until restore is called.
	ForOwner    func(owner types.OID) (restore func())
	LockTimeout int64 // ms
	MemoryLimit int64 // in bytes, for all statements of the node
	Tally       *tally.Session
	Progress    *tally.Progress
	Indexing    int // the command that pg_stat_progress_create_index shows
	// Segments returns the column segments of a table that a view may read, or nil. If it is nil itself, index builds
	// read the stored rows.
	Segments func(*desc.Relation, kv.View) *column.Table
	// Online is not nil during an online table rewrite. Rewrite then only records its work, so that the rows can be
	// copied later without blocking writers.
	Online *Online

	pass compressionPass // zero unless Compress rewrites the table
}

// Catalog is the transaction's catalog.
type Catalog interface {
	Snapshot() catalog.Snapshot
	Put(context.Context, desc.Object) error
	NewOID(context.Context) (types.OID, error)
}

// Counters allocates row numbers and maintains row counts for the new storage of a rewritten table. Only Rewrite uses
// it.
type Counters interface {
	// NextRow allocates count row numbers and returns the first.
	NextRow(ctx context.Context, storage uint32, count uint64) (uint64, error)
	RowCount(storage uint32, inserted, updated, deleted int64)
}

// Placer returns a distribution.Placer, which assigns new tables and indexes to Raft groups, for the current catalog.
func (x *Runner) Placer() distribution.Placer {
	c := x.Writer.Snapshot()
	return distribution.Placer{Context: x.Context, Txn: x.Txn, Wait: kv.Wait{Timeout: x.LockTimeout}, Catalog: c, Database: c.Database(), NewOID: x.Writer.NewOID}
}

// QualifiedName returns the quoted schema and name of a relation.
func (x *Runner) QualifiedName(r *desc.Relation) string {
	name := format.QuoteIdent(r.Name)
	if s := x.Writer.Snapshot().Schema(r.Schema); s != nil {
		return format.QuoteIdent(s.Name) + "." + name
	}
	return name
}

// TableError sets the schema and table fields of an error, and returns it.
func (x *Runner) TableError(r *desc.Relation, e *pgerr.Error) *pgerr.Error {
	if s := x.Writer.Snapshot().Schema(r.Schema); s != nil {
		e.Schema = s.Name
	}
	e.Table = r.Name
	return e
}
