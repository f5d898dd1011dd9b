package ext

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"time"

	"datapunk/catalog"
	"datapunk/executor/spill"
	"datapunk/ingest/files"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/function"
	"datapunk/types"
)

// Host is a node as extensions see it. The server implements it. Its methods may be called from any goroutine.
//
// A Host lasts while the node's store is open. A cluster member that loses the leadership reopens its store, and gets a new Host
// with new states.
type Host interface {
	// Now returns the node's time.
	Now() time.Time
	// Sleep waits by that clock, and reports false if ctx has ended.
	Sleep(ctx context.Context, d time.Duration) bool
	// Setting returns the node's value of a setting, which has to exist.
	Setting(name string) string
	// Logf writes a line to the server log.
	Logf(format string, args ...any)
	// State returns what Extension.Start returned for this node. The first call starts the extension.
	State(extension string) (any, error)
	// Monitor returns the node's counters.
	Monitor() Monitor
	// Connect opens a session without authentication. The caller has to close it.
	Connect(Login) (Conn, error)
	// ConnectClient opens a session for clients that a Route has authenticated. It counts as a client's for max_connections, priorities
	// and statistics. The role needs CONNECT but not LOGIN, and pg_hba.conf is not consulted.
	ConnectClient(database string, role Name, application string) (ClientConn, error)
	// Catalog returns the latest committed catalog of a database.
	Catalog(database string) (catalog.Snapshot, error)
	// Certificate returns the node's certificate for clients, or nil if TLS is off.
	Certificate() *tls.Certificate
	// HTTPClient returns the client for calls to other servers on behalf of a role, or an error if the role may make none. The client
	// has the node's allow-list and timeout of this moment, so it should not be kept.
	HTTPClient(role types.OID) (*http.Client, error)
	// Dial connects to a database server or broker at an address that a role has chosen, such as the owner of a foreign server. A
	// superuser may reach any, over "tcp" or "unix"; other roles are restricted as by HTTPClient. It ends after Timeout.
	Dial(ctx context.Context, role types.OID, network, address string) (net.Conn, error)
	// Timeout returns how long to wait for another server.
	Timeout() time.Duration
	// Jobs returns the job runner.
	Jobs() JobRunner
}

// Login says which session Host.Connect opens.
type Login struct {
	Database string
	// Role needs LOGIN and CONNECT, and gets its usual settings. An empty Role is the bootstrap superuser with pg_catalog as its
	// search path and without the database's settings: for an extension's own statements, never for a user's.
	// The session is terminated when Role is dropped or loses LOGIN or CONNECT.
	Role string
	// Maintenance is for the upkeep of a table that Role owns. Role may then be a group role, which has never had LOGIN, and the
	// session is exempt from limits on connections, concurrency and statement rate.
	Maintenance bool
	// Application is shown in pg_stat_activity.
	Application string
	// Local makes the session read-only, and lets it read this node's data of any age, so that it needs no leader.
	Local bool
}

// Conn is a session that an extension has opened. It is used by one goroutine at a time.
type Conn interface {
	// Exec runs SQL, discards its rows, and returns the last command tag. Without arguments the text may have several statements.
	// Cancelling ctx cancels the statement.
	Exec(ctx context.Context, sql string, args ...any) (tag string, err error)
	// Query is Exec with a function that gets each row. It must not use the Conn.
	Query(ctx context.Context, sql string, each func(Row) error, args ...any) error
	// Do runs fn as one statement. Outside a transaction block it commits when fn returns nil.
	Do(ctx context.Context, fn func(Session) error) error
	// PID returns the number of the session in pg_stat_activity.
	PID() int32
	// InTransaction reports whether a transaction block is open.
	InTransaction() bool
	// Close rolls back what is not committed and ends the session.
	Close()
}

