// Package stmtenv defines the environment in which a statement runs: who runs it, in which database and transaction, under
// which settings, and where its notices go.
//
// A session owns one Env for its whole life, and keeps its state in that Env's fields. Utility commands, DDL and the functions
// that SQL calls get a pointer to it, and never see the session itself. A package that needs more declares its own Env, which
// embeds this one; server/session/wiring.go fills them all in. Tests get one without a node from package envtest.
//
// The fields change between and during statements, for example when a SECURITY DEFINER function is called. Read them at each
// use. Only the session's goroutine may use an Env, except for PID, Database, DB and Terminate.
package stmtenv

import (
	"context"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/bind"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/charset"
	"datapunk/types/datetime"
	"datapunk/types/format"
)

// Env is the environment of a session's statements.
type Env struct {
	Node
	Client
	Transaction
	TxnControl
	Names

	// Eval is the environment of functions and expressions. It has the statement's context, the settings and the formats of values.
	Eval function.Env
	// StatementTime and TxnTime are when the current statement and transaction began.
	StatementTime, TxnTime datetime.Timestamp
	// Locker owns the session's locks, and begins its transactions.
	Locker kv.Session
}

// Node is what all sessions of a node share.
type Node struct {
	// NodeContext ends when the node stops.
	NodeContext context.Context
	DB          kv.DB
	// Catalogs has the committed catalogs of all databases.
	Catalogs *store.Store
	// System has the built-in objects.
	System *system.Catalog
	Now    func() datetime.Timestamp
	// DryRun is true if statements are only simulated. All tables then appear empty, and no user's code runs.
	DryRun bool
}

// Client is the session's identity, its settings, and the way back to its client.
type Client struct {
	PID int32
	// Database is the session's database, as it was at login.
	Database *desc.Database
	// User is current_user, as the role was when the session switched to it.
	User *desc.Role
	// Encoding is client_encoding.
	Encoding *charset.Set

	// Superuser reports whether User is a superuser now.
	Superuser func() bool
	// AsOwner begins a security-restricted operation as the given role.
	AsOwner func(owner types.OID) (restore func())
	// Restricted reports whether a security-restricted operation is running.
	Restricted func() bool
	// ConcealsSecrets reports whether the running statement may not read what package conceal lists.
	ConcealsSecrets func() bool

	// Replica reports whether session_replication_role is replica.
	Replica func() bool
	// Installed reports whether the database has an extension.
	Installed func(extension string) bool
	// Loaded reports whether an extension's library is active without CREATE EXTENSION.
	Loaded func(extension string) bool

	// Notice sends a message to the client and the server log, as their settings allow.
	Notice func(*pgerr.Error)
	// Translate converts an error of the store or the system to the one that the client sees.
	Translate func(ctx context.Context, err error) error
	// Terminate ends the session with a FATAL error.
	Terminate func(why error)
}

// Transaction is the state of the open transaction. It is zero between transactions.
type Transaction struct {
	// Txn is nil until Begin is called.
	Txn kv.Txn
	// CatalogChanges is nil until CatalogWriter is called.
	CatalogChanges catalog.Writer
	ReadOnly       bool
	// Queried is true once the transaction has run a query, after which its isolation level is fixed.
	Queried bool
}

// TxnControl begins and ends transactions, and takes their locks.
type TxnControl struct {
	// Begin starts a transaction unless one is open.
	Begin  func()
	Commit func(context.Context) error
	// Rollback aborts the open transaction, if there is one.
	Rollback func()
	// Depth returns the number of open savepoints.
	Depth func() int
	// InBlock reports whether the statement is part of a larger transaction.
	InBlock func() bool
	// PreventInBlock returns an error unless the statement is a transaction of its own.
	PreventInBlock func(command string) error
	// PreventOnStandby returns an error if the session cannot write on this node.
	PreventOnStandby func(command string) error
	// LockTimeout returns lock_timeout in milliseconds.
	LockTimeout func() int64
	// LockRelations takes table-level locks until the end of the transaction.
	LockRelations func(context.Context, []logical.Use) error
}

// Names gives access to the catalog, and resolves names in it.
type Names struct {
	// Catalog returns the catalog as the transaction sees it.
	Catalog func() (catalog.Snapshot, error)
	// CatalogWriter returns CatalogChanges, which it creates on first use.
	CatalogWriter func() (catalog.Writer, error)
	// Functions returns the built-in functions and those of a catalog.
	Functions func(catalog.Snapshot) *function.Registry
	// Bind returns a binder for a text whose parameters have the given types. With infer, it infers the types of further ones.
	Bind func(sql string, snapshot catalog.Snapshot, params []*types.Type, infer bool) *bind.Binder
	// SearchPath returns the schemas of search_path. With implicit, they include pg_catalog and the temporary schema.
	SearchPath func(snapshot catalog.Snapshot, implicit bool) []types.OID
	// TempSchema returns the session's temporary schema if find knows it, else 0.
	TempSchema func(find func(types.OID) *desc.Schema) types.OID
	// TempSchemaOID returns the OID that is reserved for the temporary schema, which may not exist yet; or 0.
	TempSchemaOID func() types.OID
	// CheckLargeObject returns an error if a large object does not exist.
	CheckLargeObject func(types.OID) error
}

// Context returns the context of the running statement.
func (e *Env) Context() context.Context { return e.Eval.Context }

// Format returns the settings with which values are read and written as text.
func (e *Env) Format() *format.Context { return e.Eval.Format }

// Setting returns the normalized value of a setting.
func (e *Env) Setting(name string) string { return e.Eval.Settings.Setting(name) }

// InBranch reports whether the session's database is a branch.
func (e *Env) InBranch() bool { return e.Database.Root != 0 }

// Warn sends a WARNING.
func (e *Env) Warn(format string, args ...any) {
	warning := pgerr.Newf(pgerr.Warning, format, args...)
	warning.Severity = "WARNING"
	e.Notice(warning)
}

// Binder returns a binder for a text without parameters.
func (e *Env) Binder(sql string, snapshot catalog.Snapshot) *bind.Binder {
	return e.Bind(sql, snapshot, nil, false)
}

// ParamBinder returns a binder for a text whose parameters have the given types.
func (e *Env) ParamBinder(sql string, snapshot catalog.Snapshot, params []*types.Type) *bind.Binder {
	return e.Bind(sql, snapshot, params, false)
}

// InferringBinder is like ParamBinder, but the binder infers the types of further parameters.
func (e *Env) InferringBinder(sql string, snapshot catalog.Snapshot, params []*types.Type) *bind.Binder {
	return e.Bind(sql, snapshot, params, true)
}

// LockID returns the name of a relation in the lock manager.
func (e *Env) LockID(r *desc.Relation) kv.ObjectID {
	return kv.ObjectID{Database: uint32(e.Database.OID), Class: uint32(desc.ClassRelation), Object: uint32(r.OID)}
}

// LockRelation takes one table-level lock until the end of the transaction.
func (e *Env) LockRelation(oid types.OID, mode kv.Mode) error {
	return e.LockRelations(e.Context(), []logical.Use{{Relation: oid, Mode: uint8(mode)}})
}
