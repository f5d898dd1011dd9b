// Package procedure interprets PL/pgSQL functions (sql/plpgsql). The session runs their SQL, and provides transactions,
// cursors and the catalog.
//
// A Program is a function compiled for particular argument types, and a frame is one call of it. An expression that
// reads no table is evaluated without a plan, with the frame's variables as its parameters.
//
// Invariants:
//   - R1: A variable of a fixed type holds values of that type, converted by assignment casts.
//   - R2: SQL that references a record is bound again when the record's fields change.
//   - R3: A compiled expression serves one evaluation at a time, even in recursive calls.
//   - R4: Between statements, a frame's large values are charged to the session's memory account (memory.go).
package procedure

import (
	"strconv"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/executor/spill"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/eval"
	"datapunk/sql/function"
	lang "datapunk/sql/plpgsql"
	"datapunk/types"
	"datapunk/types/vector"
)

// Tracker is a Session that knows what prepared SQL depends on. With any other, all DDL discards all of it.
type Tracker interface {
	// Tracked calls bind, and records which catalog objects it reads. The returned function valid reports whether all
	// of them are still unchanged.
	Tracked(bind func() error) (valid func() bool, err error)
}

// Session provides the services that the interpreter needs from a database session.
type Session interface {
	// Env returns the environment in which functions are evaluated.
	Env() *function.Env
	// Stamp returns a value that changes whenever names may resolve differently, as after DDL or a change of
	// search_path. The interpreter then checks or discards its prepared SQL.
	Stamp() (Stamp, error)
	// Binder returns a binder for sql that uses the transaction's view of the catalog.
	Binder(sql string) (*bind.Binder, error)
	// WithSnapshot evaluates an expression so that all its stable routines see the same snapshot.
	WithSnapshot(*eval.Eval) (*vector.Vector, error)
	// Statement prepares a statement. Its parameters come from vars or, if vars is nil, from Start and Open.
	Statement(sql string, node *pg.Node, vars Variables) Statement
	// Cursor returns the open cursor with the given name.
	Cursor(name string) (Cursor, error)
	// Within calls run in a subtransaction, which is rolled back if run fails.
	Within(run func() error) error
	// Resume clears the statement's cancellation after an exception handler has caught it.
	Resume()
	// End commits or rolls back, and begins the next transaction.
	End(rollback, chain bool) error
	// Error converts an internal error to the form that clients see.
	Error(error) *pgerr.Error
	Notice(*pgerr.Error)
	// Enter pushes a call onto the stack shown in the context of errors and notices, and returns its caller, or nil.
	// Leave pops it.
	Enter(Context) Context
	Leave()
	// Around returns the context lines of the callers of the innermost function.
	Around() string
}

// Stamp identifies a version of the catalog and the settings. Prepared SQL is checked or discarded when it changes.
type Stamp struct {
	Catalog uint64
	Setting int
	Changes int // number of catalog changes by the current transaction
	User    types.OID
}

// Variables exposes a function's variables to a SQL statement.
type Variables interface {
	bind.Variables
	// Values returns the current values of the bound statement's parameters.
	Values() ([]*vector.Vector, error)
}

// Context describes a call's current position as error CONTEXT lines, innermost first.
type Context interface{ Where() string }

// Statement is a prepared statement. Open generates a cursor name if name is empty.
type Statement interface {
	Start(params []*vector.Vector) (Running, error)
	Open(name string, scroll byte, params []*vector.Vector) (Cursor, error)
}

// Running is a statement in execution.
type Running interface {
	// Columns returns the result columns, or nil if the statement returns no rows.
	Columns() []types.Field
	// Fetch passes up to limit rows to out; 0 means no limit.
	Fetch(limit int64, out func(*vector.Batch) error) (ended bool, err error)
	// Rows returns the number of rows returned or modified.
	Rows() int64
	Kind() Kind
	// Close ends the statement and runs the work deferred to its end.
	Close(err error) error
}

// Kind classifies a statement as a query, a data modification or neither.
type Kind uint8

// Statement kinds.
const (
	Other Kind = iota
	Reads
	Changes
)

// Procedure is implemented by a running CALL statement.
type Procedure interface{ Outputs() []Output }

// Output is an OUT parameter of a procedure: its 0-based position in CALL, and its name.
type Output struct {
	Place int
	Name  string
}

// Cursor is an open query whose rows are fetched on demand.
type Cursor interface {
	Name() string
	Columns() []types.Field
	// Pin marks the cursor as used by a FOR loop, so that it survives a commit.
	Pin()
	// Closable returns an error if the cursor is in use and must not be closed.
	Closable() error
	Move(direction pg.FetchDirection, count int64, out func(*vector.Batch) error) (int64, error)
	Close()
}

// Lender is a Cursor that can return the batches of its query without a copy.
type Lender interface {
	// Lends reports whether Borrow may be called now. Nobody can then observe how far the query is read ahead.
	Lends() bool
	// Borrow advances by up to limit rows and returns them, or nil at the end. They are valid until the cursor calls recall, which
	// it does once, before it moves again or is closed.
	Borrow(limit int64, recall func()) (*vector.Batch, error)
}

// Program is a function compiled for particular argument types.
type Program struct {
	*lang.Function
	Name   string    // signature shown in errors, such as f(integer)
	OID    types.OID // 0 for a DO block
	Return *types.Type
	// Columns describes a composite result. It is nil if any record may be returned.
	Columns   []types.Field
	Collation types.OID // collation of the arguments, or 0
	Set       bool
	ReadOnly  bool // the function is not volatile, so it must not write

	session  Session
	newSpace func() *spill.Space
	active   int // number of active calls
	stamp    Stamp
	env      function.Env
	source   *function.Env // the session's environment, of which env is a copy
	exprs    []*prepared   // indexed by expression number
	casts    map[cast]*compiled
	texts    map[string]*dynamic // cache of EXECUTE strings
	free     []*frame
	// rowShape caches the row shape of a trigger function's table.
	rowShape *shape
}

