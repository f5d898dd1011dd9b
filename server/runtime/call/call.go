// Package call runs the routines that users wrote, in SQL, PL/pgSQL and extensions' languages: functions, procedures, triggers and DO.
//
// A session has one Stack. It knows which routines are under way and what they may do, and it keeps their texts once they are read.
// Statements are the session's business: the Stack reaches them through the door Session.
//
// The statements of a body run one after the other in the caller's transaction. Those of a volatile function see what was changed
// before each of them. Those of other functions see what the calling query sees, and may change nothing.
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

// Session is what routines ask of the session in which they run.
type Session interface {
	procedure.Session
	procedure.Tracker
	// Catalog is the catalog as the transaction sees it.
	Catalog() (catalog.Snapshot, error)
	// Names binds the names in a function's declarations.
	Names(catalog.Snapshot) *bind.Binder
	User() types.OID
	setting.Source
	// Assume takes on a function's owner and settings, and counts the call. leave undoes that, and is nil if there is nothing to undo.
	Assume(f *function.Func) (leave func(), err error)
	// OpenView takes a snapshot of all tables, and CloseView releases it.
	OpenView() (kv.View, error)
	CloseView(kv.View)
	// Confine is called before a routine that the statement's origin does not trust. It refuses the routine, or gives up a
	// superuser's privileges until leave, which may be nil.
	Confine(c catalog.Snapshot, f *function.Func) (leave func(), err error)
	// Space opens a memory account, which the caller has to close.
	Space() *spill.Space
	// Part makes a statement of an SQL function ready.
	Part(of *bind.Routine, statement *parser.Statement) Part
}

// Part is a statement of an SQL function.
type Part interface {
	// Start opens a query. What is no query runs at once, and gives nil.
	Start(params []*vector.Vector) (Query, error)
}

// Query is a query of an SQL function, under way.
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
	// AtEnd notes what is to be done when nobody reads the set of a call any more: at the next End of the call, or when the query is closed.
	AtEnd(c *function.Call, end func())
	End(c *function.Call)
}

// Stack is the routines of one session.
type Stack struct {
	session Session
	deepest int // level at which Deeper last checked the memory
	frame
	snapshot snapshot
	entered  entry
	triggers int                      // how many are under way
	contexts []procedure.Context      // the outermost first
	bodies   map[types.OID][]*body    // of SQL functions, by function
	programs map[types.OID][]*program // in PL/pgSQL, by function
}

// frame is what holds while the innermost routine runs.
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

// maxDepth bounds functions that call functions.
const maxDepth = 1000

// New makes the stack of a session.
func New(s Session) *Stack {
	return &Stack{session: s, bodies: map[types.OID][]*body{}, programs: map[types.OID][]*program{}}
}

// Depth is how many routines are under way.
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

// Steady tells that the routine which runs is not volatile.
func (s *Stack) Steady() bool { return s.steady }

// MayEnd tells that the routine which runs may end the transaction.
func (s *Stack) MayEnd() bool { return s.ending }

// Ending says whether the procedure that is called next may end the transaction, until restore is called.
func (s *Stack) Ending(may bool) (restore func()) {
	before := s.ending
	s.ending = may
	return func() { s.ending = before }
}

// Enter adds a line to the context of errors and notices. It gives the context around it, or nil.
func (s *Stack) Enter(c procedure.Context) (around procedure.Context) {
	if n := len(s.contexts); n > 0 {
		around = s.contexts[n-1]
	}
	s.contexts = append(s.contexts, c)
	return around
}

// Leave undoes the last Enter.
func (s *Stack) Leave() { s.contexts = s.contexts[:len(s.contexts)-1] }

// Inside tells that the statement which runs was not sent by the client itself.
func (s *Stack) Inside() bool { return len(s.contexts) > 0 }

// Where is the context of an error or a notice, the innermost line first.
func (s *Stack) Where() string { return where(s.contexts) }

// Around is Where without what was entered last.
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

// Mark is how high a stack is.
type Mark struct{ depth, contexts int }

// Mark is for who catches errors: BackTo forgets what the error has left on the stack.
func (s *Stack) Mark() Mark { return Mark{s.depth, len(s.contexts)} }

// BackTo goes back to a mark.
func (s *Stack) BackTo(m Mark) { s.depth, s.contexts = m.depth, s.contexts[:m.contexts] }

// Deeper refuses one more function, or one more query that a function runs, within those that are under way.
func (s *Stack) Deeper() error {
	const linesOfCall = 4 // of context, at most
	if s.depth >= maxDepth || len(s.contexts) >= linesOfCall*maxDepth {
		return pgerr.TooDeep()
	}
	// Each level keeps the batches of its open queries, which no account has.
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

// within runs something as a function is to run. caller is nil if no query calls it.
func (s *Stack) within(f *function.Func, caller Caller, run func() error) error {
	if err := s.Deeper(); err != nil {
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

// Call runs a function for row i of its arguments, and puts the result there in out. caller is nil if no query calls it.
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
