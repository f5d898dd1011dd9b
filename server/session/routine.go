package session

import (
	"context"
	"fmt"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/executor/agenda"
	"datapunk/executor/spill"
	"datapunk/internal/pgerr"
	"datapunk/server/client"
	"datapunk/sql/bind"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/sql/routine"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/record"
	"datapunk/types/vector"
)

// routines runs the functions that users wrote, for the query that calls them.
//
// The statements of a body run one after the other within the caller's transaction. Those of
// a volatile function see what was changed before each of them; those of others see what the
// calling query sees, and may change nothing.
type routines struct {
	s      *Session
	caller *execution // nil: no query calls
}

// body is an SQL function made ready for arguments of some types and for a user. It is shared
// by the call sites of a session, and by calls within calls.
type body struct {
	*bind.Routine
	user       types.OID
	statements []*Prepared
	names      record.Names // of the columns of a record
	free       [][]*vector.Vector
}

// maxDepth bounds functions that call functions.
const maxDepth = 1000

// Call runs a function for row i of its arguments: its result is the first row of its last
// statement, or null.
func (r *routines) Call(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	if c.Func.Language == routine.PLpgSQL {
		return r.procedural(c, args, i, out)
	}
	return r.within(c.Func, func() error {
		b, err := r.body(c)
		if err != nil {
			return err
		}
		params := b.arguments(args, i)
		defer func() { b.free = append(b.free, params) }()
		out.SetNull(i)
		defer r.enter(b)()
		x, err := r.start(b, params)
		if x == nil || err != nil {
			return err
		}
		defer x.close()
		limit, found := int64(1), false
		if writes(x.plan.Command) || b.Return == types.VoidType {
			limit = 0
		}
		err = r.s.nested(func() error {
			_, err := x.fetch(limit, func(batch *vector.Batch) error {
				if !found && batch.Rows() > 0 && b.Return != types.VoidType {
					found = true
					b.put(out, i, batch, batch.Row(0))
				}
				return nil
			})
			return err
		})
		return r.in(b, len(b.statements), err)
	})
}

// put writes a row of the last statement as the function's result.
func (b *body) put(out *vector.Vector, i int, batch *vector.Batch, row int) {
	out.Nulls.Clear(i)
	if b.Columns == nil && b.Return != types.Record || b.whole(batch.Cols) {
		out.Set(i, batch.Cols[0], row)
		return
	}
	out.SetBytes(i, record.AppendNamed(nil, b.names, batch.Cols, row))
}

// whole tells that a single output column is all of a composite result.
func (b *body) whole(cols []*vector.Vector) bool {
	if len(cols) != 1 || b.Func.Kind == function.Procedure {
		return false
	}
	t := cols[0].Type
	return t == b.Return || t == types.Record && len(b.Columns) != 1 || b.Return != types.Record && t.Kind == types.Composite && len(b.Columns) != 1
}

// Snapshot is pg_current_snapshot.
func (r *routines) Snapshot() (format.Snapshot, error) {
	view := r.s.lent
	if r.caller != nil {
		view = r.caller.view
	}
	if view == nil {
		own, err := r.s.txn.View(r.s.env.Context)
		if err != nil {
			return format.Snapshot{}, err
		}
		defer own.Close()
		view = own
	}
	p := view.Progress()
	snapshot := format.Snapshot{Min: uint64(p.Min), Next: uint64(p.Next)}
	for _, x := range p.Running {
		snapshot.Running = append(snapshot.Running, uint64(x))
	}
	return snapshot, nil
}

