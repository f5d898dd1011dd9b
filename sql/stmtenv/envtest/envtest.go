// Package envtest provides a statement environment for tests that need no node. It has an in-memory store, a real catalog
// and an open transaction. A test changes the fields that it cares about.
package envtest

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/kv/kvtest"
	"datapunk/sql/bind"
	"datapunk/sql/builtin"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/sql/routine"
	"datapunk/sql/stmtenv"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/format"
)

// Fixture is an Env of the superuser, with the state behind its callbacks, and assertions.
type Fixture struct {
	*stmtenv.Env
	// Settings has the settings that differ from their defaults.
	Settings Settings
	// Savepoints is the result of Depth.
	Savepoints int
	// Notices has the messages of all notices so far.
	Notices []string

	t testing.TB
}

// Settings implements function.Settings.
type Settings map[string]string

// Setting returns a setting's value, or else its default.
func (s Settings) Setting(name string) string {
	if value, ok := s[name]; ok {
		return value
	} else if d := setting.Find(name); d != nil {
		return d.Default
	}
	return ""
}

// Guest is a role without privileges.
var Guest = &desc.Role{OID: 19999, Name: "guest"}

// Table returns a table in public with the integer column a. It uses oid and the next two OIDs.
func Table(oid types.OID, name string) *desc.Relation {
	return &desc.Relation{OID: oid, Name: name, Schema: types.Public, Owner: desc.Superuser, Kind: desc.Table, RowType: oid + 1, RowArray: oid + 2,
		Storage: uint32(oid), Columns: []desc.Column{{Name: "a", Type: types.OIDInt4, Mod: -1}}}
}

// New returns a Fixture whose database has the schema public and the given objects.
func New(t testing.TB, objects ...desc.Object) *Fixture {
	t.Helper()
	f := &Fixture{Env: new(stmtenv.Env), Settings: Settings{}, t: t}
	f.NodeContext, f.DB, f.Now = t.Context(), kvtest.New(), func() datetime.Timestamp { return 0 }
	f.PID, f.Locker = 1001, f.DB.NewSession()
	f.User = &desc.Role{OID: desc.Superuser, Name: "postgres", Superuser: true}
	f.Database = &desc.Database{OID: desc.PostgresDatabase, Name: "postgres", Owner: desc.Superuser}
	f.bootstrap(append(objects, &desc.Schema{OID: types.Public, Name: "public", Owner: desc.Superuser}))

	builtins, err := function.New(builtin.Tables()...)
	f.Must(err)
	f.Eval = function.Env{Context: t.Context(), Format: &format.Context{}, Functions: builtins, Settings: settingsOnly{values: f.Settings}}
	f.setCallbacks()
	f.NextTxn()
	return f
}

// settingsOnly can only be read.
type settingsOnly struct {
	function.Settings
	values Settings
}

func (s settingsOnly) Setting(name string) string { return s.values.Setting(name) }

func (f *Fixture) bootstrap(objects []desc.Object) {
	ctx := f.t.Context()
	empty, err := store.Open(ctx, f.DB, system.Objects(), system.Domains()...)
	f.Must(err)
	txn := f.Locker.Begin(kv.TxnOptions{})
	f.Must(empty.Bootstrap(ctx, txn, map[types.OID][]desc.Object{0: {f.User, Guest, f.Database}, f.Database.OID: objects}))
	_, err = txn.Commit(ctx)
	f.Must(err)
	f.Catalogs, err = store.Open(ctx, f.DB, system.Objects(), system.Domains()...)
	f.Must(err)
}

func (f *Fixture) setCallbacks() {
	never, allow := func() bool { return false }, func(string) error { return nil }
	f.Superuser = func() bool { return f.User.Superuser }
	f.AsOwner = func(types.OID) func() { return func() {} }
	f.Restricted, f.ConcealsSecrets, f.Replica, f.InBlock = never, never, never, never
	f.Notice = func(e *pgerr.Error) { f.Notices = append(f.Notices, e.Message) }
	f.Translate = func(_ context.Context, err error) error { return err }

	f.Begin = func() {}
	f.Depth = func() int { return f.Savepoints }
	f.PreventInBlock, f.PreventOnStandby = allow, allow
	f.LockTimeout = func() int64 { return 0 }
	f.LockRelations = func(context.Context, []logical.Use) error { return nil }

	f.Catalog = func() (catalog.Snapshot, error) { return f.CatalogChanges.Snapshot(), nil }
	f.CatalogWriter = func() (catalog.Writer, error) { return f.CatalogChanges, nil }
	f.Functions = func(c catalog.Snapshot) *function.Registry { return routine.Registry(f.Eval.Functions, c) }
	f.SearchPath = func(catalog.Snapshot, bool) []types.OID { return []types.OID{types.PgCatalog, types.Public} }
	f.TempSchema = func(func(types.OID) *desc.Schema) types.OID { return 0 }
	f.TempSchemaOID = func() types.OID { return 0 }
	f.Bind = func(sql string, c catalog.Snapshot, params []*types.Type, infer bool) *bind.Binder {
		return bind.New(sql, bind.Options{Catalog: c, Functions: f.Functions(c), Format: f.Format(), SearchPath: f.SearchPath(c, true),
			Params: params, Infer: infer, User: f.User.OID, SessionUser: f.User.OID, Database: f.Database.Name})
	}
}

// NextTxn starts a new transaction. The last one must have ended.
func (f *Fixture) NextTxn() {
	f.Txn = f.Locker.Begin(kv.TxnOptions{})
	var err error
	f.CatalogChanges, err = f.Catalogs.Begin(f.Database.OID, f.Txn)
	f.Must(err)
}

// Must stops the test if err is not nil.
func (f *Fixture) Must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// Fails fails the test unless err has the given SQLSTATE.
func (f *Fixture) Fails(err error, code pgerr.Code) {
	f.t.Helper()
	if !pgerr.Is(err, code) {
		f.t.Errorf("got %v, want SQLSTATE %s", err, code)
	}
}

// Equal fails the test unless got prints as want.
func (f *Fixture) Equal(want string, got ...any) {
	f.t.Helper()
	if text := strings.TrimSuffix(fmt.Sprintln(got...), "\n"); text != want {
		f.t.Errorf("got %s, want %s", text, want)
	}
}

// Parse returns the tree of one statement.
func (f *Fixture) Parse(sql string) parser.Statement {
	list, err := parser.Parse(sql)
	f.Must(err)
	return list[0]
}
