// Package sqltest lets tests of sql's packages bind statements over a few tables, without a server.
package sqltest

import (
	"strings"
	"testing"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/stat"
	"datapunk/catalog/store"
	"datapunk/catalog/system"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/kv/kvtest"
	"datapunk/sql/bind"
	"datapunk/sql/builtin"
	"datapunk/sql/deparse"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/format"
)

// World is a database with some tables.
type World struct {
	Snapshot  catalog.Snapshot
	Functions *function.Registry
	Env       *function.Env

	session kv.Session
	store   catalog.Store
}

// New makes a database with tables, each given as "name(column type, column type not null)". Types have PostgreSQL's own names, as int4.
// "index name(column, column)", "unique name(column)" and "primary name(column)" add a B-tree index to the table before them.
func New(t testing.TB, tables ...string) *World {
	t.Helper()
	ctx, db := t.Context(), kvtest.New()
	must := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	session := db.NewSession()
	txn := session.Begin(kv.TxnOptions{})
	objects, err := store.Open(ctx, db, system.Objects(), system.Domains()...)
	must(err)
	list := []desc.Object{&desc.Schema{OID: types.Public, Name: "public", Owner: desc.Superuser}}
	var last *desc.Relation
	for i, text := range tables {
		oid := types.OID(20000 + 10*i)
		if kind, rest, _ := strings.Cut(text, " "); kind == "index" || kind == "unique" || kind == "primary" {
			list = append(list, index(last, oid, rest, kind))
			continue
		}
		last = table(t, oid, text)
		list = append(list, last)
	}
	must(objects.Bootstrap(ctx, txn, map[types.OID][]desc.Object{desc.PostgresDatabase: list,
		0: {&desc.Role{OID: desc.Superuser, Name: "postgres", Superuser: true}, &desc.Database{OID: desc.PostgresDatabase, Name: "postgres", Owner: desc.Superuser}}}))
	_, err = txn.Commit(ctx)
	must(err)
	objects, err = store.Open(ctx, db, system.Objects(), system.Domains()...)
	must(err)
	w := &World{session: session, store: objects}
	w.Snapshot, err = objects.Latest(desc.PostgresDatabase)
	must(err)
	w.Functions, err = function.New(builtin.Tables()...)
	must(err)
	w.Env = &function.Env{Format: &format.Context{}, Functions: w.Functions}
	return w
}

func table(t testing.TB, oid types.OID, text string) *desc.Relation {
	t.Helper()
	name, columns, ok := strings.Cut(strings.TrimSuffix(text, ")"), "(")
	if !ok {
		t.Fatalf("%q is no table", text)
	}
	r := &desc.Relation{OID: oid, Name: name, Schema: types.Public, Owner: desc.Superuser, Kind: desc.Table, RowType: oid + 1, RowArray: oid + 2, Storage: uint32(oid)}
	for _, column := range strings.Split(columns, ", ") {
		column, required := strings.CutSuffix(column, " not null")
		name, of, _ := strings.Cut(column, " ")
		kind := types.BuiltinNamed(of)
		if kind == nil {
			t.Fatalf("%s: there is no type %q", r.Name, of)
		}
		r.Columns = append(r.Columns, desc.Column{Name: name, Type: kind.OID, Mod: -1, NotNull: required, Collation: kind.Collation})
	}
	return r
}

func index(table *desc.Relation, oid types.OID, text, kind string) *desc.Relation {
	name, columns, _ := strings.Cut(strings.TrimSuffix(text, ")"), "(")
	def := &desc.IndexDef{Table: table.OID, Method: "btree", Unique: kind != "index", Primary: kind == "primary", Immediate: true}
	var numbers []int16
	for _, column := range strings.Split(columns, ", ") {
		number, c := table.Column(column)
		def.Keys = append(def.Keys, desc.IndexKey{Column: number, Name: c.Name, Type: c.Type, Mod: c.Mod, Collation: c.Collation})
		numbers = append(numbers, number)
	}
	if def.Primary {
		table.Primary, table.Uniques = oid, append(table.Uniques, desc.Unique{Primary: true, Columns: numbers})
	}
	table.Indexes = append(table.Indexes, oid)
	return &desc.Relation{OID: oid, Name: name, Schema: types.Public, Owner: desc.Superuser, Kind: desc.Index, Storage: uint32(oid), Index: def}
}

// Begin starts a transaction that is rolled back when the test ends.
func (w *World) Begin(t testing.TB) (kv.Txn, catalog.Writer) {
	t.Helper()
	txn := w.session.Begin(kv.TxnOptions{})
	t.Cleanup(txn.Rollback)
	writer, err := w.store.Begin(desc.PostgresDatabase, txn)
	if err != nil {
		t.Fatal(err)
	}
	return txn, writer
}

// Bind gives a statement its meaning.
func (w *World) Bind(sql string) (*logical.Query, error) {
	list, err := parser.Parse(sql)
	if err != nil {
		return nil, err
	}
	return w.Binder(sql).Statement(list[0].Node)
}

// Binder returns a binder for a superuser's statement.
func (w *World) Binder(sql string) *bind.Binder {
	return bind.New(sql, bind.Options{Catalog: w.Snapshot, Functions: w.Functions, Format: w.Env.Format, SearchPath: []types.OID{types.PgCatalog, types.Public},
		User: desc.Superuser, SessionUser: desc.Superuser, Database: "postgres", Infer: true})
}

// Show prints a statement as it was understood.
func (w *World) Show(q *logical.Query) (string, error) { return deparse.ShowBound(q, names{w}, false) }

// Exprs binds expressions over the columns of a table: those of one statement, so that they can be compared.
func (w *World) Exprs(t testing.TB, table string, list ...string) []expr.Expr {
	t.Helper()
	q, err := w.Bind("SELECT " + strings.Join(list, ", ") + " FROM " + table)
	if err != nil {
		t.Fatal(err)
	}
	return sliceutil.Map(q.Targets, func(target logical.Target) expr.Expr { return target.Expr })
}

// names prints everything without its schema.
type names struct{ *World }

func (n names) Relation(r *desc.Relation) string   { return r.Name }
func (n names) Type(t *types.Type, _ int32) string { return t.Name }
func (n names) Function(f *function.Func) string   { return f.Name }
func (n names) Collation(oid types.OID) string     { return "\"C\"" }
func (n names) Operator(oid types.OID) string      { return n.Functions.Operator(oid).Name }
func (n names) Format() *format.Context            { return n.Env.Format }

// RowCount is a stat.Source by which every table has this many rows and has not been analyzed.
type RowCount float64

// Rows implements stat.Source.
func (n RowCount) Rows(types.OID) float64 { return float64(n) }

// Table implements stat.Source.
func (RowCount) Table(types.OID) *stat.Table { return nil }
