// Package ddl executes bound DDL statements: it changes the descriptors in the catalog, and creates and drops the
// storage behind them. Work on every row of a table is delegated to package backfill.
//
// # Structure
//
// Executor is the entry point, and holds what the session provides. It dispatches each statement to a job, such as
// tableDDL, indexDDL or roleDDL, which has only the state for its kind of object (jobs.go). All jobs build on three
// layers: editor locks and replaces descriptors, describer names objects in messages, and authorizer checks privileges.
//
// # Invariants
//
// DDL is transactional. Descriptors are immutable and replaced by changed copies, a rewritten table gets new storage,
// and old storage is dropped at commit.
//
// No object depends on a dropped one, even under concurrent DDL. locking.go has the rules.
package ddl

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/backfill"
	"datapunk/executor/op"
	"datapunk/executor/tally"
	"datapunk/internal/clusterversion"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/bind"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
)

// Executor runs one DDL statement. The caller fills in the exported fields and calls Prepare.
type Executor struct {
	Context     context.Context
	Txn         kv.Txn
	MemoryLimit int64 // in bytes, for all statements of the node
	// InheritedSettings, if not nil, returns the settings for a new role whose creator is not a superuser.
	InheritedSettings func() []string
	// StoredObject, if not nil, recognizes the name=value entries among a superuser's role settings that define an
	// object, such as a resource group, rather than set a parameter. It returns a description of that object, or "" for
	// an ordinary setting.
	StoredObject func(entry string) string
	Writer       catalog.Writer
	Database     types.OID
	User         types.OID
	// SessionUser is the user before SET ROLE. OuterUser is the current user outside SECURITY DEFINER functions.
	SessionUser, OuterUser types.OID
	LockTimeout            int64
	Notice                 func(*pgerr.Error)
	Bind                   func(sql string, snapshot catalog.Snapshot, params []*types.Type, infer bool) *bind.Binder
	Env                    *function.Env
	Session                op.Session
	Tally                  *tally.Session
	Progress               *tally.Progress
	Indexing               int // the command that pg_stat_progress_create_index shows
	SearchPath             func() []types.OID
	Sequences              function.Sequences
	Catalog                catalog.Store
	// Verifier returns the stored form of a role's password, or "" for an empty password.
	Verifier func(role, password string) (string, error)
	// CheckSetting checks that a setting exists, that the user may change it, and that value is valid unless it is nil.
	// It returns the canonical name.
	CheckSetting func(name string, value *string) (string, error)
	// Emptying is called before a table loses all its rows, as by TRUNCATE, so that incrementally maintained views can
	// retract them. It may be nil.
	Emptying func(catalog.Snapshot, *desc.Relation) error
	// CheckLabel lets a provider reject a security label, or its removal if label is nil.
	CheckLabel func(provider string, on desc.ID, label *string) error
	// Under applies name=value settings, such as a function's SET clauses, until leave is called.
	Under func(config []string) (leave func(), err error)
	// CheckProcedure validates the body of a function in PL/pgSQL or another procedural language.
	CheckProcedure func(f *function.Func, create string) error
	// Uses lists the relations that the statement's queries and LIKE clauses read. RunOrRebind locks them.
	Uses []logical.Use
	// Text is the statement's text, for the positions of errors in a function's body.
	Text string
	// CheckDictionary validates the options of a text search dictionary.
	CheckDictionary func(*desc.SearchDictionary) error
	Sessions        Sessions
	Objects         FeatureObjects // nil outside a session
	Tablespaces     Tablespaces    // nil if the store has no files
	// ForOwner makes functions run as the given role until restore is called.
	ForOwner func(owner types.OID) (restore func())
	// ForMaintenance is ForOwner with a safe search path, for index builds.
	ForMaintenance func(owner types.OID) (restore func())
	// PinSequence stores a sequence's current position, so that an unused sequence does not follow a change of its
	// START.
	PinSequence func(*desc.Relation) error
	// CopyCells copies the non-transactional counters of a relation, such as a sequence's position or a table's next
	// row number, when a database is copied. from and to are storage IDs.
	CopyCells func(source kv.Txn, from, to uint32) error
	// TempSchema returns the session's temporary schema, and creates it on first use.
	TempSchema func() (types.OID, error)
	// Dropping and Rewriting notify event triggers before objects are dropped or a table is rewritten. reasons is the
	// value of pg_event_trigger_table_rewrite_reason. Both are nil if there are no event triggers.
	Dropping  func([]Dropped) error
	Rewriting func(table types.OID, reasons int32) error
	// Temporary is the session's temporary schema, if it existed before the statement or the statement has created a
	// table in it.
	Temporary types.OID
	// Extension is the extension whose script is running, or 0. The script may drop that extension's members. Made
	// reports whether the script has created an object.
	Extension types.OID
	Made      func(desc.ID) bool

	// Online is not nil during an online table rewrite. A rewrite is then only recorded, so that the rows can be copied
	// later without blocking writers.
	Online *backfill.Online
	// HighestRow returns an upper bound of the row counter of a storage on all nodes.
	HighestRow func(storage uint32) (uint64, error)
	// RefreshView runs REFRESH MATERIALIZED VIEW on a qualified name.
	RefreshView func(schema, name string) error

	// ClusterVersion returns the newest feature version that all nodes of the cluster support. If it is nil, that is
	// assumed to be this binary's version.
	ClusterVersion func() clusterversion.Version
	// DryRun is true if the statement is only being simulated. All tables then appear empty, though the real ones may
	// have rows.
	DryRun bool

	locking   *lockingWriter // set by Prepare
	extending types.OID      // the table that gets an automatic partition, see BeginPartition
	// VolatileError is set in a dry run, which must not call volatile functions. It is returned instead of evaluating a
	// volatile partition bound.
	VolatileError error
}

