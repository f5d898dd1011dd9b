// Package call runs user-defined functions, procedures, triggers and DO blocks, written in SQL, PL/pgSQL or an extension's
// language.
//
// Each session has one Stack, which tracks the active routines and what they may do, and caches their parsed bodies. The Stack
// runs their SQL statements through the Session interface.
//
// The statements of a body run in order in the caller's transaction. In a volatile function, each statement sees the changes
// made before it. In other functions, statements use the calling query's snapshot, and must be read-only.
package call

import (
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/executor/procedure"
	"datapunk/executor/spill"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/internal/stack"
	"datapunk/kv"
	"datapunk/sql/bind"
	"datapunk/sql/function"
	"datapunk/sql/parser"
	"datapunk/sql/routine"
	"datapunk/types"
	"datapunk/types/vector"
)

// Session is the interface through which routines use their session.
type Session interface {
	procedure.Session
	procedure.Tracker
	// Catalog returns the catalog as the transaction sees it.
	Catalog() (catalog.Snapshot, error)
	// Names returns a binder for the names in a function's declarations.
	Names(catalog.Snapshot) *bind.Binder
	User() types.OID
	setting.Source
	// Assume switches to a function's owner and settings, and counts the call. leave undoes that, and is nil if there is
	// nothing to undo.
	Assume(f *function.Func) (leave func(), err error)
	// OpenView takes a snapshot of all tables, and CloseView releases it.
	OpenView() (kv.View, error)
	CloseView(kv.View)
	// Confine is called before a routine that the statement's origin does not trust. It refuses the routine, or gives up a
	// superuser's privileges until leave, which may be nil.
	Confine(c catalog.Snapshot, f *function.Func) (leave func(), err error)
	// Space opens a memory account, which the caller has to close.
	Space() *spill.Space
	// Part prepares a statement of a SQL function.
	Part(of *bind.Routine, statement *parser.Statement) Part
}

// Part is a statement of an SQL function.
type Part interface {
	// Start opens a query. It runs a utility statement at once, and returns nil.
	Start(params []*vector.Vector) (Query, error)
}

// Query is a running query of a SQL function.
type Query interface {
	Types() []*types.Type
	Fields() []types.Field
	Writes() bool
	// Fetch gives the next rows, up to limit.
	Fetch(limit int64, out func(*vector.Batch) error) (ended bool, err error)
	// Run gives up to limit rows, or all for 0. Then it runs the checks and triggers that wait for the end of the statement.
	Run(limit int64, out func(*vector.Batch) error) error
	Close()
}

// Caller is the query that calls a function.
type Caller interface {
	View() kv.View
	Space() *spill.Space
	// AtEnd registers the cleanup of a set-returning call. It runs at the next End for that call, or when the query is closed.
	AtEnd(c *function.Call, end func())
	End(c *function.Call)
}

// Stack is the call stack of a session's routines, with its cache of parsed bodies.
type Stack struct {
	session Session
	deepest int // level at which CheckDepth last checked the memory
	frame
	snapshot snapshot
	entered  entry
	triggers int                      // trigger nesting depth
	contexts []procedure.Context      // the outermost first
	bodies   map[types.OID][]*body    // of SQL functions, by function
	programs map[types.OID][]*program // in PL/pgSQL, by function
}

// frame is the state of the innermost running routine.
type frame struct {
	depth       int
	steady      bool         // it is not volatile
	ending      bool         // it may end the transaction
	transitions *transitions // of a trigger, or nil
	origin      bind.Origin  // of its statements
	confined    bool         // it, or a caller, runs as its owner instead of a superuser
}

// entry is the last result of bind.Origin.Inside with its arguments. A query calls the same routine for each row.
type entry struct {
	catalog         catalog.Snapshot
	routine         *function.Func
	outside, inside bind.Origin
}

// maxDepth limits the nesting of function calls.
const maxDepth = 1000

// New makes the stack of a session.
func New(s Session) *Stack {
	return &Stack{session: s, bodies: map[types.OID][]*body{}, programs: map[types.OID][]*program{}}
}

// Depth returns the number of active routines.
func (s *Stack) Depth() int { return s.depth }

// Origin returns who wrote the running statement.
func (s *Stack) Origin() bind.Origin { return s.origin }

// SetOrigin sets it, and returns the previous value, which the caller has to restore.
func (s *Stack) SetOrigin(o bind.Origin) (previous bind.Origin) {
	previous, s.origin = s.origin, o
	return previous
}

// Confined reports whether a running routine has given up a superuser's privileges.
func (s *Stack) Confined() bool { return s.confined }

// NonVolatile reports whether the running routine is stable or immutable.
func (s *Stack) NonVolatile() bool { return s.steady }

// MayEnd reports whether the running routine may end the transaction.
func (s *Stack) MayEnd() bool { return s.ending }