// within runs something as a function is to run: as its owner with SECURITY DEFINER, and
// under its own settings.
func (r *routines) within(f *function.Func, run func() error) error {
	s := r.s
	if s.depth >= maxDepth {
		return pgerr.TooDeep()
	}
	s.depth++
	user, acting, lent, steady, ending := s.user, s.acting, s.lent, s.steady, s.ending
	s.steady = f.Volatility != function.Volatile
	transitions := s.transitions
	s.transitions = nil
	s.ending = s.ending && f.Kind == function.Procedure && !f.Definer && f.Config == nil
	if !s.steady {
		s.lent = nil
	} else if r.caller != nil {
		s.lent = r.caller.view
	}
	defer func() {
		s.depth, s.acting, s.lent, s.steady, s.ending, s.transitions = s.depth-1, acting, lent, steady, ending, transitions
		if f.Definer { // else it may have changed the role for good
			s.user = user
		}
	}()
	if f.Definer {
		snapshot, err := s.snapshot()
		if err != nil {
			return err
		}
		if s.user = snapshot.Role(f.Owner); s.acting == "" {
			s.acting = asDefiner
		}
	}
	if level := s.current().functions; level > 1 || level > 0 && f.Language == routine.PLpgSQL {
		defer s.tally.Call(f.OID, s.engine.Now)()
	}
	for _, c := range f.Config {
		restore, err := s.override(c)
		if err != nil {
			return err
		}
		defer restore()
	}
	return run()
}

// body finds the function's statements, or parses them.
func (r *routines) body(c *function.Call) (*body, error) {
	s := r.s
	if b, ok := c.State.(*body); ok && b.Func == c.Func && b.user == s.user.OID {
		return b, nil
	}
	list := s.bodies[c.Func.OID]
	at := slices.IndexFunc(list, func(b *body) bool {
		return b.Func == c.Func && b.user == s.user.OID && b.Return == c.Return && slices.Equal(b.Args, c.Args) && b.Collation == c.Given() && c.Columns == nil
	})
	if at >= 0 {
		c.State = list[at]
		return list[at], nil
	}
	b := &body{Routine: bind.RoutineFor(c), user: s.user.OID}
	parsed, err := bind.Body(c.Func)
	if err != nil {
		return nil, r.in(b, 0, err)
	}
	var names []string
	for _, f := range b.Columns {
		names = append(names, f.Name)
	}
	if b.Return != types.Record {
		names = nil
	}
	b.names = record.NewNames(names)
	for i := range parsed {
		each := *b.Routine
		each.Last = i == len(parsed)-1
		b.statements = append(b.statements, &Prepared{sql: c.Func.Source, statement: &parsed[i], Params: b.Args, routine: &each})
	}
	if s.bodies == nil {
		s.bodies = map[types.OID][]*body{}
	}
	list = slices.DeleteFunc(list, func(b *body) bool { return b.Func != c.Func }) // as it was before a change
	if c.State = b; c.Columns == nil {
		s.bodies[c.Func.OID] = append(list, b)
	}
	return b, nil
}

// arguments are row i of a call's arguments, as parameters.
func (b *body) arguments(args []*vector.Vector, i int) []*vector.Vector {
	var params []*vector.Vector
	if n := len(b.free); n > 0 {
		params, b.free = b.free[n-1], b.free[:n-1]
	} else {
		params = make([]*vector.Vector, len(args))
		for k := range args {
			params[k] = new(vector.Vector)
		}
	}
	for k, a := range args {
		params[k].Init(b.Args[k], 1)
		params[k].Const = true
		params[k].Set(0, a, i)
	}
	return params
}

// inBody is where an SQL function is, for the context of notices.
type inBody struct {
	name      string
	statement int
}

func (p *inBody) Where() string {
	return fmt.Sprintf("SQL function \"%s\" statement %d", p.name, p.statement)
}

// enter says that a function runs, and gives what says that it does no more.
func (r *routines) enter(b *body) (leave func()) {
	s := r.s
	s.contexts = append(s.contexts, &inBody{b.Func.Name, len(b.statements)})
	return func() { s.contexts = s.contexts[:len(s.contexts)-1] }
}

// start runs all statements but the last, which it opens if it is a query.
func (r *routines) start(b *body, params []*vector.Vector) (*execution, error) {
	for i, p := range b.statements {
		if at, ok := r.s.contexts[len(r.s.contexts)-1].(*inBody); ok {
			at.statement = i + 1
		}
		x, err := r.statement(b, p, params)
		if err != nil {
			if pgerr.Is(err, pgerr.FeatureNotSupported) {
				i = -1 // PostgreSQL looks at all of them before it runs one
			}
			return nil, r.in(b, i+1, err)
		}
		if x == nil {
			continue
		}
		if p.routine.Last {
			return x, nil
		}
		err = r.s.nested(func() error {
			_, err := x.fetch(0, func(*vector.Batch) error { return nil })
			return err
		})
		x.close()
		if err != nil {
			return nil, r.in(b, i+1, err)
		}
	}
	return nil, nil
}

