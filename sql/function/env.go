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
	"datapunk/types/format"
	"datapunk/types/vector"
)

// Env is the world as functions see it: small interfaces that the session
// implements. Fields are set once for a statement.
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
	// Aside runs work in a goroutine that may outlive the statement; nil: there is none.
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

// Pinned is a statement's context for another goroutine, or to derive one from. It stays cancelled when a handler catches the cancel.
func Pinned(ctx context.Context) context.Context {
	if p, ok := ctx.(interface{ Pinned() context.Context }); ok {
		return p.Pinned()
	}
	return ctx
}

// Clock gives the three times of PostgreSQL, in µs since 2000-01-01.
type Clock interface {
	Transaction() int64
	Statement() int64
	Now() int64
	Sleep(ctx context.Context, micros int64) error
}

// Settings is SET and SHOW.
type Settings interface {
	// Source is for settings that the code knows by name.
	setting.Source
	// Get returns a setting's value as SHOW prints it; missing says whether an
	// unknown name is "" and false instead of an error.
	Get(name string, missing bool) (value string, found bool, err error)
	Set(name, value string, local bool) error
}

// Names answers what the catalog knows about names and objects, as of the
// latest committed version plus this transaction's changes.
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
	// MakeCurrentSchema makes the temporary schema if search_path begins with it, and the session may.
	MakeCurrentSchema(context.Context) error
	SchemaName(types.OID) (string, bool)
	RoleName(types.OID) (string, bool)
	RoleOID(name string) (types.OID, bool)
	// Has answers the has_*_privilege family: class is "table", "column",
	// "schema", "database", "sequence", "function", "role" …; privilege may end in
	// " WITH GRANT OPTION". found is false for an unknown object.
	Has(role types.OID, class string, object types.OID, column int16, privilege string) (has, found bool, err error)
	// Secured tells whether the policies of a table hold for the current user (row_security_active).
	Secured(relation types.OID) bool
	// Readable tells whether the current user may read a column of a relation, or (0) all of it.
	Readable(relation types.OID, column int16) bool
	// Visible tells whether a name without schema finds the object first; class
	// is "relation", "type", "function", "operator", "collation", "opclass" ….
	Visible(class string, object types.OID) (visible, found bool)
	// Updatable says by which statements a relation can be written to, as bits of PostgreSQL's CmdType: UPDATE 4, INSERT 8,
	// DELETE 16. With a column it is asked of those that set it; triggers of views count if triggers is true.
	Updatable(relation types.OID, column int16, triggers bool) (int32, error)
	// Definition prints an object: "view", "index", "constraint", "rule", "trigger",
	// "function", "default" …, as pg_get_*def do.
	Definition(class string, object types.OID, column int, pretty bool) (string, bool, error)
	// Expression prints a stored expression of a relation, or a list of them (pg_get_expr); there tells whether there is
	// such a relation.
	Expression(text string, relation types.OID, layout Layout) (shown string, there bool, err error)
	// Size estimates bytes on disk: "relation", "table", "indexes", "total",
	// "database", "tablespace".
	Size(class string, object types.OID) (int64, bool)
	// FileNode is the relfilenode of a relation, 0 if it has none.
	FileNode(relation types.OID) types.OID
	// Comment is obj_description and its kin; catalog is the class's OID.
	Comment(catalog, object types.OID, sub int32) (string, bool)
	// SerialSequence is pg_get_serial_sequence.
	SerialSequence(table, column string) (string, bool, error)
	// ParseType resolves a type name as SQL writes it, and returns the type and its modifier.
	ParseType(text string) (*types.Type, int32, error)
	// TypeByOID finds any type.
	TypeByOID(types.OID) *types.Type
}

// Layout is how definitions and expressions are printed.
type Layout uint8

// The parts of a Layout.
const (
	Pretty Layout = 1 << iota // without the parentheses and schemas that are not needed
	Lines                     // clauses and CASE on lines of their own
)

// Sequences is nextval and its kin, by pg_class OID.
type Sequences interface {
	// Next gives the next n values, and with an error those before it; the list is good until the next call. It
	// asks no privilege for an identity column.
	Next(sequence types.OID, n int, identity bool) ([]int64, error)
	Current(sequence types.OID) (int64, error)
	Last() (int64, error)
	Set(sequence types.OID, value int64, called bool) error
	// State is the last value, and whether it was given out.
	State(sequence types.OID) (last int64, called bool, err error)
}

