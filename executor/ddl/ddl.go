// Package ddl executes bound DDL statements: it changes the descriptors in the catalog, and creates and drops the
// storage behind them. Work on every row of a table is delegated to package backfill.
//
// # Structure
//
// Executor is the entry point. It gets the statement environment, and Hooks for what the layers above it do. It dispatches each
// statement to the functions for its kind of object, such as those of tableDDL, indexDDL or roleDDL (kinds.go). All build on three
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
	"datapunk/catalog/store"
	"datapunk/executor/backfill"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/stmtenv"
	"datapunk/types"
)

// Executor runs one DDL statement in a transaction. New sets its fields from the environment. The caller may then change them,
// for example to act as another role or to observe the writes, and must call Prepare.
type Executor struct {
	env *stmtenv.Env
	*Hooks

	Context context.Context
	Txn     kv.Txn
	Writer  catalog.Writer
	// Env evaluates expressions, with Context and the functions of Writer's catalog.
	Env      *function.Env
	Database types.OID
	// User is the role whose privileges are checked, and who owns new objects. SessionUser is the user before SET ROLE,
	// and OuterUser the current user outside SECURITY DEFINER functions.
	User, SessionUser, OuterUser types.OID
	LockTimeout                  int64 // in milliseconds
	Notice                       func(*pgerr.Error)
	// Temporary is the session's temporary schema, if it existed before the statement or the statement has created a
	// table in it.
	Temporary types.OID

	// Text is the statement's text, for the positions of errors in a function's body.
	Text string
	// Uses lists the relations that the statement's queries and LIKE clauses read. RunOrRebind locks them.
	Uses []logical.Use
	// Indexing is the command that pg_stat_progress_create_index shows.
	Indexing int
	// Dropping and Rewriting notify event triggers before objects are dropped or a table is rewritten. reasons is the
	// value of pg_event_trigger_table_rewrite_reason. Both are nil if there are no event triggers.
	Dropping  func([]Dropped) error
	Rewriting func(table types.OID, reasons int32) error
	// Extension is the extension whose script is running, or 0. The script may drop that extension's members. Made
	// reports whether the script has created an object.
	Extension types.OID
	Made      func(desc.ID) bool
	// Online is not nil during an online table rewrite. A rewrite is then only recorded, so that the rows can be copied
	// later without blocking writers.
	Online *backfill.Online

	locking   *lockingWriter // set by Prepare
	extending types.OID      // the table that gets an automatic partition, see BeginPartition
}

// New returns an executor that changes the catalog through w, as the current user and in the open transaction of env.
func New(ctx context.Context, env *stmtenv.Env, hooks *Hooks, w catalog.Writer) *Executor {
	eval := env.Eval
	eval.Context, eval.Functions = ctx, env.Functions(w.Snapshot())
	user := env.User.OID
	return &Executor{env: env, Hooks: hooks, Context: ctx, Txn: env.Txn, Writer: w, Env: &eval, Database: env.Database.OID,
		User: user, SessionUser: user, OuterUser: user, LockTimeout: env.LockTimeout(), Notice: env.Notice,
		Temporary: env.TempSchema(w.Snapshot().Schema)}
}

// DropSchema drops a schema with its objects, without a session. It checks no privileges, and sends no notices.
func DropSchema(ctx context.Context, catalogs *store.Store, database types.OID, txn kv.Txn, schema desc.ID) error {
	w, err := catalogs.Begin(database, txn)
	if err != nil {
		return err
	}
	env := &stmtenv.Env{}
	env.Catalogs = catalogs
	env.SearchPath = func(catalog.Snapshot, bool) []types.OID { return nil }
	hooks := &Hooks{MemoryLimit: func() int64 { return 0 }}
	x := &Executor{env: env, Hooks: hooks, Context: ctx, Txn: txn, Writer: w, Database: database, User: desc.Superuser,
		Notice: func(*pgerr.Error) {}}
	return x.Prepare().Run(&logical.Drop{What: "SCHEMA", Objects: []desc.ID{schema}, Cascade: true})
}

