package session

import (
	"strconv"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/executor/agenda"
	"datapunk/executor/op"
	"datapunk/executor/procedure"
	"datapunk/executor/spill"
	"datapunk/internal/optimization"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/command/callcmd"
	"datapunk/server/session/cursor"
	"datapunk/server/session/plancache"
	"datapunk/server/session/result"
	"datapunk/server/session/sqlerror"
	"datapunk/sql/bind"
	"datapunk/sql/function"
	"datapunk/sql/parser"
	"datapunk/sql/stmt"
	"datapunk/types"
	"datapunk/types/vector"
)

// language adapts a Session to call.Session, for routines.
type language struct{ s *Session }

func (l language) Space() *spill.Space { return l.s.space() }

func (l language) Env() *function.Env {
	if snapshot, err := l.s.snapshot(); err == nil {
		l.s.env.Eval.Functions = l.s.functions(snapshot)
	}
	return &l.s.env.Eval
}

func (l language) Stamp() (procedure.Stamp, error) {
	snapshot, err := l.s.snapshot()
	if err != nil {
		return procedure.Stamp{}, err
	}
	stamp := procedure.Stamp{Catalog: snapshot.Version(), Setting: l.s.vars.Epoch(), User: l.s.env.User.OID}
	if l.s.env.CatalogChanges != nil {
		stamp.Changes = l.s.env.CatalogChanges.Mark()
	}
	return stamp, nil
}

func (l language) Binder(sql string) (*bind.Binder, error) {
	snapshot, err := l.s.snapshot()
	if err != nil {
		return nil, err
	}
	b := l.s.binder(sql, snapshot, nil, false)
	b.Inline = true
	return b, nil
}

func (l language) Error(err error) *pgerr.Error {
	return pgerr.Of(l.s.translate(l.s.env.Eval.Context, err))
}
func (l language) Notice(e *pgerr.Error) { l.s.notice(e) }

func (l language) Enter(c procedure.Context) procedure.Context { return l.s.calls.Enter(c) }
func (l language) Leave()                                      { l.s.calls.Leave() }
func (l language) Around() string                              { return l.s.calls.Around() }

// Within calls run in a subtransaction.
func (l language) Within(run func() error) error {
	s := l.s
	s.mark("")
	at := len(s.savepoints) - 1
	calls, atEnd := s.calls.Mark(), s.checks.Immediate
	err := run()
	if err == nil {
		s.release(at)
		return nil
	}
	err = l.Error(err) // before the rollback changes the state
	s.calls.BackTo(calls)
	s.checks.Immediate = atEnd
	if e := s.backTo(at); e != nil {
		return e
	}
	s.savepoints = s.savepoints[:at]
	return err
}

// End ends the transaction of a procedure that may do so, and begins another.
func (l language) End(rollback, chain bool) error {
	s := l.s
	if !s.calls.MayEnd() {
		return pgerr.New(pgerr.InvalidTransactionTermination, "invalid transaction termination")
	}
	if len(s.savepoints) > 0 {
		if rollback {
			return pgerr.New(pgerr.InvalidTransactionTermination, "cannot roll back while a subtransaction is active")
		}
		return pgerr.New(pgerr.InvalidTransactionTermination, "cannot commit while a subtransaction is active")
	}
	mode, ctx := s.mode(), s.env.Eval.Context
	for _, q := range s.portals {
		if q.cursor != nil && q.cursor.Pinned {
			if q.prepared.statement.Node.GetSelectStmt() == nil {
				return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "cannot perform transaction commands inside a cursor loop that is not read-only")
			}
			q.cursor.Options |= cursor.WithHold
		}
	}
	if err := s.holdCursors(ctx); err != nil {
		return err
	}
	s.closePortals()
	if rollback {
		s.end()
	} else if err := s.commit(ctx); err != nil {
		s.begin() // the routine unwinds within a transaction
		return err
	}
	s.begin()
	if chain {
		s.env.ReadOnly, mode.ReadOnly, mode.Snapshot = mode.ReadOnly, false, 0
		s.env.Txn.SetOptions(mode)
	}
	return nil
}

