// Package simulate binds and plans statements without their effects and without users' code: dry runs (ext/engine/dryrun), and plans
// with hypothetical indexes (ext/engine/whatif).
package simulate

import (
	"context"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/mask"
	"datapunk/executor/procedure"
	"datapunk/ext"
	"datapunk/ext/engine/dryrun"
	"datapunk/internal/pgerr"
	"datapunk/planner/search"
	"datapunk/server/extension/extscript"
	"datapunk/server/monitor/tablestats"
	"datapunk/server/runtime/call"
	"datapunk/server/runtime/serverfile"
	"datapunk/server/settings/guc"
	"datapunk/sql/bind"
	"datapunk/sql/builtin/json"
	"datapunk/sql/function"
	"datapunk/sql/parser"
	"datapunk/sql/stmtenv"
	"datapunk/types"
	"datapunk/types/vector"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	Calls            *call.Stack
	Scripts          *extscript.Installer
	ServerFiles      serverfile.Access
	Settings         *guc.Values
	ExtensionSession ext.Session

	Routines    func() Routines
	Statistics  func(catalog.Snapshot) tablestats.Provider
	PlanOptions func(snapshot catalog.Snapshot, params []*vector.Vector, fixed bool) search.Options
	MaskPolicy  func(catalog.Snapshot) mask.Policy
}

// Statements runs the statements of a dry run, in the session of a private engine.
type Statements interface {
	Parse(sql string) (string, []parser.Statement, error)
	Within(routine *function.Func, fn func() error) error
	// Execute runs a statement. A query may have parameters, whose types are inferred.
	Execute(ctx context.Context, sql string, st *parser.Statement) error
	// Atomically calls run for a statement, rolls back only that after an error, and commits outside a transaction block.
	Atomically(st *parser.Statement, run func() error) error
	Close()
}

// Run implements dryrun.Session.
type Run struct {
	Statements
	Store   *dryrun.Store
	env     *Env
	node    *pg.Node // the current statement
	guessed bool     // it has got null instead of the result of a user's function
}

// Attach connects a dry run to the session that has been opened on its Store.
func (d *Run) Attach(env *Env, statements Statements) {
	d.env, d.Statements, d.Store.OnLock = env, statements, d.skipForeignTable
	env.Eval.Routines = nullRoutines{env.Routines(), d}
}

func (d *Run) Catalog() (catalog.Snapshot, error) { return d.env.Catalog() }

func (d *Run) Run(sql string, st *parser.Statement) (dryrun.Effects, error) {
	ctx := d.env.Context()
	d.Store.Reset()
	d.guessed, d.node = false, st.Node
	err := d.Atomically(st, func() error { return pgerr.Guard(func() error { return d.Execute(ctx, sql, st) }) })
	return d.Store.Effects, d.classify(ctx, err)
}

func (d *Run) inferring(sql string) (*bind.Binder, error) {
	d.env.Begin()
	snapshot, err := d.env.Catalog()
	if err != nil {
		return nil, err
	}
	return d.env.InferringBinder(sql, snapshot, nil), nil
}

// classify replaces an error that the dry run itself may have caused.
func (d *Run) classify(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	e := pgerr.Of(d.env.Translate(ctx, err))
	if _, noSession := ext.SessionOf(&d.env.Eval); e.Message == pgerr.Of(noSession).Message {
		return dryrun.Skip("contact other servers or use the state of extensions")
	}
	if e.Code == pgerr.UndefinedObject && (strings.HasPrefix(e.Message, "large object") || strings.HasPrefix(e.Message, "prepared transaction")) {
		return dryrun.Skip("see large objects or prepared transactions")
	}
	if d.guessed && !strings.HasPrefix(string(e.Code), "427") && e.Code != pgerr.InsufficientPrivilege {
		return ErrRoutine()
	}
	return e
}

func (d *Run) Binder(sql string, params ...*types.Type) (*bind.Binder, error) {
	snapshot, err := d.env.Catalog()
	if err != nil {
		return nil, err
	}
	return d.env.ParamBinder(sql, snapshot, params), nil
}

func (d *Run) Compile(c *function.Call) (*procedure.Program, error) { return d.env.Calls.Compile(c) }

// Routines calls users' functions.
type Routines interface {
	function.Routines
	json.CastPolicy
}

// nullRoutines returns null for every function of a user, such as one in the default of a new column.
type nullRoutines struct {
	Routines
	run *Run
}

func (r nullRoutines) Call(_ *function.Call, _ []*vector.Vector, i int, out *vector.Vector) error {
	r.run.guessed = true
	out.SetNull(i)
	return nil
}