// nested runs a statement within a function: what it leaves to its end, checks and triggers, is done
// then, and not at the end of the statement that calls the function.
func (s *Session) nested(run func() error) error {
	atEnd, levels := s.atEnd, s.levels
	s.atEnd, s.levels = agenda.Queue{}, nil
	defer func() { s.atEnd, s.levels = atEnd, levels }()
	if err := run(); err != nil {
		return err
	}
	return s.finishStatement()
}

// statement opens a query, or runs what is none.
func (r *routines) statement(b *body, p *Prepared, params []*vector.Vector) (*execution, error) {
	s, node := r.s, p.statement.Node
	changing := b.Func.Volatility == function.Volatile
	if changing {
		s.txn.NextCommand()
	}
	if parser.IsQuery(node) {
		x, err := s.reuse(s.env.Context, p, node, params)
		if err == nil && writes(x.plan.Command) && !changing {
			x.close()
			return nil, notChanging(commandName(x.plan.Command))
		}
		return x, err
	}
	switch node.Node.(type) {
	case *pg.Node_TransactionStmt:
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "%s is not allowed in an SQL function", transactionNames[node.GetTransactionStmt().Kind])
	case *pg.Node_CopyStmt:
		return nil, pgerr.New(pgerr.FeatureNotSupported, "cannot COPY to/from client in an SQL function")
	}
	if !changing {
		return nil, notChanging(s.tagOf(p.sql, node))
	}
	results := s.results
	defer func() { s.results = results }()
	s.results = silent{results}
	within := *p.routine
	within.Last = false // the query in it gives nothing to the caller
	s.bind(node, &Prepared{Params: p.Params, routine: &within}, params)
	_, err := s.run(s.env.Context, p.sql, p.statement)
	return nil, err
}

var transactionNames = map[pg.TransactionStmtKind]string{pg.TransactionStmtKind_TRANS_STMT_BEGIN: "BEGIN", pg.TransactionStmtKind_TRANS_STMT_START: "START TRANSACTION",
	pg.TransactionStmtKind_TRANS_STMT_COMMIT: "COMMIT", pg.TransactionStmtKind_TRANS_STMT_ROLLBACK: "ROLLBACK", pg.TransactionStmtKind_TRANS_STMT_SAVEPOINT: "SAVEPOINT",
	pg.TransactionStmtKind_TRANS_STMT_RELEASE: "RELEASE", pg.TransactionStmtKind_TRANS_STMT_ROLLBACK_TO: "ROLLBACK"}

func notChanging(command string) error {
	return pgerr.Newf(pgerr.FeatureNotSupported, "%s is not allowed in a non-volatile function", command)
}

func commandName(c logical.Command) string {
	return [...]string{logical.Select: "SELECT", logical.Insert: "INSERT", logical.Update: "UPDATE", logical.Delete: "DELETE", logical.Values: "VALUES"}[c]
}

// silent lets notices through, but no rows.
type silent struct{ client.Results }

func (silent) Columns([]client.Column) error { return nil }
func (silent) Batch(*vector.Batch) error     { return nil }

// in says in which statement of which function an error came up; 0 is none.
func (r *routines) in(b *body, statement int, err error) error {
	if err == nil {
		return nil
	}
	e := pgerr.Of(r.s.translate(r.s.env.Context, err))
	if e.Position > 0 {
		e.InternalPosition, e.InternalQuery, e.Position = e.Position, b.Func.Source, 0
	}
	if statement == 0 {
		return e.WithWhere("SQL function \"%s\" during startup", b.Func.Name)
	}
	return e.WithWhere("SQL function \"%s\" statement %d", b.Func.Name, statement)
}

// rows is the set that a function returns.
type rows struct {
	*routines
	*body
	next func(limit int, out func(*vector.Batch) error) error
}