// Statement prepares a SQL statement of a function.
func (l language) Statement(sql string, node *pg.Node, vars procedure.Variables) procedure.Statement {
	return &inner{s: l.s, p: &Prepared{sql: sql, statement: &parser.Statement{Node: node, Text: sql}, variables: vars}}
}

// inner is a statement within a function.
type inner struct {
	s     *Session
	p     *Prepared
	named *Prepared // a variant of p for a named cursor, which is planned for its first rows
}

// executed resolves an EXECUTE to its prepared query and parameters. It returns any other statement unchanged.
func (i *inner) executed(params []*vector.Vector) (*inner, []*vector.Vector, error) {
	n := i.p.statement.Node.GetExecuteStmt()
	if n == nil || i.s.calls.NonVolatile() {
		return i, params, nil
	}
	if p := i.s.statements[n.Name]; p == nil || p.statement == nil || !stmt.IsPlainSelect(p.statement.Node) {
		return i, params, nil
	}
	p, values, err := i.s.executing(i.s.env.Eval.Context, i.p.sql, n)
	if err != nil {
		return nil, nil, err
	}
	return &inner{s: i.s, p: &Prepared{sql: p.sql, statement: p.statement, reading: p.reading}}, values, nil
}

// Start runs a statement. A query produces its rows as they are fetched.
func (i *inner) Start(params []*vector.Vector) (procedure.Running, error) {
	i, params, err := i.executed(params)
	if err != nil {
		return nil, err
	}
	s, node := i.s, i.p.statement.Node
	step := &step{s: s, atEnd: s.checks.Immediate, levels: s.levels}
	s.checks.Immediate, s.levels = agenda.Queue{}, nil
	if !s.calls.NonVolatile() {
		s.env.Txn.NextCommand()
	}
	if parser.IsQuery(node) {
		i.p.Params = function.TypesOf(params)
		x, err := s.reuse(s.env.Eval.Context, i.p, node, params)
		if err == nil && s.calls.NonVolatile() {
			err = x.onlyReads()
		}
		if err != nil {
			s.checks.Immediate, s.levels = step.atEnd, step.levels
			return nil, err
		}
		step.x = x
		return step, nil
	}
	if err := i.utility(step, params); err != nil {
		return nil, step.Close(err)
	}
	return step, nil
}

// utility runs a utility statement.
func (i *inner) utility(step *step, params []*vector.Vector) error {
	s, node := i.s, i.p.statement.Node
	if s.calls.NonVolatile() {
		return sqlerror.NotVolatile(s.tagOf(i.p.sql, node))
	}
	if n := node.GetCallStmt(); n != nil {
		var err error
		step.called, err = s.callWith(s.env.Eval.Context, i.p.sql, n, i.p, params)
		return err
	}
	results := s.results
	defer func() { s.results = results }()
	kept := &result.Buffer{Results: results}
	s.results = kept
	s.bind(node, &Prepared{Params: function.TypesOf(params), variables: i.p.variables}, params)
	tag, err := s.run(s.env.Eval.Context, i.p.sql, i.p.statement)
	if step.kept = kept; node.GetCreateTableAsStmt() != nil || node.GetSelectStmt() != nil {
		step.rows, _ = strconv.ParseInt(tag[min(len("SELECT "), len(tag)):], 10, 64)
	}
	return err
}

// step is a running statement of a function (procedure.Running). Its end-of-statement checks and triggers run when it is
// closed, rather than at the end of the calling statement.
type step struct {
	s      *Session
	x      *execution      // of a query
	called *callcmd.Result // of CALL
	kept   *result.Buffer  // the rows of a utility statement
	rows   int64
	atEnd  agenda.Queue // the queue of the enclosing statement
	levels map[tableEvent]*op.Level
}

// described returns the columns of a query with their exact types. Clients instead see a domain as its base type.
func (x *execution) described() []types.Field {
	if x.columns != nil && x.fields == nil {
		x.fields = []types.Field{}
		for _, t := range x.plan.Targets {
			x.fields = append(x.fields, types.Field{Name: t.Name, Type: t.Expr.Type(), Mod: t.Expr.Mod(), Under: t.Expr.Collation()})
		}
	}
	return x.fields
}

