// Package ext defines the interface between the server and its extensions.
//
// An extension is a Go package that calls Register from an init function, or whose Extension is passed to datapunk.Main. Like
// PostgreSQL's, it has a control file and SQL scripts, which CREATE EXTENSION runs; its functions in LANGUAGE C are kernels in
// Go. An extension in SQL alone may also lie in a directory (Path).
//
// Extension lists all that an extension can provide. Only Name and Files are required, and each field says when the server
// calls it. In the other direction, the server implements Host (the node), Session (the calling session) and Conn (a session
// that the extension opens). It may add methods to those, so extensions should not implement them.
//
// Invariants:
//
//	E1  Extensions are registered before a node starts, and never change.
//	E2  Types and symbols that a database has stored keep their names and meaning in later versions.
//	E3  An unused extension without Background costs no start-up time, no goroutine and nothing per statement.
package ext

import (
	"cmp"
	"context"
	"embed"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/access"
	"datapunk/catalog/label"
	"datapunk/catalog/privilege"
	"datapunk/index/custom"
	"datapunk/index/ranked"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// Extension is what a folder registers.
type Extension struct {
	// Name is that of its control file, and of its library unless that has another (Library).
	Name, Library string
	// Files are its control file and its scripts.
	Files embed.FS
	// Migrations change what its scripts have stored, without a new version number. The server runs each one once, as part of the
	// extension, when all nodes know it. The list may only grow, and the rows of older dumps must still fit the tables.
	//
	// A migration need not repeat routines and views. If it has the line "-- APPLY DEFINITIONS", the server runs the part of the script
	// between the lines "-- BEGIN DEFINITIONS" and "-- END DEFINITIONS" there, with OR REPLACE. Of several pending migrations it runs
	// all the parts before that line, then the definitions once, then the parts after it.
	Migrations []string
	// ScriptIsCurrent says that the script includes the effect of all Migrations, so that an installation runs none of them. One
	// during a rolling upgrade still gets the new migrations afterwards, which must therefore be idempotent.
	ScriptIsCurrent bool
	// RequiredMigrations is the number of Migrations that its code relies on, at most those of the previous release. In a database
	// with fewer, Installed and Session.Install fail, and its jobs do not run.
	RequiredMigrations int
	// Repairs are the statements of its migrations that correct users' objects. A reset to a commit from before a migration restores
	// those objects, and so repeats these.
	Repairs []string
	// Kinds are the kinds of objects that it stores in its tables.
	Kinds []ObjectKind
	// InternalSchema makes the schema that its control file names internal, like those that its scripts create: its objects there get
	// no default privileges, and pg_write_all_data cannot change its tables.
	InternalSchema bool
	// Functions are the kernels of its functions in LANGUAGE C, by symbol.
	Functions function.Table
	// Symbol replaces Functions in a large library that builds its kernels on first use. It returns nil for an unknown symbol.
	Symbol func(name string) *function.Impl
	// Expand, if not nil, rewrites a script of Files whenever it is read, for example to insert generated statements.
	Expand func(script string) string
	// Types are the forms of its base types, by the types' names; those of a type that PostgreSQL's own functions read and
	// write, and that compares as PostgreSQL's does, need none.
	Types map[string]*types.Form
	// IndexMethods are its index access methods, by the names that its script gives to CREATE ACCESS METHOD.
	IndexMethods map[string]*ranked.Method
	// SearchMethods are like IndexMethods, but find rows by conditions and not by rank.
	SearchMethods map[string]*custom.Method
	// Wrappers are its foreign data wrappers, by name. Each adds the symbols NAME_handler and NAME_validator.
	Wrappers map[string]Wrapper
	// Settings are what its functions ask function.Settings for. Their names have a prefix and a dot.
	Settings []Setting
	// CheckSetting, if not nil, may refuse a value for another name with the prefix Name, in a database that has the extension.
	// name is in lower case. It must not run SQL, since the session may be starting.
	CheckSetting func(s Session, name, value string) error
	// NeedsLoad confines the hooks Planner, Statements and Audit to sessions that have loaded the library, by LOAD or a preload setting.
	NeedsLoad bool

	// Views, Procedures and BuiltinFunctions are added to the built-in schema datapunk of every database. An extension that has any
	// needs no Files.
	Views            []View
	Procedures       []Procedure
	BuiltinFunctions []BuiltinFunction
	// TableFunctions returns the function in FROM that has a name, or nil.
	TableFunctions func(name string) *TableFunction

	// Start returns the extension's state for one node. It is called once, by the first Host.State that asks for it. If the state is
	// an io.Closer, it is closed when the node's store is, after all sessions and jobs have ended.
	Start func(Host) (state any, err error)
	// Statements observes the statements of all sessions, whether or not their databases have the extension.
	Statements *StatementHook
	// Audit observes statements before they take effect, in all databases.
	Audit AuditHook
	// DDL is called after each statement that has changed the catalog, in all databases.
	DDL DDLHook
	// CheckInBranch may refuse a query in a branch, whose catalog c has granted what it needs.
	CheckInBranch func(s Session, c catalog.Snapshot, needs []*logical.Need) error
	// CheckInPast is CheckInBranch for a query that reads a past moment of any database.
	CheckInPast func(s Session, c catalog.Snapshot, needs []*logical.Need) error
	// BeforeRestore may change a database of a temporary node, from which s is about to restore a table, or for 0 that database.
	BeforeRestore func(s, restored Session, table types.OID) error
	// Utility takes over utility statements in all databases.
	Utility *UtilityHook
	// LabelProviders validate SECURITY LABEL in all databases.
	LabelProviders []LabelProvider
	// Planner wraps the planning of queries in all databases.
	Planner *PlannerHook
	// Metrics are exported by GET /metrics, whether or not a database has the extension.
	Metrics []MetricSet
	// Health lists the problems of all roles' objects in the session's database, whether or not that has the extension.
	Health func(Session) ([]Problem, error)
	// Background runs on every node, followers included, until ctx ends. It is called again when a follower becomes the leader.
	Background func(ctx context.Context, host Host)
	// Traces receives the spans of statements in all databases.
	Traces *TraceHook
	// Copy extends COPY FROM in all databases.
	Copy *CopyHook
	// Routes are served whether or not a database has the extension.
	Routes []Route
	// Jobs lists the extension's background jobs in one database that has it. It is called on the primary: when that starts, after
	// JobRunner.Reload, and every minute. A job that it no longer lists is cancelled and loses its history.
	Jobs func(ctx context.Context, host Host, database string) ([]Job, error)
}

// Setting is one of an extension's.
type Setting struct {
	Name        string
	Kind        string // bool, integer, real, string or enum, as pg_settings has it
	Default     string
	Unit        string // of an integer: ms, s, kB and so on
	Min, Max    float64
	Options     []string
	Context     string // who may change it and when, as pg_settings has it; "" is user
	About, More string
	// Check, if not nil, validates a value of kind string.
	Check func(value string) error
	// Extension is the name of the extension, which Settings fills in.
	Extension string
}

// Settings are those of all extensions.
func Settings() (list []Setting) {
	for _, name := range slices.Sorted(maps.Keys(registered)) {
		for _, s := range registered[name].Settings {
			s.Extension = name
			list = append(list, s)
		}
	}
	return list
}

var (
	registered = map[string]*Extension{}
	inOrder    []*Extension
)

// All returns the extensions in the order of their registration. The caller must not change them.
func All() []*Extension { return inOrder }

// Find returns the extension of a name, or nil.
func Find(name string) *Extension { return registered[name] }

// Register makes an extension known. It is for init functions.
func Register(e Extension) {
	if registered[e.Name] != nil {
		panic(fmt.Sprintf("ext: two extensions are called %q", e.Name))
	}
	if _, err := fs.Stat(e.Files, e.Name+suffix); err != nil && (e.Files != embed.FS{} || len(e.Views)+len(e.Procedures)+len(e.BuiltinFunctions)+len(e.Settings) == 0) {
		panic(fmt.Sprintf("ext: %q: %v", e.Name, err))
	}
	registered[e.Name], inOrder = &e, append(inOrder, &e)
	privilege.Bundle(e.Name, e.InternalSchema)
	e.registerWrappers()
	for name, method := range e.IndexMethods {
		access.Register(name, method)
	}
	for name, method := range e.SearchMethods {
		access.RegisterCustom(name, method)
	}
	for _, p := range e.LabelProviders {
		label.Register(p.Name)
	}
	for i := range e.Views {
		e.Views[i].register()
	}
	for i := range e.Procedures {
		e.Procedures[i].register()
	}
	for i := range e.BuiltinFunctions {
		e.BuiltinFunctions[i].register()
	}
	for name, form := range e.Types {
		form.Name = FormName(e.Name, name)
		types.RegisterForm(form)
	}
}

// FormName is what catalogs remember of an extension's base type.
func FormName(extension, name string) string { return extension + "." + name }

// Libraries are the kernels of all extensions, for function.Registry.
func Libraries() map[string]function.Table {
	all := map[string]function.Table{}
	for name, e := range registered {
		all[cmp.Or(e.Library, name)] = e.Functions
	}
	return all
}

// AddLibraries gives a new registry the kernels of all extensions.
func AddLibraries(r *function.Registry) {
	r.Extend(Libraries())
	for name, e := range registered {
		if e.Symbol != nil {
			r.SetLibrary(cmp.Or(e.Library, name), e.Symbol)
		}
	}
}

// builtIn are the files of the registered extensions, as one directory.
type builtIn struct{}

func (builtIn) read(name string) ([]byte, error) {
	of, _, _ := strings.Cut(strings.TrimSuffix(name, suffix), "--")
	if e := registered[of]; e != nil {
		text, err := e.Files.ReadFile(name)
		if err == nil && e.Expand != nil && strings.HasSuffix(name, ".sql") {
			text = []byte(e.Expand(string(text)))
		}
		return text, err
	}
	return nil, fs.ErrNotExist
}

func (builtIn) list() []string {
	var names []string
	for _, name := range slices.Sorted(maps.Keys(registered)) {
		entries, _ := registered[name].Files.ReadDir(".")
		for _, e := range entries {
			names = append(names, e.Name())
		}
	}
	return names
}

// Rows is a set of n rows, of which put writes one to row i of out.
func Rows(n int, put func(k int, out []*vector.Vector, i int)) function.Rows {
	return &rows{n: n, put: put}
}

type rows struct {
	at, n int
	put   func(k int, out []*vector.Vector, i int)
}

func (r *rows) Next(out []*vector.Vector, limit int) (int, error) {
	given := min(limit, r.n-r.at)
	for i := range given {
		r.put(r.at+i, out, i)
	}
	r.at += given
	return given, nil
}

// InOut adds the functions that read and write the values of a base type: in, out, recv and send behind a prefix.
func InOut(t function.Table, prefix string) {
	t[prefix+"in"] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		mod := int32(-1)
		if len(args) == 3 {
			mod = vector.Of[int32](args[2])[args[2].Index(i)]
		}
		return format.ParseText(c.Env.Format, c.Return, mod, args[0].String(i), out, i)
	})
	t[prefix+"out"] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		out.SetBytes(i, format.AppendText(nil, c.Env.Format, args[0], i))
		return nil
	})
	t[prefix+"send"] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		b, err := format.AppendBinary(nil, c.Env.Format, args[0], i)
		if err == nil {
			out.SetBytes(i, b)
		}
		return err
	})
	t[prefix+"recv"] = Uncallable
}

// Trigger is the kernel of a trigger's function, which nobody else may call.
func Trigger(fire function.TriggerKernel) function.Impl {
	impl := function.Row(func(c *function.Call, _ []*vector.Vector, _ int, _ *vector.Vector) error {
		return pgerr.Newf(pgerr.InternalError, "%s: not fired by trigger manager", c.Func.Source)
	})
	impl.Fire = fire
	return impl
}

// Uncallable is the kernel of functions that no statement can call, since they take or give what is no value: PostgreSQL's own
// code calls them there.
var Uncallable = function.Row(func(c *function.Call, _ []*vector.Vector, _ int, _ *vector.Vector) error {
	return pgerr.Newf(pgerr.FeatureNotSupported, "function %s cannot be called", c.Func.Name)
})