// ClientConn is a session that serves the requests of many clients in turn.
type ClientConn interface {
	Conn
	// QueryOne is Query, but always refuses a text with several statements.
	QueryOne(ctx context.Context, sql string, each func(Row) error, args ...any) error
	// BeginReadOnly and CommitReadOnly enclose a read-only transaction, without the cost of two statements.
	BeginReadOnly(context.Context) error
	CommitReadOnly(context.Context) error
	// Recycle drops the cursors, prepared statements and advisory locks of an idle session. It reports false if more would remain for
	// the next client: a temporary table, a LISTEN, a LOAD, a state that is not Shareable, or a setting that has changed since the last call.
	Recycle() bool
	// SetLocal is SET LOCAL. A transaction block has to be open.
	SetLocal(name, value string) error
	// Current returns the value of a setting, or "" if there is none.
	Current(name string) string
	// SetAddress sets the client's address for inet_client_addr and the audit log.
	SetAddress(remote, local net.Addr)
	// Ended returns why the session has been terminated, or nil. A terminated session has to be closed soon, since shutdown and
	// DROP DATABASE wait for it. OnTerminate sets a function that is then called; it must not block, and may be called without cause.
	Ended() error
	OnTerminate(func())
}

// Name identifies a role or a database.
type Name struct {
	OID  types.OID
	Name string
}

// Session is the session in which a function, view or procedure of an extension runs. It is valid until that returns, on the
// calling goroutine. Functions that use it must be PARALLEL RESTRICTED or UNSAFE.
type Session interface {
	Host() Host
	// Context ends when the statement is cancelled.
	Context() context.Context
	// User returns the current role.
	User() Name
	Database() Name
	// Superuser reports whether the current role is one.
	Superuser() bool
	// Catalog returns the catalog as the transaction sees it.
	Catalog() (catalog.Snapshot, error)
	// Setting returns the session's value of a setting.
	Setting(name string) string
	// Notice sends a message of the given Severity to the client.
	Notice(*Error)
	// System runs one query of the extension's own in the current transaction, as the bootstrap superuser and with pg_catalog as
	// its search path at every depth. It fails rather than use a relation, routine or domain that no superuser owns. The text must be
	// constant or built with package safesql. Arguments are typed as Row describes, and nil as text.
	System(sql string, args ...any) ([]Row, error)
	// Run runs a statement and returns the number of rows that it returned or changed. Prepare returns a function that does so
	// repeatedly with one plan.
	Run(Query) (rows int64, err error)
	Prepare(Query) (run func() (rows int64, err error), err error)
	// Try runs fn in a subtransaction, which is rolled back if fn fails. Outside Try, a statement's error has to be returned.
	Try(fn func() error) error
	// As runs fn as a role, in a security-restricted operation with pg_catalog as its search path.
	As(role types.OID, fn func() error) error
	// Install creates an extension as the bootstrap superuser unless the database has it. It is for the tables behind built-in functions.
	Install(extension string) error
	// ReadChanges reads up to the last commit, and returns the LSN that it has reached. The extension has to check privileges.
	ReadChanges(ChangeReader) (reached uint64, err error)
	// Env returns the environment of the session's functions.
	Env() *function.Env
	// Files returns the files and URLs that the current role may read. They stay usable after the statement, until ctx ends.
	Files(ctx context.Context) (files.Store, error)
	// OnCommit calls fn once the current transaction has committed, unless it was rolled back to an earlier savepoint. fn runs
	// on another goroutine, when other sessions see the commit. It must not use the Session.
	OnCommit(fn func())
	// State returns the session's state of a name, which create makes on first use. It may be a Participant, and may keep the Session.
	State(name string, create func() SessionState) SessionState
	// Depth returns the number of open savepoints and subtransactions.
	Depth() int
	// Store returns the current transaction of the key-value store. It is for bundled extensions, whose records in a fixed
	// storage are replicated and backed up, but neither dumped nor copied with a database.
	Store() kv.Txn
	// Space returns work memory and temporary files under the session's limits. The caller has to close it.
	Space() *spill.Space
}

// SessionOf returns the session in which a kernel runs.
func SessionOf(env *function.Env) (Session, error) {
	if s, ok := env.Session.(Session); ok {
		return s, nil
	}
	return nil, pgerr.New(pgerr.InvalidTransactionState, "this function cannot run outside a session")
}