func (t *step) Columns() []types.Field {
	switch {
	case t.x != nil:
		return t.x.described()
	case t.called != nil:
		return result.Fields(t.called.Columns)
	case t.kept != nil:
		return result.Fields(t.kept.Header)
	}
	return nil
}

func (t *step) Fetch(limit int64, out func(*vector.Batch) error) (bool, error) {
	switch {
	case t.x != nil:
		return t.x.first(limit, out)
	case t.called != nil && t.called.Columns != nil:
		return true, out(&vector.Batch{Cols: t.called.Fields, N: 1})
	case t.kept != nil && t.kept.Rows != nil:
		b := *t.kept.Rows
		if t.rows = int64(b.N); limit > 0 && t.rows > limit {
			b.N = int(limit)
		}
		return true, out(&b)
	}
	return true, nil
}

func (t *step) Rows() int64 {
	if t.x == nil {
		return t.rows
	}
	if writes(t.x.plan.Command) {
		return t.x.env.Changed
	}
	return t.x.rows
}

func (t *step) Kind() procedure.Kind {
	switch {
	case t.x == nil:
		return procedure.Other
	case writes(t.x.plan.Command):
		return procedure.Changes
	}
	return procedure.Reads
}

// Outputs returns the output parameters of a CALL.
func (t *step) Outputs() []procedure.Output {
	if t.called == nil {
		return nil
	}
	return t.called.Outputs
}

func (t *step) Close(err error) error {
	s := t.s
	if t.x != nil {
		if t.x.stopped && t.x.plan.Changes() { // a stable function in the next expression must see that
			s.env.Txn.NextCommand()
		}
		t.x.close()
	}
	if err == nil {
		err = s.finishStatement()
	}
	s.checks.Immediate, s.levels = t.atEnd, t.levels
	return err
}

// Open opens a cursor. Without a name, it either belongs to a loop or gets a generated name.
func (i *inner) Open(name string, scroll byte, params []*vector.Vector) (procedure.Cursor, error) {
	i, params, err := i.executed(params)
	if err != nil {
		return nil, err
	}
	s, node := i.s, i.p.statement.Node
	if !parser.IsQuery(node) {
		return i.openKept(name, params)
	}
	if !s.calls.NonVolatile() {
		s.env.Txn.NextCommand()
	}
	c := &cursor.Declared{Made: s.env.StatementTime}
	var x *execution
	i.p.Params, i.p.outlives = function.TypesOf(params), true
	if name == "" && scroll == 'n' {
		x, err = s.reuse(s.env.Eval.Context, i.p, node, params)
	} else {
		if i.named == nil {
			i.named = &Prepared{sql: i.p.sql, statement: i.p.statement, variables: i.p.variables, cursor: true, outlives: true}
		}
		around := i.named.wrap // a function that computes a parameter may open it too
		i.named.Params, i.named.wrap = i.p.Params, c.Follow
		x, err = s.reuse(s.env.Eval.Context, i.named, node, params)
		i.named.wrap = around
	}
	if err == nil && s.calls.NonVolatile() {
		err = x.onlyReads()
	}
	if err != nil {
		return nil, err
	}
	if name != "" || scroll != 'n' { // a loop has no current row
		c.Watch(x.plan.Root)
	}
	switch locks := cursor.LocksRows(x.plan.Root); {
	case scroll == 's' && locks:
		x.close()
		return nil, pgerr.New(pgerr.FeatureNotSupported, "DECLARE SCROLL CURSOR ... FOR UPDATE/SHARE is not supported").WithDetail("Scrollable cursors must be READ ONLY.")
	case scroll == 's':
		c.Options = cursor.MayScroll
	case scroll == 'n' || writes(x.plan.Command):
		c.Options = cursor.NoScroll
	}
	c.Open(source{x})
	name = s.portalName(name)
	q := &Portal{prepared: &Prepared{sql: i.p.sql, statement: i.p.statement, Columns: x.columns}, run: x, cursor: c, depth: len(s.savepoints)}
	s.portals[name] = q
	return &opened{s: s, name: name, q: q, columns: x.described()}, nil
}

