// Package exectest runs SQL through the binder, the planner and the executor without a node, for data-driven tests.
//
// It has one session of the superuser on an in-memory store. DDL, queries and changes work, with constraints and foreign keys.
// Triggers, sequences, users' functions and the system catalogs do not.
package exectest

import (
	"cmp"
	"strings"
	"testing"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/pgerr"
	"datapunk/planner/search"
	"datapunk/sql/function"
	"datapunk/sql/sqltest"
	"datapunk/sql/stmtenv/envtest"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// DB is a database. Each statement is a transaction of its own.
type DB struct {
	t   *testing.T
	env *envtest.Fixture
	// lastRow has the last row number of each storage.
	lastRow map[uint32]uint64
}

// New returns an empty database.
func New(t *testing.T) *DB {
	env := envtest.New(t)
	db := &DB{t: t, env: env, lastRow: map[uint32]uint64{}}
	env.Eval.Names, env.Eval.Runner = names{}, runner{db: db}
	return db
}

// names lets the details of errors show every column. Its other methods panic.
type names struct{ function.Names }

func (names) Readable(types.OID, int16) bool { return true }
func (names) Secured(types.OID) bool         { return false }

// RunFile runs the statements of a golden file (sqltest.Golden) in a new database.
func RunFile(t *testing.T, path string) { sqltest.Golden(t, path, New(t).Answer) }

// accessPaths are the planner options under which each query runs.
var accessPaths = []search.Options{
	{},
	{NoIndexScan: true, NoIndexOnlyScan: true, NoBitmapScan: true},
	{NoSeqScan: true, NoBitmapScan: true},
	{NoSeqScan: true, NoIndexScan: true, NoIndexOnlyScan: true},
}

// Answer runs a statement, and returns its rows, one on each line, or "ok", or its error's SQLSTATE and message. A SELECT runs
// with sequential, index and bitmap scans in turn, and the test fails if their answers differ.
func (db *DB) Answer(sql string) string {
	node := db.env.Parse(sql).Node
	answer := db.transact(sql, node, accessPaths[0])
	if node.GetSelectStmt() == nil {
		return answer
	}
	for i, options := range accessPaths[1:] {
		if other := db.transact(sql, node, options); other != answer {
			db.t.Errorf("%s\nwith access path %d:\n%s\nwith the planner's choice:\n%s", sql, i+1, other, answer)
		}
	}
	return answer
}

func (db *DB) transact(sql string, node *pg.Node, options search.Options) string {
	defer db.env.NextTxn()
	defer db.env.Txn.Rollback()
	s := &session{db: db, options: options}
	var rows []string
	err := s.run(sql, node, nil, func(row []*vector.Vector, i int) error {
		rows = append(rows, formatRow(db.env.Format(), row, i))
		return nil
	})
	if err == nil {
		err = db.env.CatalogChanges.Flush(db.t.Context())
	}
	if err == nil {
		_, err = db.env.Txn.Commit(db.t.Context())
	}
	if err != nil {
		e := pgerr.Of(err)
		return string(e.Code) + " " + e.Message
	}
	return cmp.Or(strings.Join(rows, "\n"), "ok")
}

// formatRow formats a row as psql -At does, but with NULL for nulls.
func formatRow(ctx *format.Context, row []*vector.Vector, i int) string {
	values := make([]string, len(row))
	for c, column := range row {
		values[c] = "NULL"
		if !column.Null(i) {
			values[c] = string(format.AppendText(nil, ctx, column, i))
		}
	}
	return strings.Join(values, "|")
}

// runner implements the methods of function.Runner that foreign keys use.
type runner struct {
	function.Runner
	db *DB
}

func (r runner) Query(sql string, params []*vector.Vector, each rowFunc) error {
	return (&session{db: r.db}).run(sql, r.db.env.Parse(sql).Node, params, each)
}

func (r runner) For(_ types.OID, sql string, params []*vector.Vector, each rowFunc) error {
	return r.Query(sql, params, each)
}