// Locks is the advisory lock functions. Try returns false where the lock is held
// by another session.
type Locks interface {
	Lock(key int64, pair, shared, session bool) error
	Try(key int64, pair, shared, session bool) (bool, error)
	Unlock(key int64, pair, shared bool) (bool, error)
	UnlockAll()
}

// Activity is what functions may know of and do to sessions and transactions.
type Activity interface {
	PID() int32
	Cancel(pid int32) (bool, error)
	Terminate(pid int32) (bool, error)
	// AwaitExit reports whether a session ends within the given milliseconds, and warns if not.
	AwaitExit(pid int32, timeout int64) (bool, error)
	BlockedBy(pid int32) []int32
	// XID is the transaction's number; assign allots one if there is none (else 0).
	XID(assign bool) uint64
	// NextXID is the number that will be allotted next.
	NextXID() uint64
	// Fate is pg_xact_status: "" where it is not known any more.
	Fate(xid uint64) (string, error)
	StartTime() int64  // of the server, µs since 2000-01-01
	ReloadTime() int64 // of the configuration
	// Reload has the configuration read again, which each session minds with its next statement.
	Reload() bool
	// RotateLog has the server's log begin other files, and tells whether it is in files.
	RotateLog() bool
	// ClientAddress and ServerAddress are the ends of the connection, not valid if it is local.
	ClientAddress() netip.AddrPort
	ServerAddress() netip.AddrPort
	BackendStart() int64
	Isolated() bool // the node follows another
	Notify(channel, payload string) error
	Export() (string, error) // gives others the transaction's snapshot
	// Unheard is the part of the room for notifications that is in use.
	Unheard() float64
}

// State is what the session and the server hold at the moment, as the views
// pg_stat_activity, pg_locks, pg_settings, pg_cursors and their kin show it.
type State interface {
	// List gives the rows of a set-returning function, by its pg_proc.prosrc: one value
	// for each of its columns, nil for null. arg is its argument, nil without one.
	List(source string, arg any) ([][]any, error)
	// Counter is a counter that a pg_stat_get_* function shows, by its name behind
	// pg_stat_get_; object is a relation or database. Times are in µs. ok is
	// false where nothing counts, or nothing has happened yet.
	Counter(name string, object types.OID) (n int64, ok bool)
	// ForgetFigures lets the transaction see counters anew: it keeps those that it has looked at.
	ForgetFigures()
	// ResetCounters forgets what was counted of a relation of the database, or of all of it (0).
	ResetCounters(relation types.OID)
	// ResetCalls forgets what was counted of a function of the database.
	ResetCalls(function types.OID)
	// ResetServer forgets what was counted of a part of the server.
	ResetServer(target string) error
	// DumpTable has the rows of a table of the extension dumped whose script runs, or those that a condition tells.
	DumpTable(table types.OID, condition string) error
}

// Replication is the stream of commits, and the slots, origins and subscriptions around it.
type Replication interface {
	// Call runs a function by its pg_proc.prosrc. An argument is nil, a bool, an int64, a string or a []*string. The rows are
	// as those of State.List; a function that returns no set has exactly one.
	Call(source string, args []any) ([][]any, error)
}

// Objects tells what an object is called: any row of any catalog.
type Objects interface {
	// Identify tells what is known of an object: of one that is not there, ok is false, the kind alone.
	Identify(class, object types.OID, sub int32) (o Object, ok bool, err error)
	// Address finds an object by its kind, Names and Args.
	Address(kind string, names, args []string) (class, object types.OID, sub int32, err error)
	// HashKey is the key of a table that is partitioned by HASH: the types, and the functions that hash them.
	HashKey(table types.OID) ([]*types.Type, []*Func, error)
}

// Object is the ways to name an object; "" is null.
type Object struct {
	Words                        string // "table t", as pg_describe_object has it
	Kind, Schema, Name, Identity string // as pg_identify_object has them
	Names, Args                  []string
}