// portalName returns name, or generates a unique name if that is empty or taken.
func (s *Session) portalName(name string) string {
	for name == "" || s.portals[name] != nil {
		s.unnamed++
		name = "<unnamed portal " + strconv.Itoa(s.unnamed) + ">"
	}
	return name
}

// openKept opens a cursor on the buffered rows of a utility statement, such as EXPLAIN.
func (i *inner) openKept(name string, params []*vector.Vector) (procedure.Cursor, error) {
	s := i.s
	r, err := i.Start(params)
	if err != nil {
		return nil, err
	}
	step := r.(*step)
	if err := step.Close(nil); err != nil {
		return nil, err
	}
	q := &Portal{prepared: &Prepared{sql: i.p.sql, statement: i.p.statement}, cursor: &cursor.Declared{Options: cursor.MayScroll, Made: s.env.StatementTime}, depth: len(s.savepoints)}
	var rows *vector.Batch
	if step.kept != nil {
		q.prepared.Columns, rows = step.kept.Header, step.kept.Rows
	}
	q.cursor.Cursor = cursor.Over(rows, cursor.Both)
	name = s.portalName(name)
	s.portals[name] = q
	return &opened{s: s, name: name, q: q, columns: result.Fields(q.prepared.Columns)}, nil
}

// opened is a function's handle of an open cursor (procedure.Cursor).
type opened struct {
	s       *Session
	name    string
	q       *Portal
	columns []types.Field
	quiet   *bool // caches plancache.Quiet
}

func (l language) Cursor(name string) (procedure.Cursor, error) {
	q := l.s.portals[name]
	if q == nil || q.cursor == nil {
		return nil, pgerr.Newf(pgerr.InvalidCursorName, "cursor \"%s\" does not exist", name)
	}
	if q.cursor.Fields == nil && q.run != nil {
		q.cursor.Fields = q.run.described()
	} else if q.cursor.Fields == nil {
		q.cursor.Fields = result.Fields(q.prepared.Columns)
	}
	if q.opened == nil {
		q.opened = &opened{s: l.s, name: strings.Clone(name), q: q, columns: q.cursor.Fields}
	}
	return q.opened, nil
}

func (o *opened) Name() string           { return o.name }
func (o *opened) Columns() []types.Field { return o.columns }
func (o *opened) Closable() error        { return o.q.closable(o.name) }
func (o *opened) Pin()                   { o.q.cursor.Pinned = true }

func (o *opened) Move(direction pg.FetchDirection, count int64, out func(*vector.Batch) error) (int64, error) {
	where := cursor.Forward
	if direction != pg.FetchDirection_FETCH_FORWARD { // spare a loop the lookup
		where = cursor.Directions[direction]
	}
	return o.q.move(o.s.env.Eval.Context, o.name, where, count, out)
}

// Lends implements procedure.Lender. A serializable transaction would take predicate locks on the rows that it reads ahead.
func (o *opened) Lends() bool {
	s, x := o.s, o.q.run
	if x == nil || s.portals[o.name] != o.q || !o.q.cursor.Streams() || x.fallback != nil || x.ruled != nil ||
		!s.env.Eval.Uses(optimization.LoopBatches) || s.env.Txn.Options().Isolation == kv.Serializable {
		return false
	}
	if o.quiet == nil {
		o.quiet = new(plancache.Quiet(x.plan))
	}
	return *o.quiet
}

// Borrow implements procedure.Lender.
func (o *opened) Borrow(limit int64, recall func()) (rows *vector.Batch, err error) {
	x := o.q.run
	x.env.Env.Env.Context, x.oneBatch = o.s.env.Eval.Context, true
	err = o.q.cursor.Some(limit, func(b *vector.Batch) error {
		rows = b
		return nil
	})
	x.oneBatch, x.recall = false, recall
	return rows, err
}

func (o *opened) Close() {
	if o.s.portals[o.name] == o.q {
		o.s.closePortal(o.name)
	}
}