// Ending sets whether the next procedure called may end the transaction, until restore is called.
func (s *Stack) Ending(may bool) (restore func()) {
	before := s.ending
	s.ending = may
	return func() { s.ending = before }
}

// Enter pushes a line onto the context of errors and notices. It returns the enclosing context, or nil.
func (s *Stack) Enter(c procedure.Context) (around procedure.Context) {
	if n := len(s.contexts); n > 0 {
		around = s.contexts[n-1]
	}
	s.contexts = append(s.contexts, c)
	return around
}

// Leave undoes the last Enter.
func (s *Stack) Leave() { s.contexts = s.contexts[:len(s.contexts)-1] }

// Inside reports whether the running statement is nested, rather than sent by the client.
func (s *Stack) Inside() bool { return len(s.contexts) > 0 }

// Where returns the CONTEXT of an error or notice, with the innermost line first.
func (s *Stack) Where() string { return where(s.contexts) }

// Around is like Where without the innermost line.
func (s *Stack) Around() string { return where(s.contexts[:max(len(s.contexts)-1, 0)]) }

func where(contexts []procedure.Context) string {
	var lines []string
	for _, c := range slices.Backward(contexts) {
		if line := c.Where(); line != "" {
			lines = append(lines, line)
		}
	}
	return strings.Join(lines, "\n")
}

// Mark is a position in the stack.
type Mark struct{ depth, contexts int }

// Mark returns the current position, to which an exception handler returns by BackTo.
func (s *Stack) Mark() Mark { return Mark{s.depth, len(s.contexts)} }

// BackTo discards what an error has left on the stack above a mark.
func (s *Stack) BackTo(m Mark) { s.depth, s.contexts = m.depth, s.contexts[:m.contexts] }

// CheckDepth returns an error if one more nested function or query would exceed the limits on depth or memory.
func (s *Stack) CheckDepth() error {
	const linesOfCall = 4 // the most context lines that one call adds
	if s.depth >= maxDepth || len(s.contexts) >= linesOfCall*maxDepth {
		return pgerr.TooDeep()
	}
	// Each level holds the batches of its open queries, which are not charged to any account.
	const uncheckedLevels = 8
	if s.depth == 0 {
		s.deepest = uncheckedLevels
	} else if s.depth > s.deepest {
		if budget.Check(vector.MaxBytes) != nil {
			return pgerr.TooDeep().WithDetail("%d nested calls do not fit into memory.", s.depth)
		}
		s.deepest = s.depth
	}
	return stack.Check()
}

// within calls run in a new frame for f, with f's owner, settings and snapshot rules. caller is nil if the call does not come
// from a query.
func (s *Stack) within(f *function.Func, caller Caller, run func() error) error {
	if err := s.CheckDepth(); err != nil {
		return err
	}
	around := s.frame
	defer func() { s.frame = around }()
	s.depth++
	s.steady, s.transitions = f.Volatility != function.Volatile, nil
	s.ending = s.ending && f.Kind == function.Procedure && !f.Definer && f.Config == nil
	defer s.popSnapshot(s.pushSnapshot(s.steady, caller))
	c, err := s.session.Catalog()
	if err != nil {
		return err
	}
	if r := c.RoutineRecorder(); r != nil { // the result goes into a plan, and the body may use anything
		r.NoteAllRoutines()
	}
	if !s.origin.TrustsRoutine(c, f) {
		release, err := s.session.Confine(c, f)
		if err != nil {
			return err
		}
		if release != nil {
			defer release()
			s.confined, s.ending = true, false
		}
	}
	if e := &s.entered; e.routine != f || e.catalog != c || e.outside != s.origin {
		*e = entry{c, f, s.origin, s.origin.Inside(c, f)}
	}
	s.origin = s.entered.inside
	leave, err := s.session.Assume(f)
	if err != nil {
		return err
	}
	if leave != nil {
		defer leave()
	}
	return run()
}

// Call evaluates a function for row i of its arguments, and writes the result to row i of out. caller is nil if the call does
// not come from a query.
func (s *Stack) Call(caller Caller, c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	return s.within(c.Func, caller, func() error {
		if c.Func.Language == routine.PLpgSQL {
			return s.callProgram(c, args, i, out)
		}
		if hasHandler(c.Func) {
			return s.callHandler(c, args, i, out)
		}
		return s.callBody(c, args, i, out)
	})
}

// Rows starts a function that returns a set.
func (s *Stack) Rows(caller Caller, c *function.Call, args []*vector.Vector) (out function.Rows, err error) {
	caller.End(c) // a query may call it for each of its rows
	err = s.within(c.Func, caller, func() error {
		if c.Func.Language == routine.PLpgSQL {
			out, err = s.programRows(caller, c, args)
		} else if hasHandler(c.Func) {
			out, err = s.handlerRows(caller, c, args)
		} else {
			out, err = s.bodyRows(caller, c, args)
		}
		return err
	})
	return out, err
}
