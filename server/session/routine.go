package session

import (
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/agenda"
	"datapunk/executor/spill"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/server/command/simulate"
	"datapunk/server/runtime/call"
	"datapunk/server/session/cursor"
	"datapunk/server/session/result"
	"datapunk/server/session/sqlerror"
	"datapunk/server/session/txnmode"
	"datapunk/sql/bind"
	"datapunk/sql/function"
	"datapunk/sql/parser"
	"datapunk/sql/routine"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// routines implements function.Routines, through which a query calls user-defined functions.
type routines struct {
	s      *Session
	caller call.Caller // nil if the call does not come from a query
}

func (r *routines) Call(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	return r.s.calls.Call(r.caller, c, args, i, out)
}

func (r *routines) Rows(c *function.Call, args []*vector.Vector) (function.Rows, error) {
	return r.s.calls.Rows(r.caller, c, args)
}

func (r *routines) TriggerDepth() int32 { return int32(r.s.calls.Triggers()) }

// Snapshot is pg_current_snapshot.
func (r *routines) Snapshot() (format.Snapshot, error) {
	if r.s.engine.Follows() && !r.s.engine.followsLeader() { // the archive does not say what is in progress
		return format.Snapshot{}, pgerr.Unsupported("pg_current_snapshot() on a standby")
	}
	defer r.s.calls.Borrow(r.caller)()
	view, err := r.s.calls.View()
	if err != nil {
		return format.Snapshot{}, err
	}
	p, err := shard.Of(r.s.env.Txn).Progress(r.s.callContext(), view, r.s.engine.followsLeader())
	if err != nil {
		return format.Snapshot{}, err
	}
	snapshot := format.Snapshot{Min: uint64(p.Min), Next: uint64(p.Next)}
	snapshot.Running = sliceutil.Map(p.Running, func(x kv.XID) uint64 { return uint64(x) })
	return snapshot, nil
}

func (l language) Catalog() (catalog.Snapshot, error)    { return l.s.snapshot() }
func (l language) Names(c catalog.Snapshot) *bind.Binder { return l.s.binder("", c, nil, false) }
func (l language) User() types.OID                       { return l.s.env.User.OID }
func (l language) Setting(name string) string            { return l.s.Setting(name) }

// Assume switches to a function's owner if it is SECURITY DEFINER, and applies its SET clauses.
func (l language) Assume(f *function.Func) (leave func(), err error) {
	if l.s.engine.dryRun != nil {
		return nil, simulate.ErrRoutine()
	}
	if err := l.s.auditCall(f); err != nil {
		return nil, err
	}
	return l.s.assume(f)
}

func (s *Session) assume(f *function.Func) (leave func(), err error) {
	level := s.current().functions
	if !f.Definer && f.Config == nil && level == 0 {
		return nil, nil
	}
	var undo []func()
	if f.Definer {
		snapshot, err := s.snapshot()
		if err != nil {
			return nil, err
		}
		undo = append(undo, s.switchToDefiner(snapshot.Role(f.Owner)))
	}
	if level > 1 || level > 0 && (f.Language == routine.PLpgSQL || f.Language >= desc.FirstUser) {
		undo = append(undo, s.tally.Call(f.OID, s.engine.Now))
	}
	return s.applySetClauses(f.Config, undo)
}

func (s source) Writes() bool { return s.x.plan.Changes() }
func (s source) Close()       { s.x.close() }

// Run runs a query within a function. Its end-of-statement checks and triggers run when it finishes, rather than at the end of
// the calling statement.
func (s source) Run(limit int64, out cursor.Out) error {
	session := s.x.session
	atEnd, levels := session.checks.Immediate, session.levels
	session.checks.Immediate, session.levels = agenda.Queue{}, nil
	defer func() { session.checks.Immediate, session.levels = atEnd, levels }()
	if _, err := s.x.first(limit, out); err != nil {
		return err
	}
	return session.finishStatement()
}

// caller adapts an execution to call.Caller.
type caller struct{ x *execution }

func (c caller) View() kv.View       { return c.x.view }
func (c caller) Space() *spill.Space { return c.x.env.Space }

// openSet is an unfinished call of a set-returning function, with its cleanup.
type openSet struct {
	of  *function.Call
	end func()
}

func (c caller) AtEnd(of *function.Call, end func()) { c.x.inner = append(c.x.inner, openSet{of, end}) }

func (c caller) End(of *function.Call) {
	if at := slices.IndexFunc(c.x.inner, func(o openSet) bool { return o.of == of }); at >= 0 {
		end := c.x.inner[at].end
		c.x.inner = slices.Delete(c.x.inner, at, at+1)
		end()
	}
}

// part is a statement of an SQL function (call.Part).
type part struct {
	s *Session
	p *Prepared
}

func (l language) Part(of *bind.Routine, statement *parser.Statement) call.Part {
	return &part{l.s, &Prepared{sql: of.Func.Source, statement: statement, Params: of.Args, routine: of}}
}

func (t *part) Start(params []*vector.Vector) (call.Query, error) {
	s, p, node := t.s, t.p, t.p.statement.Node
	changing := !s.calls.NonVolatile()
	if changing {
		s.env.Txn.NextCommand()
	}
	if parser.IsQuery(node) {
		x, err := s.reuse(s.env.Eval.Context, p, node, params)
		if err == nil && !changing {
			err = x.onlyReads()
		}
		if err != nil {
			return nil, err
		}
		return source{x}, nil
	}
	switch node.Node.(type) {
	case *pg.Node_TransactionStmt:
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "%s is not allowed in an SQL function", transactionNames[node.GetTransactionStmt().Kind])
	case *pg.Node_CopyStmt:
		return nil, pgerr.New(pgerr.FeatureNotSupported, "cannot COPY to/from client in an SQL function")
	}
	if !changing {
		return nil, sqlerror.NotVolatile(s.tagOf(p.sql, node))
	}
	results := s.results
	defer func() { s.results = results }()
	s.results = result.Discard{Results: results}
	within := *p.routine
	within.Last = false // its query does not produce the function's result
	s.bind(node, &Prepared{Params: p.Params, routine: &within}, params)
	_, err := s.run(s.env.Eval.Context, p.sql, p.statement)
	return nil, err
}

var transactionNames = map[pg.TransactionStmtKind]string{pg.TransactionStmtKind_TRANS_STMT_BEGIN: "BEGIN", pg.TransactionStmtKind_TRANS_STMT_START: "START TRANSACTION",
	pg.TransactionStmtKind_TRANS_STMT_COMMIT: "COMMIT", pg.TransactionStmtKind_TRANS_STMT_ROLLBACK: "ROLLBACK", pg.TransactionStmtKind_TRANS_STMT_SAVEPOINT: "SAVEPOINT",
	pg.TransactionStmtKind_TRANS_STMT_RELEASE: "RELEASE", pg.TransactionStmtKind_TRANS_STMT_ROLLBACK_TO: "ROLLBACK"}

// onlyReads closes the execution and returns an error if it changes or locks rows, which a non-volatile function must not do.
func (x *execution) onlyReads() error {
	p := x.plan
	if !p.Changes() && p.Locks == nil {
		return nil
	}
	x.close()
	return sqlerror.NotVolatile(txnmode.Verb(p))
}

// functions returns the function registry of a catalog.
func (s *Session) functions(snapshot catalog.Snapshot) *function.Registry {
	return routine.Registry(s.engine.Functions, snapshot)
}