// Runner runs SQL on the session's behalf with the caller's transaction.
type Runner interface {
	// Query runs a statement of the server's own with parameters and gives each row to fn, which
	// must not keep it.
	Query(sql string, params []*vector.Vector, fn func(row []*vector.Vector, i int) error) error
	// For does the same for a constraint, as the owner of the table whose rows it is about: triggers and
	// whatever else runs behind the statement have the owner's rights.
	For(owner types.OID, sql string, params []*vector.Vector, fn func(row []*vector.Vector, i int) error) error
	// Select does the same with a query that the user gave, whose columns are checked first.
	Select(sql string, check func(columns []types.Field) error, fn func(row []*vector.Vector, i int) error) error
	// Execute does so with statements of which none may change anything, and gives the rows of the last.
	Execute(sql string, check func(columns []types.Field) error, fn func(row []*vector.Vector, i int) error) error
	// Fetch does so with the next rows of a cursor.
	Fetch(cursor string, count int64, check func(columns []types.Field) error, fn func(row []*vector.Vector, i int) error) error
}

// Routines runs the functions that users wrote, within the statement that calls them.
type Routines interface {
	// Call computes a function for row i of its arguments and puts the result there in out.
	Call(c *Call, args []*vector.Vector, i int, out *vector.Vector) error
	// Rows starts a function that returns a set.
	Rows(c *Call, args []*vector.Vector) (Rows, error)
	// TriggerDepth is within how many triggers the statement runs.
	TriggerDepth() int32
	// Snapshot is which transactions are over for the statement.
	Snapshot() (format.Snapshot, error)
}

// LargeObjects is the lo_* functions: large objects by OID, open ones by descriptor, which is
// closed with the transaction at the latest.
type LargeObjects interface {
	// Create makes an empty object; of the OID 0, any that is free.
	Create(oid types.OID) (types.OID, error)
	Remove(oid types.OID) error
	Open(oid types.OID, mode int32) (descriptor int32, err error)
	Close(descriptor int32) error
	// Read gives the next n bytes, fewer at the end.
	Read(descriptor int32, n int64) ([]byte, error)
	Write(descriptor int32, data []byte) error
	// Seek sets where the next byte is read or written, whence as io.Seeker has it.
	Seek(descriptor int32, offset int64, whence int32) (int64, error)
	Truncate(descriptor int32, size int64) error
	// Import makes an object of a file of the server, Export the reverse.
	Import(file string, oid types.OID) (types.OID, error)
	Export(oid types.OID, file string) error
}

// Files is files of the server. A name that is no path from the root leads from the data directory.
type Files interface {
	// Read gives the bytes from an offset, length of them or, if it is negative, all; a negative
	// offset is from the end.
	Read(name string, offset, length int64) ([]byte, error)
	// List gives the names in a directory, first . and the one above.
	List(name string) ([]string, error)
	Stat(name string) (File, error)
	// Temporary lists the temporary files in a tablespace.
	Temporary(tablespace types.OID) ([]File, error)
	// Logs lists the files in log_directory.
	Logs() ([]File, error)
}

// Storage looks into what relations are kept in, for extensions that are about that.
type Storage interface {
	// Warm reads blocks of a relation into memory: from the first to the last, of so many.
	Warm(relation types.OID, first, last, blocks int64) error
	// RowLocks tells who has locked which rows of a table, as pgrowlocks has it.
	RowLocks(table types.OID) ([][]any, error)
	// CheckIndex compares a btree index with its table, and fails with what does not fit.
	CheckIndex(index types.OID, how CheckIndex) error
	// CheckTable looks for rows that cannot be read or are in a wrong place, as verify_heapam has it.
	CheckTable(table types.OID, how CheckTable) ([][]any, error)
}

// CheckIndex says how much is compared besides each entry with its row.
type CheckIndex struct {
	Locked bool // nobody may change the table meanwhile
	Rows   bool // each row has to have its entry
	Search bool // each entry has to be found by its key
	GIN    bool // the index has to be a GIN index, not a B-tree
}

// CheckTable says what is looked at, by blocks; nil is no limit.
type CheckTable struct {
	First, Last *int64
	Stop        bool // behind the first block with something wrong
}

// File is a file or directory; times are µs since 2000-01-01.
type File struct {
	Name                        string
	Size                        int64
	Accessed, Modified, Changed int64
	Directory                   bool
}

// Search is the configurations and dictionaries of text search, for any goroutine.
type Search interface {
	// Current is default_text_search_config.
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
