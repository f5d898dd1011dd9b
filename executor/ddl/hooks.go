package ddl

import (
	"context"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/op"
	"datapunk/executor/tally"
	"datapunk/kv"
	"datapunk/sql/function"
	"datapunk/types"
)

// Hooks are what DDL needs from the layers above it. They stay the same for the life of a session.
type Hooks struct {
	// Session, Tally and Progress serve and count the operators that fill tables and indexes.
	Session  op.Session
	Tally    *tally.Session
	Progress *tally.Progress
	// MemoryLimit returns the budget of all statements of the node, in bytes. It changes when the node is resized.
	MemoryLimit func() int64
	// VolatileError is set in a dry run, which must not call volatile functions. It is returned instead of evaluating a
	// volatile partition bound.
	VolatileError error

	Sessions    Sessions
	Objects     FeatureObjects // nil outside a session
	Tablespaces Tablespaces    // nil if the store has no files

	// ForMaintenance is like stmtenv.Env.AsOwner, with a safe search path, for index builds.
	ForMaintenance func(owner types.OID) (restore func())
	// Under applies name=value settings, such as a function's SET clauses, until leave is called.
	Under func(config []string) (leave func(), err error)

	// CheckSetting checks that a setting exists, that the user may change it, and that value is valid unless it is nil.
	// It returns the canonical name.
	CheckSetting func(name string, value *string) (string, error)
	// CheckLabel lets a provider reject a security label, or its removal if label is nil.
	CheckLabel func(provider string, on desc.ID, label *string) error
	// CheckProcedure validates the body of a function in PL/pgSQL or another procedural language.
	CheckProcedure func(f *function.Func, create string) error
	// CheckDictionary validates the options of a text search dictionary.
	CheckDictionary func(*desc.SearchDictionary) error

	// Verifier returns the stored form of a role's password, or "" for an empty password.
	Verifier func(role, password string) (string, error)
	// InheritedSettings, if not nil, returns the settings for a new role whose creator is not a superuser.
	InheritedSettings func() []string
	// StoredObject, if not nil, recognizes the name=value entries among a superuser's role settings that define an
	// object, such as a resource group, rather than set a parameter. It returns a description of that object, or "" for
	// an ordinary setting.
	StoredObject func(entry string) string

	// Emptying, if not nil, is called before a table loses all its rows, as by TRUNCATE, so that incrementally maintained
	// views can retract them.
	Emptying func(catalog.Snapshot, *desc.Relation) error
	// RefreshView runs REFRESH MATERIALIZED VIEW on a qualified name.
	RefreshView func(ctx context.Context, schema, name string) error
	// CreateTempSchema returns the session's temporary schema, and creates it on first use.
	CreateTempSchema func(context.Context) (types.OID, error)
	// PinSequence stores a sequence's current position, so that an unused sequence does not follow a change of its START.
	PinSequence func(*desc.Relation) error
	// CopyCells copies the non-transactional counters of a relation, such as a sequence's position or a table's next
	// row number, when a database is copied. from and to are storage IDs.
	CopyCells func(ctx context.Context, source kv.Txn, from, to uint32) error
	// HighestRow returns an upper bound of the row counter of a storage on all nodes.
	HighestRow func(storage uint32) (uint64, error)
}
