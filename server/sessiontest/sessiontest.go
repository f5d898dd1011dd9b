// Package sessiontest is a stand-in for a session, for testing the feature packages without a node. It has an in-memory store, a
// real catalog and an open transaction.
package sessiontest

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/catalog/system"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/kvtest"
	"datapunk/server/setting"
	"datapunk/sql/bind"
	"datapunk/sql/builtin"
	"datapunk/sql/function"
	"datapunk/sql/introspect"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/format"
)

// Fake implements the methods that most Session interfaces share. A test embeds it and adds the others that it needs.
type Fake struct {
	Role       *desc.Role // the current user; the superuser at first
	Settings   map[string]string
	Savepoints int
	IsReadOnly bool
	Notices    []string

	t        testing.TB
	db       kv.DB
	locker   kv.Session
	txn      kv.Txn
	catalogs *store.Store
	writer   catalog.Writer
	env      function.Env
}

// New returns a Fake whose database has the schema public and the given objects.
func New(t testing.TB, objects ...desc.Object) *Fake {
	t.Helper()
	f := &Fake{t: t, db: kvtest.New(), Settings: map[string]string{}, Role: &desc.Role{OID: desc.Superuser, Name: "postgres", Superuser: true}}
	f.locker = f.db.NewSession()
	empty, err := store.Open(t.Context(), f.db, system.Objects(), system.Domains()...)
	f.Must(err)
	txn := f.locker.Begin(kv.TxnOptions{})
	objects = append(objects, &desc.Schema{OID: types.Public, Name: "public", Owner: desc.Superuser})
	f.Must(empty.Bootstrap(t.Context(), txn, map[types.OID][]desc.Object{0: {f.Role, Guest, f.Database()}, desc.PostgresDatabase: objects}))
	_, err = txn.Commit(t.Context())
	f.Must(err)
	f.catalogs, err = store.Open(t.Context(), f.db, system.Objects(), system.Domains()...)
	f.Must(err)
	f.env = function.Env{Context: t.Context(), Format: &format.Context{}}
	f.env.Functions, err = function.New(builtin.Tables()...)
	f.Must(err)
	f.NextTxn()
	return f
}

// Guest is a role without privileges.
var Guest = &desc.Role{OID: 19999, Name: "guest"}

// Table returns a table in public with the integer column a. It uses oid and the next two OIDs.
func Table(oid types.OID, name string) *desc.Relation {
	return &desc.Relation{OID: oid, Name: name, Schema: types.Public, Owner: desc.Superuser, Kind: desc.Table, RowType: oid + 1, RowArray: oid + 2,
		Storage: uint32(oid), Columns: []desc.Column{{Name: "a", Type: types.OIDInt4, Mod: -1}}}
}

// NextTxn starts a new transaction. The last one must have ended.
func (f *Fake) NextTxn() {
	f.txn = f.locker.Begin(kv.TxnOptions{})
	var err error
	f.writer, err = f.catalogs.Begin(desc.PostgresDatabase, f.txn)
	f.Must(err)
}

// Must stops the test if err is not nil.
func (f *Fake) Must(err error) {
	if f.t.Helper(); err != nil {
		f.t.Fatal(err)
	}
}

// Fails fails the test unless err has the given SQLSTATE.
func (f *Fake) Fails(err error, code pgerr.Code) {
	if f.t.Helper(); !pgerr.Is(err, code) {
		f.t.Errorf("got %v, want SQLSTATE %s", err, code)
	}
}

// Equal fails the test unless got prints as want.
func (f *Fake) Equal(want string, got ...any) {
	f.t.Helper()
	if text := strings.TrimSuffix(fmt.Sprintln(got...), "\n"); text != want {
		f.t.Errorf("got %s, want %s", text, want)
	}
}

// Parse returns the tree of one statement.
func (f *Fake) Parse(sql string) parser.Statement {
	list, err := parser.Parse(sql)
	f.Must(err)
	return list[0]
}

// Context implements the Session interfaces.
func (f *Fake) Context() context.Context { return f.env.Context }

