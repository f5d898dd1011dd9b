// Package admin implements the administrative views and procedures that ext/datapunk declares: backup, point-in-time recovery,
// cluster membership and repair. The server has checked SELECT or EXECUTE before a method of Admin is called.
package admin

import (
	"context"
	"fmt"

	"datapunk/catalog"
	"datapunk/catalog/store"
	"datapunk/executor/ddl"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/server/maintenance"
	"datapunk/server/pgwire/client"
	"datapunk/server/settings/guc"
	"datapunk/sql/stmtenv"
	"datapunk/types"
	"datapunk/types/format"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	ExtensionSession ext.Session
	Settings         *guc.Values
	Maintenance      maintenance.Runner

	// PathNames returns the schema names of search_path.
	PathNames func() []string
	Results   func() client.Results
	DDL       func(context.Context, catalog.Writer) *ddl.Executor
	ScriptRunner
}

// ScriptRunner runs the statements that recreate a table, within the current statement.
type ScriptRunner interface {
	// RunScript runs statements with the current role's privileges. Expressions that DDL evaluates run as owner, unless that is 0.
	RunScript(ctx context.Context, sql string, owner types.OID) error
	// Attempt runs a function in a subtransaction, and rolls that back on failure. After err the transaction cannot continue.
	Attempt(ctx context.Context, run func() error) (failure, err error)
	// Redirect replaces the client with one that uses UTF-8.
	Redirect(client.Results) (restore func())
	// Override applies a setting given as name=value.
	Override(setting string) (restore func(), err error)
	// Refilling has domain constraints run as owner, and skips those that are NOT VALID.
	Refilling(owner types.OID) (restore func())
}

// Reader is a superuser's session on a past state of a database.
type Reader interface {
	Attach(client.Results)
	Simple(ctx context.Context, sql string) error
	Catalog() (catalog.Snapshot, error)
	Format() *format.Context
	Do(context.Context, func(ext.Session) error) error
	Close()
}

// Store is the data of the running node, or of a temporary one that was restored from a backup.
type Store struct {
	DB      kv.DB
	Catalog *store.Store
	// OpenReader opens a session that reads at a timestamp, or the latest state for 0.
	OpenReader func(database types.OID, at kv.Timestamp, searchPath string) (Reader, error)
	// ReadAt calls read with an MVCC snapshot, or returns kv.ErrTooOld.
	ReadAt func(at kv.Timestamp, read func(kv.View) error) error
	// DropTempTables removes what the sessions of a restored node left behind.
	DropTempTables func(context.Context) error
}

// Node is what Admin needs of the running node. Cluster, Backups and Integrity are nil in offline tools.
type Node struct {
	Store
	Settings    setting.Source
	Maintenance *maintenance.Node
	Cluster     Cluster
	Backups     *Backups
	Integrity   Integrity
}

// Admin implements datapunk.Admin for one statement.
type Admin struct {
	ctx  context.Context
	env  *Env
	node Node
}

// New returns the Admin of the statement that ctx belongs to.
func New(ctx context.Context, env *Env, node Node) *Admin { return &Admin{ctx, env, node} }

func (a *Admin) inform(severity, message string, args ...any) {
	a.env.Notice(&pgerr.Error{Severity: severity, Code: pgerr.SuccessfulCompletion, Message: fmt.Sprintf(message, args...)})
}

// requireSuperuser guards an action by which the grantee of a procedure could become a superuser.
func (a *Admin) requireSuperuser(action string) error {
	if a.env.Superuser() {
		return nil
	}
	return pgerr.Newf(pgerr.InsufficientPrivilege, "must be superuser to %s", action)
}