// Rows starts a function that returns a set. Its last statement runs as the rows are asked for,
// unless it changes something or the function is to run as somebody else.
func (r *routines) Rows(c *function.Call, args []*vector.Vector) (out function.Rows, err error) {
	if c.Func.Language == routine.PLpgSQL {
		return r.proceduralRows(c, args)
	}
	err = r.within(c.Func, func() error {
		b, err := r.body(c)
		if err != nil {
			return err
		}
		defer r.enter(b)()
		x, err := r.start(b, b.arguments(args, 0))
		if x == nil || err != nil {
			return err
		}
		set := &rows{routines: r, body: b}
		out = set
		void := b.Return == types.VoidType // then it has no rows, whatever the statement gives
		if !writes(x.plan.Command) && !c.Func.Definer && c.Func.Config == nil && !void {
			r.caller.inner = append(r.caller.inner, x.close)
			set.next = func(limit int, out func(*vector.Batch) error) error {
				defer r.enter(b)()
				_, err := x.fetch(int64(limit), out)
				return r.in(b, len(b.statements), err)
			}
			return nil
		}
		defer x.close()
		var columns []*types.Type
		for _, c := range x.columns {
			columns = append(columns, c.Type)
		}
		kept := r.caller.env.Space.NewRows(spill.Kept, columns)
		r.caller.inner = append(r.caller.inner, kept.Close)
		if err = r.s.nested(func() error {
			_, err := x.fetch(0, func(b *vector.Batch) error {
				if void {
					return nil
				}
				return kept.Add(b.Cols, b.Selection(nil))
			})
			return err
		}); err == nil {
			err = kept.Finish()
		}
		scan := kept.Scan()
		set.next = func(limit int, out func(*vector.Batch) error) error {
			b, err := scan.Next(limit)
			if b == nil || err != nil {
				return err
			}
			return out(b)
		}
		return r.in(b, len(b.statements), err)
	})
	return out, err
}

// Next gives the next rows: one column each, or those of a composite result.
func (r *rows) Next(out []*vector.Vector, max int) (n int, err error) {
	err = r.next(max, func(b *vector.Batch) error {
		for k := range b.Rows() {
			row := b.Row(k)
			if len(out) == 1 && r.Columns == nil && r.Return == types.Record && !r.whole(b.Cols) {
				out[0].SetBytes(n, record.AppendNamed(nil, r.names, b.Cols, row))
			} else if len(out) > 1 && r.whole(b.Cols) || len(out) == 1 && r.Columns != nil && len(r.Columns) == 1 && r.whole(b.Cols) && b.Cols[0].Type != r.Columns[0].Type {
				if err := function.SpreadRow(out, n, b.Cols[0], row, names{r.s}.TypeByOID); err != nil {
					return err
				}
			} else {
				for i, v := range out {
					v.Set(n, b.Cols[i], row)
				}
			}
			n++
		}
		return nil
	})
	return n, err
}

// call runs CALL. A procedure with results gives them as one row.
func (s *Session) call(ctx context.Context, sql string, n *pg.CallStmt) (string, error) {
	s.begin()
	ending := s.ending
	defer func() { s.ending = ending }()
	s.ending = !s.inBlock()
	around, params := s.takeBound()
	c, err := s.callWith(ctx, sql, n, around, params)
	if err != nil || c.columns == nil {
		return "CALL", err
	}
	if err := s.results.Columns(c.columns); err != nil {
		return "", err
	}
	return "CALL", s.results.Batch(&vector.Batch{Cols: c.fields, N: 1})
}

// functions are those there are in a catalog.
func (s *Session) functions(snapshot catalog.Snapshot) *function.Registry {
	return routine.Registry(s.engine.Functions, snapshot)
}

// override sets name=value for a while. What SET without LOCAL says meanwhile stays.
func (s *Session) override(config string) (restore func(), err error) {
	name, value, _ := strings.Cut(config, "=")
	key := strings.ToLower(name)
	var old *string
	if v, ok := s.settings[key]; ok {
		old = &v
	}
	if err := s.set(name, value, true, false); err != nil {
		return nil, err
	}
	said := s.plain[key]
	return func() {
		if s.plain[key] == said {
			s.restore(key, old)
		}
	}, nil
}