// New returns a Program that runs in session. newSpace opens a memory account for large variables.
func New(f *lang.Function, session Session, newSpace func() *spill.Space) *Program {
	return &Program{Function: f, session: session, newSpace: newSpace,
		exprs: make([]*prepared, f.Exprs), casts: map[cast]*compiled{}, texts: map[string]*dynamic{}}
}

// Rows receives the rows of a set-returning function.
type Rows interface {
	Add(cols []*vector.Vector, rows []int32) error
}

// Call runs the function on row i of args. The result is in row 0 and is valid until the next call. It is nil for a
// null, a set or void.
func (p *Program) Call(args []*vector.Vector, i int, rows Rows) (*vector.Vector, error) {
	f, around, err := p.enter(rows)
	if err != nil {
		return nil, err
	}
	defer p.leave(f)
	f.text = "while storing call arguments into local variables"
	for n := range p.Params {
		f.vars[n].init(f, n)
	}
	for k, n := range p.Args {
		if f.borrow(n, args[k], around) {
			continue
		}
		if err := f.set(n, args[k], i, args[k].Type, -1); err != nil {
			return nil, f.withContext(err)
		}
	}
	f.text = "during function entry"
	v, err := f.run()
	if err != nil {
		return nil, f.withContext(err)
	}
	return v, nil
}

func (p *Program) enter(rows Rows) (*frame, Context, error) {
	stamp, err := p.session.Stamp()
	if err != nil {
		return nil, nil, err
	}
	if switched := p.source != nil && p.source.Switches != p.env.Switches; stamp != p.stamp || switched {
		p.discardOutdated(switched || stamp.Setting != p.stamp.Setting || stamp.User != p.stamp.User)
		p.stamp, p.source = stamp, nil
	}
	functions := p.env.Functions
	if p.source == nil || stamp.Changes != 0 {
		p.source = p.session.Env() // fetch it again, since the set of visible functions may have changed
		functions = p.source.Functions
	}
	p.env = *p.source
	p.env.Functions = functions
	var f *frame
	if n := len(p.free); n > 0 {
		f, p.free = p.free[n-1], p.free[:n-1]
	} else {
		f = &frame{Program: p}
		f.newVariables()
	}
	f.rows, f.text, f.at, f.query, f.handled, f.count = rows, "", nil, nil, nil, 0
	p.active++
	return f, p.session.Enter(f), nil
}

// discardOutdated discards the prepared SQL that a change of the catalog has affected, or all of it. The statements of
// EXECUTE check the catalog themselves.
func (p *Program) discardOutdated(all bool) {
	for i, e := range p.exprs {
		switch {
		case e == nil:
		case all || e.valid == nil || !e.valid():
			p.exprs[i] = nil
		case e.bare != nil:
			p.exprs[i] = e.uncompiled()
		}
	}
	if clear(p.casts); all {
		clear(p.texts)
	}
}

// newVariables allocates the frame's variables, all null.
func (f *frame) newVariables() {
	f.vars = make([]variable, len(f.Data))
	for n, d := range f.Data {
		if d.Kind == lang.Scalar || d.Kind == lang.Record {
			f.vars[n].init(f, n)
		}
	}
}

func (p *Program) leave(f *frame) {
	p.session.Leave()
	for _, n := range p.Args {
		f.vars[n].unborrow()
	}
	f.rows = nil
	if p.active--; f.usage.space != nil {
		f.release()
	} else if len(p.free) < 8 {
		p.free = append(p.free, f)
	}
}

// run executes the function body and returns its result.
func (f *frame) run() (*vector.Vector, error) {
	f.found(false)
	f.text = ""
	flow, err := f.statement(f.Body)
	if err != nil {
		return nil, err
	}
	if flow != returned {
		if flow == next && (f.Set || f.Return == types.VoidType || f.Result >= 0) {
			f.result = value{}
			if f.Result >= 0 && !f.Set {
				if f.result, err = f.valueOf(f.Result); err != nil {
					return nil, err
				}
			}
		} else {
			f.at = nil
			return nil, pgerr.New(pgerr.SREFunctionExecutedNoReturnStatement, "control reached end of function without RETURN")
		}
	}
	if f.Set || f.Return == types.VoidType {
		return nil, nil
	}
	f.at, f.text = nil, "while casting return value to function's return type"
	return f.returnValue()
}

// withContext adds the function's current position to an error's context.
func (f *frame) withContext(err error) error {
	e := f.session.Error(err)
	return e.WithWhere("%s", f.Where())
}

// Where implements Context. It names the running SQL statement, if any, and the current line of the function.
func (f *frame) Where() string {
	line := "PL/pgSQL function " + f.Name
	switch {
	case f.text != "":
		if f.at != nil && f.line() > 0 {
			line += " line " + strconv.Itoa(f.line())
		}
		line += " " + f.text
	case f.at != nil:
		line += " line " + strconv.Itoa(f.line()) + " at " + f.at.Word()
	}
	if f.query != nil {
		return f.query.where() + "\n" + line
	}
	return line
}

func (f *frame) line() int {
	if f.variable != nil {
		return f.variable.Line
	}
	return f.at.At()
}