// PID implements the Session interfaces.
func (f *Fake) PID() int32 { return 1001 }

// User implements the Session interfaces.
func (f *Fake) User() *desc.Role { return f.Role }

// Superuser implements the Session interfaces.
func (f *Fake) Superuser() bool { return f.Role.Superuser }

// Database implements the Session interfaces.
func (f *Fake) Database() *desc.Database {
	return &desc.Database{OID: desc.PostgresDatabase, Name: "postgres", Owner: desc.Superuser}
}

// Setting implements the Session interfaces.
func (f *Fake) Setting(name string) string {
	return cmp.Or(f.Settings[name], setting.Find(name).Default)
}

// Env implements the Session interfaces.
func (f *Fake) Env() *function.Env { return &f.env }

// Format implements the Session interfaces.
func (f *Fake) Format() *format.Context { return f.env.Format }

// Functions implements the Session interfaces.
func (f *Fake) Functions(catalog.Snapshot) *function.Registry { return f.env.Functions }

// Notice implements the Session interfaces.
func (f *Fake) Notice(e *pgerr.Error) { f.Notices = append(f.Notices, e.Message) }

// Warn implements the Session interfaces.
func (f *Fake) Warn(message string, args ...any) {
	f.Notices = append(f.Notices, fmt.Sprintf(message, args...))
}

// DB implements the Session interfaces.
func (f *Fake) DB() kv.DB { return f.db }

// Locker implements the Session interfaces.
func (f *Fake) Locker() kv.Session { return f.locker }

// Txn implements the Session interfaces.
func (f *Fake) Txn() kv.Txn { return f.txn }

// Begin implements the Session interfaces.
func (f *Fake) Begin() {}

// ReadOnly implements the Session interfaces.
func (f *Fake) ReadOnly() bool { return f.IsReadOnly }

// Restricted implements the Session interfaces.
func (f *Fake) Restricted() bool { return false }

// Depth implements the Session interfaces.
func (f *Fake) Depth() int { return f.Savepoints }

// LockTimeout implements the Session interfaces.
func (f *Fake) LockTimeout() int64 { return 0 }

// PreventOnStandby implements the Session interfaces.
func (f *Fake) PreventOnStandby(string) error { return nil }

// Coordinates reports false: a Fake is no follower.
func (f *Fake) Coordinates() bool { return false }

// PreventInBlock implements the Session interfaces.
func (f *Fake) PreventInBlock(string) error { return nil }

// Catalogs implements the Session interfaces.
func (f *Fake) Catalogs() *store.Store { return f.catalogs }

// Catalog implements the Session interfaces.
func (f *Fake) Catalog() (catalog.Snapshot, error) { return f.writer.Snapshot(), nil }

// CatalogWriter implements the Session interfaces.
func (f *Fake) CatalogWriter() (catalog.Writer, error) { return f.writer, nil }

// CatalogChanges implements the Session interfaces.
func (f *Fake) CatalogChanges() catalog.Writer { return f.writer }

// SearchPath implements the Session interfaces.
func (f *Fake) SearchPath(catalog.Snapshot, bool) []types.OID {
	return []types.OID{types.PgCatalog, types.Public}
}

// Binder implements the Session interfaces.
func (f *Fake) Binder(sql string, snapshot catalog.Snapshot) *bind.Binder {
	return bind.New(sql, bind.Options{Catalog: snapshot, Functions: f.env.Functions, Format: f.env.Format,
		SearchPath: f.SearchPath(snapshot, true), User: f.Role.OID, SessionUser: f.Role.OID, Database: "postgres"})
}

type inspected struct {
	*Fake
	unimplemented
}

type unimplemented struct{ introspect.Session }

// Inspect implements the Session interfaces.
func (f *Fake) Inspect() introspect.Inspector { return introspect.New(inspected{Fake: f}) }

// ExtensionSession returns nil: the fake has no node.
func (f *Fake) ExtensionSession() ext.Session { return nil }