// Sessions gives access to the other sessions of a database.
type Sessions interface {
	// Count waits briefly for the sessions to end, and returns how many sessions and prepared transactions remain.
	Count(ctx context.Context, database types.OID) (sessions, prepared int, err error)
	// Prepared counts the database's prepared transactions.
	Prepared(database types.OID) int
	// End terminates the sessions.
	End(database types.OID)
	// Follows returns an error if a subscription or an active replication slot uses the database.
	Follows(*desc.Database) error
	// DropSlots drops the database's replication slots.
	DropSlots(ctx context.Context, database types.OID) error
}

// Run runs a statement.
func (x *Executor) Run(u logical.Utility) error {
	j := x.jobs()
	switch u := u.(type) {
	case *logical.CreateTable:
		return j.tables.createTable(u)
	case *logical.Drop:
		return j.drops.drop(u)
	case *logical.CreateIndex:
		return j.indexes.createIndex(u)
	case *logical.CreateSchema:
		return j.objects.createSchema(u)
	case *logical.Alter:
		return j.alterations.alter(u)
	case *logical.Rename:
		return j.renames.rename(u)
	case *logical.SetSchema:
		return j.renames.setSchema(u)
	case *logical.ChangeOwner:
		return j.owners.changeOwner(u)
	case *logical.CreateView:
		return j.views.createView(u)
	case *logical.SelectRule:
		return j.views.selectRule(u)
	case *logical.AlterSequence:
		return j.sequences.alterSequence(u)
	case *logical.Grant:
		return j.grants.grant(u)
	case *logical.DefaultGrants:
		return j.grants.defaultGrants(u)
	case *logical.GrantRole:
		return j.roles.grantRole(u)
	case *logical.CreateRole:
		return j.roles.createRole(u)
	case *logical.AlterRole:
		return j.roles.alterRole(u)
	case *logical.Configure:
		return j.roles.configure(u)
	case *logical.DropRole:
		return j.roles.dropRole(u)
	case *logical.DropOwned:
		return j.owners.dropOwned(u)
	case *logical.ReassignOwned:
		return j.owners.reassignOwned(u)
	case *logical.Comment:
		return j.comments.comment(u)
	case *logical.SecurityLabel:
		return j.comments.securityLabel(u)
	case *logical.CreateDatabase:
		return j.databases.createDatabase(u)
	case *logical.AlterDatabase:
		return j.databases.alterDatabase(u)
	case *logical.DropDatabase:
		return j.databases.dropDatabase(u)
	case *logical.FollowExtension:
		return j.extensions.followExtension(u)
	case *logical.ChangeMembers:
		return j.extensions.changeMembers(u)
	case *logical.CreateSequence:
		return j.sequences.createSequence(u)
	case *logical.CreateTrigger:
		return j.triggers.createTrigger(u)
	case *logical.CreateFunction:
		return j.functions.createFunction(u)
	case *logical.AlterFunction:
		return j.functions.alterFunction(u)
	case *logical.CreateType:
		return j.userTypes.createType(u)
	case *logical.CreateOperator:
		return j.operators.createOperator(u)
	case *logical.AlterOperator:
		return j.operators.alterOperator(u)
	case *logical.CreateOperatorClass:
		return j.operators.createOperatorClass(u)
	case *logical.CreateOperatorFamily:
		return j.operators.createOperatorFamily(u)
	case *logical.AlterOperatorFamily:
		return j.operators.alterOperatorFamily(u)
	case *logical.RefreshCollation:
		return j.objects.refreshCollation(u)
	case *logical.CreateCollation:
		return j.objects.createCollation(u)
	case *logical.CreatePlaced:
		return j.objects.createSchemaObject(u)
	case *logical.AlterPlaced:
		return j.objects.alterSchemaObject(u)
	case *logical.CreatePublication:
		return j.objects.createPublication(u)
	case *logical.AlterPublication:
		return j.objects.alterPublication(u)
	case *logical.CreatePlain:
		return j.objects.createGlobalObject(u)
	case *logical.CreateTablespace:
		return j.tablespaces.createTablespace(u)
	case *logical.DropTablespace:
		return j.tablespaces.dropTablespace(u)
	case *logical.MoveAll:
		return j.tablespaces.moveAll(u)
	case *logical.MapUser:
		return j.objects.mapUser(u)
	case *logical.AlterPlain:
		return j.objects.changeGlobalObject(u.Object, func(o desc.PlainObject) error {
			if err := u.Change(o); err != nil || !u.Validate {
				return err
			}
			return j.objects.validateObjectOptions(o)
		})
	case *logical.CreateStatistics:
		return j.objects.createStatistics(u)
	case *logical.AlterStatistics:
		return j.objects.alterStatistics(u)
	case *logical.ChangeParts:
		return j.views.changeParts(u)
	case *logical.CreateCast:
		return j.operators.createCast(u)
	case *logical.CreateRange:
		return j.userTypes.createRange(u)
	case *logical.AlterDomain:
		return j.userTypes.alterDomain(u)
	case *logical.CreateComposite:
		return j.alterations.createComposite(u)
	case *logical.AlterBaseType:
		return j.userTypes.alterBaseType(u)
	case *logical.AlterEnum:
		return j.userTypes.alterEnum(u)
	case *logical.Truncate:
		return j.storage.truncate(u)
	}
	return pgerr.Internal("no executor for %T", u)
}

// indexColumnNames joins column names for a generated index name. A repeated name gets a number.
func indexColumnNames(columns []string) string {
	var out []string
	for _, c := range columns[:min(len(columns), 32)] { // no more fit into a name
		name := c
		for n := 1; slices.Contains(out, name); n++ {
			name = c + strconv.Itoa(n)
		}
		out = append(out, name)
	}
	return strings.Join(out, "_")
}

func without(list []types.OID, oid types.OID) []types.OID {
	out := list[:0]
	for _, o := range list {
		if o != oid {
			out = append(out, o)
		}
	}
	return out
}