func (x *Executor) searchPath() []types.OID { return x.env.SearchPath(x.Writer.Snapshot(), true) }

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
	j := x.authorizer()
	switch u := u.(type) {
	case *logical.CreateTable:
		return j.tables().createTable(u)
	case *logical.Drop:
		return j.drops().drop(u)
	case *logical.CreateIndex:
		return j.indexes().createIndex(u)
	case *logical.CreateSchema:
		return j.objects().createSchema(u)
	case *logical.Alter:
		return j.alterations().alter(u)
	case *logical.Rename:
		return j.renames().rename(u)
	case *logical.SetSchema:
		return j.renames().setSchema(u)
	case *logical.ChangeOwner:
		return j.owners().changeOwner(u)
	case *logical.CreateView:
		return j.views().createView(u)
	case *logical.SelectRule:
		return j.views().selectRule(u)
	case *logical.AlterSequence:
		return j.sequences().alterSequence(u)
	case *logical.Grant:
		return j.grants().grant(u)
	case *logical.DefaultGrants:
		return j.grants().defaultGrants(u)
	case *logical.GrantRole:
		return j.roles().grantRole(u)
	case *logical.CreateRole:
		return j.roles().createRole(u)
	case *logical.AlterRole:
		return j.roles().alterRole(u)
	case *logical.Configure:
		return j.roles().configure(u)
	case *logical.DropRole:
		return j.roles().dropRole(u)
	case *logical.DropOwned:
		return j.owners().dropOwned(u)
	case *logical.ReassignOwned:
		return j.owners().reassignOwned(u)
	case *logical.Comment:
		return j.comments().comment(u)
	case *logical.SecurityLabel:
		return j.comments().securityLabel(u)
	case *logical.CreateDatabase:
		return j.databases().createDatabase(u)
	case *logical.AlterDatabase:
		return j.databases().alterDatabase(u)
	case *logical.DropDatabase:
		return j.databases().dropDatabase(u)
	case *logical.FollowExtension:
		return j.extensions().followExtension(u)
	case *logical.ChangeMembers:
		return j.extensions().changeMembers(u)
	case *logical.CreateSequence:
		return j.sequences().createSequence(u)
	case *logical.CreateTrigger:
		return j.triggers().createTrigger(u)
	case *logical.CreateFunction:
		return j.functions().createFunction(u)
	case *logical.AlterFunction:
		return j.functions().alterFunction(u)
	case *logical.CreateType:
		return j.userTypes().createType(u)
	case *logical.CreateOperator:
		return j.operators().createOperator(u)
	case *logical.AlterOperator:
		return j.operators().alterOperator(u)
	case *logical.CreateOperatorClass:
		return j.operators().createOperatorClass(u)
	case *logical.CreateOperatorFamily:
		return j.operators().createOperatorFamily(u)
	case *logical.AlterOperatorFamily:
		return j.operators().alterOperatorFamily(u)
	case *logical.RefreshCollation:
		return j.objects().refreshCollation(u)
	case *logical.CreateCollation:
		return j.objects().createCollation(u)
	case *logical.CreatePlaced:
		return j.objects().createSchemaObject(u)
	case *logical.AlterPlaced:
		return j.objects().alterSchemaObject(u)
	case *logical.CreatePublication:
		return j.objects().createPublication(u)
	case *logical.AlterPublication:
		return j.objects().alterPublication(u)
	case *logical.CreatePlain:
		return j.objects().createGlobalObject(u)
	case *logical.CreateTablespace:
		return j.tablespaces().createTablespace(u)
	case *logical.DropTablespace:
		return j.tablespaces().dropTablespace(u)
	case *logical.MoveAll:
		return j.tablespaces().moveAll(u)
	case *logical.MapUser:
		return j.objects().mapUser(u)
	case *logical.AlterPlain:
		return j.objects().changeGlobalObject(u.Object, func(o desc.PlainObject) error {
			if err := u.Change(o); err != nil || !u.Validate {
				return err
			}
			return j.objects().validateObjectOptions(o)
		})
	case *logical.CreateStatistics:
		return j.objects().createStatistics(u)
	case *logical.AlterStatistics:
		return j.objects().alterStatistics(u)
	case *logical.ChangeParts:
		return j.views().changeParts(u)
	case *logical.CreateCast:
		return j.operators().createCast(u)
	case *logical.CreateRange:
		return j.userTypes().createRange(u)
	case *logical.AlterDomain:
		return j.userTypes().alterDomain(u)
	case *logical.CreateComposite:
		return j.alterations().createComposite(u)
	case *logical.AlterBaseType:
		return j.userTypes().alterBaseType(u)
	case *logical.AlterEnum:
		return j.userTypes().alterEnum(u)
	case *logical.Truncate:
		return j.storage().truncate(u)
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
