package function

import (
	"context"
	"net/netip"

	"datapunk/index/fulltext/analyze"
	"datapunk/internal/ctype"
	"datapunk/internal/optimization"
	"datapunk/internal/setting"
	"datapunk/types"
	"datapunk/types/collate"
	"datapunk/types/datetime"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// Env is the environment of a function call. Its narrow interfaces, which the session implements, are a function's only access
// to the session and the server. The fields are set once for each statement.
type Env struct {
	Context   context.Context // ends when the statement is cancelled
	Format    *format.Context // text and binary I/O: DateStyle, TimeZone, bytea_output, reg* names
	Clock     Clock
	Settings  Settings
	Names     Names
	Sequences Sequences
	Locks     Locks
	Activity  Activity
	State     State
	Objects   Objects
	Functions *Registry // or nil
	Runner    Runner
	Random    Random
	Routines  Routines
	Large     LargeObjects
	Files     Files
	Search    Search
	Storage   Storage
	// Replication is nil outside a session.
	Replication Replication
	// Session is an ext.Session, or nil outside a session.
	Session any
	// Aside runs work in a goroutine that may outlive the statement. It may be nil.
	Aside func(work func())
	// Pacer is nil unless the session is under resource control.
	Pacer Pacer
	// ASCIICase is desc.Database.ASCIICase. Immutable functions depend on it, so every derived Env must keep it.
	ASCIICase bool
	// DefaultCollation is desc.Database.Collation, which every derived Env must keep too.
	DefaultCollation types.OID
	// Ctype is that of the database, which every derived Env must keep too.
	Ctype ctype.Database
	// Shared is nil until a kernel keeps something there for all its call sites, for one execution of a statement.
	Shared map[any]any
	// Switches has the session's disabled optimizations and forced fallbacks.
	Switches optimization.Switches
}

// Uses reports whether an optimization is enabled. e may be nil.
func (e *Env) Uses(id optimization.ID) bool { return e == nil || !e.Switches.Disabled.Has(id) }

// FallsBack reports whether an optimization must take its fallback. e may be nil.
func (e *Env) FallsBack(id optimization.ID) bool { return e != nil && e.Switches.Forced.Has(id) }

// Pacer meters and throttles one goroutine of a statement. Concurrent calls are safe, but count as one goroutine's.
type Pacer interface {
	// Pace charges the time since the last call, and may sleep until ctx ends.
	Pace(ctx context.Context)
	// Pause stops the meter until the next Pace.
	Pause()
	// Fork returns the Pacer for a parallel worker.
	Fork() Pacer
}

// Interrupt returns an error if the statement is to stop. Between statements there is no context, and no reason.
// It may sleep, so the caller must hold no mutex that other sessions need.
func (e *Env) Interrupt() error {
	if e == nil || e.Context == nil {
		return nil
	}
	if e.Pacer != nil {
		e.Pacer.Pace(e.Context)
	}
	return context.Cause(e.Context)
}

// Pinned returns a statement's context in a form that another goroutine may use or derive from. It stays cancelled even if an
// exception handler catches the cancellation.
func Pinned(ctx context.Context) context.Context {
	if p, ok := ctx.(interface{ Pinned() context.Context }); ok {
		return p.Pinned()
	}
	return ctx
}

// Clock provides the start times of the transaction and the statement, and the current time, in µs since 2000-01-01.
type Clock interface {
	Transaction() int64
	Statement() int64
	Now() int64
	Sleep(ctx context.Context, micros int64) error
}

// Settings implements SET and SHOW.
type Settings interface {
	// Source is for settings that the code knows by name.
	setting.Source
	// Get returns a setting's value as SHOW prints it. If missing is set, an unknown name returns found = false instead of an
	// error.
	Get(name string, missing bool) (value string, found bool, err error)
	Set(name, value string, local bool) error
}

// Names looks up names, privileges and definitions in the latest committed catalog, with the transaction's own changes applied.
type Names interface {
	CurrentUser() string
	SessionUser() string
	// SystemUser returns method:identity as the client authenticated, or "" if it did not.
	SystemUser() string
	CurrentUserOID() types.OID
	Database() string
	DatabaseOID() types.OID
	// SearchPath lists the schemas searched, by OID; implicit adds pg_catalog
	// and the temporary schema.
	SearchPath(implicit bool) []types.OID
	// MakeCurrentSchema creates the temporary schema if search_path begins with it and the session may create it.
	MakeCurrentSchema(context.Context) error
	SchemaName(types.OID) (string, bool)
	RoleName(types.OID) (string, bool)
	RoleOID(name string) (types.OID, bool)
	// Has implements the has_*_privilege functions. class is "table", "column", "schema", "database", "sequence", "function",
	// "role" and so on. privilege may end in " WITH GRANT OPTION". found is false for an unknown object.
	Has(role types.OID, class string, object types.OID, column int16, privilege string) (has, found bool, err error)
	// Secured reports whether row security applies to the current user for a table (row_security_active).
	Secured(relation types.OID) bool
	// Readable reports whether the current user may read a column of a relation or, for column 0, the whole relation.
	Readable(relation types.OID, column int16) bool
	// Visible reports whether an object's unqualified name resolves to it. class is "relation", "type", "function", "operator",
	// "collation", "opclass" and so on.
	Visible(class string, object types.OID) (visible, found bool)
	// Updatable returns the commands that can write to a relation, as a mask of PostgreSQL's CmdType bits: UPDATE 4, INSERT 8,
	// DELETE 16. If a column is given, they must be able to set it. A view's triggers count only if triggers is set.
	Updatable(relation types.OID, column int16, triggers bool) (int32, error)
	// Definition prints an object: "view", "index", "constraint", "rule", "trigger",
	// "function", "default" …, as pg_get_*def do.
	Definition(class string, object types.OID, column int, pretty bool) (string, bool, error)
	// Expression deparses a stored expression of a relation, or a list of them (pg_get_expr). there reports whether the
	// relation exists.
	Expression(text string, relation types.OID, layout Layout) (shown string, there bool, err error)
	// Size estimates bytes on disk: "relation", "table", "indexes", "total",
	// "database", "tablespace".
	Size(class string, object types.OID) (int64, bool)
	// FileNode returns the relfilenode of a relation, or 0 if it has none.
	FileNode(relation types.OID) types.OID
	// Comment implements obj_description and the related functions. catalog is the OID of the object's class.
	Comment(catalog, object types.OID, sub int32) (string, bool)
	// SerialSequence implements pg_get_serial_sequence.
	SerialSequence(table, column string) (string, bool, error)
	// ParseType resolves a type name as SQL writes it, and returns the type and its modifier.
	ParseType(text string) (*types.Type, int32, error)
	// TypeByOID finds any type.
	TypeByOID(types.OID) *types.Type
}

// Layout is a set of flags that control how definitions and expressions are printed.
type Layout uint8

// The flags of a Layout.
const (
	Pretty Layout = 1 << iota // without the parentheses and schemas that are not needed
	Lines                     // clauses and CASE on lines of their own
)

// Sequences implements nextval, currval, lastval and setval. A sequence is identified by its OID.
type Sequences interface {
	// Next returns the next n values or, with an error, those generated before it. The slice is valid until the next call. No
	// privilege is checked for an identity column.
	Next(sequence types.OID, n int, identity bool) ([]int64, error)
	Current(sequence types.OID) (int64, error)
	Last() (int64, error)
	Set(sequence types.OID, value int64, called bool) error
	// State returns the sequence's last_value and is_called.
	State(sequence types.OID) (last int64, called bool, err error)
}

// Locks implements the advisory lock functions. Try returns false if another session holds the lock.
type Locks interface {
	Lock(key int64, pair, shared, session bool) error
	Try(key int64, pair, shared, session bool) (bool, error)
	Unlock(key int64, pair, shared bool) (bool, error)
	UnlockAll()
}

// Activity lets functions inspect and signal sessions, transactions and the server.
type Activity interface {
	PID() int32
	Cancel(pid int32) (bool, error)
	Terminate(pid int32) (bool, error)
	// AwaitExit reports whether a session ends within the given milliseconds, and warns if not.
	AwaitExit(pid int32, timeout int64) (bool, error)
	BlockedBy(pid int32) []int32
	// XID returns the transaction's ID. If it has none, XID allocates one if assign is set, and otherwise returns 0.
	XID(assign bool) uint64
	// NextXID returns the transaction ID that will be allocated next.
	NextXID() uint64
	// TransactionStatus implements pg_xact_status. It returns "" if the status is no longer known.
	TransactionStatus(xid uint64) (string, error)
	StartTime() int64  // of the server, µs since 2000-01-01
	ReloadTime() int64 // of the configuration
	// Reload reloads the configuration. Each session applies it at its next statement.
	Reload() bool
	// RotateLog rotates the server log, and reports whether that is written to files.
	RotateLog() bool
	// ClientAddress and ServerAddress return the endpoints of the connection. They are invalid for a local connection.
	ClientAddress() netip.AddrPort
	ServerAddress() netip.AddrPort
	BackendStart() int64
	IsFollower() bool // reports whether the node is a follower
	Notify(channel, payload string) error
	Export() (string, error) // exports the transaction's snapshot (pg_export_snapshot)
	// NotificationQueueUsage returns the fraction of the notification queue that is in use.
	NotificationQueueUsage() float64
}

// State exposes the current state of the session and the server, for views such as pg_stat_activity, pg_locks, pg_settings and
// pg_cursors.
type State interface {
	// List returns the rows of the set-returning function with the given pg_proc.prosrc. A row has one value for each column,
	// and nil for NULL. arg is the function's argument, or nil if it has none.
	List(source string, arg any) ([][]any, error)
	// Counter returns the value of a pg_stat_get_* function, named without that prefix, for a relation or database. Times are
	// in µs. ok is false if the counter is not maintained, or the event has not occurred yet.
	Counter(name string, object types.OID) (n int64, ok bool)
	// ClearStatsSnapshot discards the transaction's snapshot of the counters that it has read (pg_stat_clear_snapshot).
	ClearStatsSnapshot()
	// ResetCounters resets the statistics of a relation or, for 0, of the whole database.
	ResetCounters(relation types.OID)
	// ResetCalls resets the statistics of a function.
	ResetCalls(function types.OID)
	// ResetServer resets the named group of server-wide statistics.
	ResetServer(target string) error
	// DumpTable marks a table of the extension whose script is running, so that dumps include its rows that satisfy condition
	// (pg_extension_config_dump).
	DumpTable(table types.OID, condition string) error
}

// Replication implements the functions for the change stream, replication slots, origins and subscriptions.
type Replication interface {
	// Call runs a function by its pg_proc.prosrc. An argument is nil, a bool, an int64, a string or a []*string. The rows are
	// as those of State.List; a function that returns no set has exactly one.
	Call(source string, args []any) ([][]any, error)
}

// Objects converts between the IDs and the names of catalog objects.
type Objects interface {
	// Identify returns the names of an object. If it does not exist, ok is false and only Kind is set.
	Identify(class, object types.OID, sub int32) (o Object, ok bool, err error)
	// Address finds an object by its kind, Names and Args.
	Address(kind string, names, args []string) (class, object types.OID, sub int32, err error)
	// HashKey returns the key types and hash functions of a hash-partitioned table.
	HashKey(table types.OID) ([]*types.Type, []*Func, error)
}

// Object has the various names of a catalog object. An empty string means NULL.
type Object struct {
	Words                        string // as pg_describe_object returns it, such as "table t"
	Kind, Schema, Name, Identity string // as pg_identify_object returns them
	Names, Args                  []string
}

// Runner runs SQL on the session's behalf with the caller's transaction.
type Runner interface {
	// Query runs an internal statement with parameters, and calls fn for each row. fn must not retain the row.
	Query(sql string, params []*vector.Vector, fn func(row []*vector.Vector, i int) error) error
	// For is like Query, but runs a constraint's statement as the owner of the table. Triggers and anything else that the
	// statement causes have the owner's privileges too.
	For(owner types.OID, sql string, params []*vector.Vector, fn func(row []*vector.Vector, i int) error) error
	// Select is like Query for a query that the user supplied. It first passes the result's columns to check.
	Select(sql string, check func(columns []types.Field) error, fn func(row []*vector.Vector, i int) error) error
	// Execute is like Select for a list of read-only statements. It passes on the rows of the last one.
	Execute(sql string, check func(columns []types.Field) error, fn func(row []*vector.Vector, i int) error) error
	// Fetch is like Select for the next rows of a cursor.
	Fetch(cursor string, count int64, check func(columns []types.Field) error, fn func(row []*vector.Vector, i int) error) error
}

// Routines runs user-defined functions within the calling statement.
type Routines interface {
	// Call evaluates a function for row i of its arguments, and writes the result to row i of out.
	Call(c *Call, args []*vector.Vector, i int, out *vector.Vector) error
	// Rows starts a function that returns a set.
	Rows(c *Call, args []*vector.Vector) (Rows, error)
	// TriggerDepth returns the current nesting level of triggers.
	TriggerDepth() int32
	// Snapshot returns the statement's snapshot in terms of transaction IDs.
	Snapshot() (format.Snapshot, error)
}

// LargeObjects implements the lo_* functions. An object is identified by its OID, and an open one by a descriptor, which is
// valid at most until the transaction ends.
type LargeObjects interface {
	// Create creates an empty large object. If oid is 0, it chooses an unused OID.
	Create(oid types.OID) (types.OID, error)
	Remove(oid types.OID) error
	Open(oid types.OID, mode int32) (descriptor int32, err error)
	Close(descriptor int32) error
	// Read returns the next n bytes, fewer at the end.
	Read(descriptor int32, n int64) ([]byte, error)
	Write(descriptor int32, data []byte) error
	// Seek sets the offset of the next read or write. whence is as for io.Seeker.
	Seek(descriptor int32, offset int64, whence int32) (int64, error)
	Truncate(descriptor int32, size int64) error
	// Import creates a large object from a file on the server, and Export writes one to a file.
	Import(file string, oid types.OID) (types.OID, error)
	Export(oid types.OID, file string) error
}

// Files gives access to the server's files. A relative name is resolved against the data directory.
type Files interface {
	// Read returns length bytes from offset, or all remaining bytes if length is negative. A negative offset counts from the
	// end.
	Read(name string, offset, length int64) ([]byte, error)
	// List returns the names in a directory, beginning with "." and "..".
	List(name string) ([]string, error)
	Stat(name string) (File, error)
	// Temporary lists the temporary files in a tablespace.
	Temporary(tablespace types.OID) ([]File, error)
	// Logs lists the files in log_directory.
	Logs() ([]File, error)
}

// Storage inspects the storage of relations, for extensions such as pg_prewarm, pgrowlocks and amcheck.
type Storage interface {
	// CleanPendingList merges the committed pending entries of a GIN index, and returns their size in pages.
	CleanPendingList(index types.OID) (pages int64, err error)
	// Warm loads the blocks first to last of a relation into the cache. blocks is the relation's total number of blocks.
	Warm(relation types.OID, first, last, blocks int64) error
	// RowLocks returns the locked rows of a table and their holders, in the format of pgrowlocks.
	RowLocks(table types.OID) ([][]any, error)
	// CheckIndex compares an index with its table, and returns an error that describes a mismatch.
	CheckIndex(index types.OID, how CheckIndex) error
	// CheckTable returns the rows that are unreadable or misplaced, in the format of verify_heapam.
	CheckTable(table types.OID, how CheckTable) ([][]any, error)
}

// CheckIndex selects the checks that are made besides comparing each index entry with its row.
type CheckIndex struct {
	Locked bool // block writes to the table during the check
	Rows   bool // verify that each row has an entry
	Search bool // verify that a search by key finds each entry
	GIN    bool // expect a GIN index instead of a B-tree
}

// CheckTable limits a table check to a range of blocks. A nil bound means no limit.
type CheckTable struct {
	First, Last *int64
	Stop        bool // stop after the first corrupt block
}

// File is a file or directory; times are µs since 2000-01-01.
type File struct {
	Name                        string
	Size                        int64
	Accessed, Modified, Changed int64
	Directory                   bool
}

// Search provides text search configurations and dictionaries. It is safe for concurrent use.
type Search interface {
	// Current returns default_text_search_config.
	Current() (types.OID, error)
	Configuration(types.OID) (*analyze.Configuration, error)
	Dictionary(types.OID) (*analyze.Dictionary, error)
}

// Random is the session's pseudo-random generator (setseed).
type Random interface {
	Seed(float64)
	Float64() float64 // in [0, 1)
	Uint64() uint64
	Normal() float64
	// Bytes fills b from the operating system's generator (gen_random_uuid).
	Bytes(b []byte)
}

// OrderCollation is types.OrderCollation in the database. e may be nil.
func (e *Env) OrderCollation(t *types.Type, collation types.OID) types.OID {
	if e == nil {
		return collation
	}
	return types.OrderCollation(t, collation, e.DefaultCollation)
}

// CaseRules returns the case rules of a collation in the database. e may be nil.
func (e *Env) CaseRules(collation types.OID) ctype.Rules {
	if e == nil {
		e = &Env{}
	}
	rules := collate.Ctype(uint32(collation), e.Ctype)
	if !e.ASCIICase && collate.HasCtypeC(uint32(collation)) {
		return ctype.Rules{}
	}
	return rules
}

// RegexKind returns the kind that regular expressions follow under a collation. e may be nil.
func (e *Env) RegexKind(collation types.OID) ctype.Kind {
	kind := e.CaseRules(collation).Kind
	switch {
	case collation < types.FirstUser && collate.HasCtypeC(uint32(collation)): // also without ASCIICase
		return ctype.ASCII
	case kind == ctype.Turkic && types.IsDefaultCollation(collation): // PostgreSQL pairs ASCII letters as in C there
		return ctype.Libc
	}
	return kind
}

// Zone returns the session's time zone.
func (e *Env) Zone() *datetime.Zone {
	if f := e.Format; f != nil && f.Datetime != nil && f.Datetime.Zone != nil {
		return f.Datetime.Zone
	}
	return datetime.UTC
}

// TypeByOID returns a built-in type or one of the catalog, or nil. A nil Env knows only the former.
func (e *Env) TypeByOID(oid types.OID) *types.Type {
	if t := types.Builtin(oid); t != nil || e == nil || e.Names == nil {
		return t
	}
	return e.Names.TypeByOID(oid)
}
