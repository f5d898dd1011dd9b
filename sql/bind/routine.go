package bind

import (
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
)

// Routine is a SQL function as specialized for one call. It is the context in which the statements of its body are bound.
type Routine struct {
	Func *function.Func
	Args []*types.Type // the actual types of $1, $2 …
	// Return is the result type. Columns has its columns if it is composite.
	Return  *types.Type
	Columns []types.Field
	Last    bool // the statement returns the function's result
	// Collation is the call's collation, which all collatable parameters take. If it is 0, they have their types' collations.
	Collation types.OID

	values []expr.Expr // the arguments, if the body is being inlined
	uses   []int       // the number of references to each
}

// argument resolves p, f.p, or a field of either, to a parameter. A column of the same name takes precedence. It returns nil if
// there is no such parameter.
func (b *Binder) argument(s *scope, parts []string, location int32) (expr.Expr, error) {
	r := b.Routine
	if len(parts) > 1 && parts[len(parts)-1] == "" { // p.* is p
		parts = parts[:len(parts)-1]
	}
	if len(parts) > 1 && parts[0] == r.Func.Name && inputNamed(r.Func, parts[1]) >= 0 {
		parts = parts[1:]
	}
	place := -1
	if parts[0] != "" {
		place = inputNamed(r.Func, parts[0])
	}
	if place < 0 || len(parts) > 2 {
		return nil, nil
	}
	e := b.parameterOf(s, place+1)
	if len(parts) == 2 {
		return b.fieldOf(e, parts[1], location)
	}
	return e, nil
}

// parameterOf returns $n, or its argument if the body is being inlined.
func (b *Binder) parameterOf(s *scope, n int) expr.Expr {
	r := b.Routine
	if r.values == nil {
		p := &expr.Param{Typing: expr.Of(r.Args[n-1]), N: n}
		if p.C != 0 && r.Collation != 0 && b.takesCallCollation(r.Func) {
			p.C = r.Collation
		}
		return p
	}
	r.uses[n-1]++
	b.noteOuter(r.values[n-1], s)
	return r.values[n-1]
}

// takesCallCollation reports whether f's parameters have the collation of the call. In a SQL-standard body they have their types'.
func (b *Binder) takesCallCollation(f *function.Func) bool {
	return f.Body == nil || legacyCollations(b.Catalog)
}

// Source returns a function's body with standard string literals. A user's body is read by the session's current
// standard_conforming_strings.
func Source(f *function.Func, backslashes bool) (string, error) {
	if !backslashes || f.OID != 0 && f.OID < desc.FirstUser {
		return f.Source, nil
	}
	text, _, err := parser.Conforming(f.Source)
	return text, err
}

// Body parses the body of a SQL function, which is either a string or stored queries.
func Body(f *function.Func, backslashes bool) ([]parser.Statement, error) {
	if f.Body == nil {
		source, err := Source(f, backslashes)
		if err != nil {
			return nil, inBody(err, f)
		}
		list, err := parser.Stored(source)
		return list, inBody(err, f)
	}
	var list []parser.Statement
	for _, text := range f.Body {
		node, err := parseStored(text)
		if err != nil {
			return nil, err
		}
		list = append(list, parser.Statement{Node: node})
	}
	return list, nil
}

// mismatch returns the error for a body whose result does not match the declared return type.
func (b *Binder) mismatch(detail string, args ...any) error {
	return pgerr.Newf(pgerr.InvalidFunctionDefinition, "return type mismatch in function declared to return %s", b.FormatType(b.Routine.Return)).WithDetail(detail, args...)
}

// returned checks a query's result against the function's return type, and applies assignment casts.
func (b *Binder) returned(q *logical.Query) (*logical.Query, error) {
	r := b.Routine
	if r.Return == types.VoidType {
		return q, nil
	}
	list := VisibleTargets(q)
	if q.Change != nil && len(list) == 0 {
		return nil, b.noResult()
	}
	if r.Return != types.Record && r.Return.Kind != types.Composite {
		if len(list) != 1 {
			return nil, b.mismatch("Final statement must return exactly one column.")
		}
		if t := list[0].Expr.Type(); !b.CanCoerce(t, r.Return, types.Assignment) {
			return nil, b.mismatch("Actual return type is %s.", b.FormatType(t))
		}
		return b.cast(q, []types.Field{{Type: r.Return, Mod: -1}})
	}
	if len(list) == 1 && r.Func.Kind != function.Procedure { // one column may be all of a function's row
		if t := list[0].Expr.Type(); t == r.Return || r.Return != types.Record && t.Kind == types.Composite && b.CanCoerce(t, r.Return, types.Assignment) || t == types.Record && r.Return == types.Record && len(r.Columns) != 1 {
			return q, nil
		}
	}
	if r.Columns == nil { // any record
		return q, nil
	}
	for i, t := range list {
		if i >= len(r.Columns) {
			return nil, b.mismatch("Final statement returns too many columns.")
		}
		if !b.CanCoerce(t.Expr.Type(), r.Columns[i].Type, types.Assignment) {
			return nil, b.mismatch("Final statement returns %s instead of %s at column %d.", b.FormatType(t.Expr.Type()), b.FormatType(r.Columns[i].Type), i+1)
		}
	}
	if len(list) < len(r.Columns) {
		return nil, b.mismatch("Final statement returns too few columns.")
	}
	return b.cast(q, r.Columns)
}

func (b *Binder) noResult() error {
	return b.mismatch("Function's final statement must be SELECT or INSERT/UPDATE/DELETE RETURNING.")
}

// cast converts the output columns of a query. It wraps a SELECT in another, since DISTINCT and ORDER BY apply to the original
// values.
func (b *Binder) cast(q *logical.Query, want []types.Field) (*logical.Query, error) {
	same := true
	for i, t := range VisibleTargets(q) {
		same = same && t.Expr.Type() == want[i].Type && (want[i].Mod < 0 || want[i].Mod == t.Expr.Mod())
	}
	if same {
		return q, nil
	}
	out, list := q, q.Targets
	switch {
	case q.Change != nil:
		list = q.Change.Returning
	case q.Command == logical.Select && !q.Distinct && q.On == nil && q.OrderBy == nil && q.SetOp == nil:
	default:
		var around *scope
		if len(q.Outer) > 0 { // an inlined body
			around = &scope{q: b.home.of(q.Outer[0])}
		}
		outer := b.newQuery(around)
		ref := &logical.SubqueryRef{Query: q, Alias: "result"}
		list = nil
		for i, t := range VisibleTargets(q) {
			c := logical.Col{ID: t.ID, Name: t.Name, Type: t.Expr.Type(), Mod: t.Expr.Mod(), Collation: t.Expr.Collation(), Number: int16(i + 1)}
			b.home.set(t.ID, outer)
			ref.Cols = append(ref.Cols, c)
			list = append(list, logical.Target{ID: b.newColumn(outer), Name: t.Name, Expr: &expr.Column{Typing: expr.Typing{T: c.Type, M: c.Mod, C: c.Collation}, ID: t.ID, Name: t.Name}})
		}
		out = outer.out
		out.From, out.Targets, out.Volatile = []logical.FromItem{ref}, list, q.Volatile
	}
	for i := range want {
		e, err := b.Coerce(list[i].Expr, want[i].Type, want[i].Mod, types.Assignment, -1)
		if err != nil {
			return nil, err
		}
		list[i].Expr = e
	}
	return out, nil
}

// Check validates a function's body, as CREATE FUNCTION does. Utility statements other than CALL are checked only when they
// run.
func (b *Binder) Check(r *Routine) error {
	list, err := Body(r.Func, b.Backslashes)
	if err != nil {
		return err
	}
	for i := range list {
		inner := New(r.Func.Source, b.Options)
		each := *r
		each.Last = i == len(list)-1
		inner.Routine = &each
		inner.params = append([]*types.Type(nil), r.Args...)
		if n := list[i].Node.GetCallStmt(); n != nil {
			call, err := inner.CallStatement(n)
			if err == nil && len(call.Func.Results()) > 0 {
				err = pgerr.New(pgerr.FeatureNotSupported, "calling procedures with output arguments is not supported in SQL functions")
			}
			if err != nil {
				return inBody(err, r.Func)
			}
		}
		if !parser.IsQuery(list[i].Node) {
			if each.Last && r.Return != types.VoidType {
				return inner.noResult()
			}
			continue
		}
		if _, err := inner.Query(list[i].Node); err != nil {
			return inBody(err, r.Func)
		}
		b.useAll(inner.useList)
	}
	if len(list) == 0 && r.Return != types.VoidType {
		b.Routine = r
		return b.noResult()
	}
	return nil
}

// inBody marks an error's position as being in the function's body rather than in the statement.
func inBody(err error, f *function.Func) error {
	if e, ok := err.(*pgerr.Error); ok && e.Position > 0 {
		e.InternalPosition, e.InternalQuery, e.Position = e.Position, f.Source, 0
	}
	return err
}

// RoutineOf returns the Routine for a call with the function's declared argument types. ok is false if they are polymorphic,
// and so unknown before a call.
func (b *Binder) RoutineOf(f *function.Func) (r *Routine, ok bool) {
	r = &Routine{Func: f, Args: f.Args, Return: f.Return, Columns: f.Results()}
	if slices.ContainsFunc(append(f.Args[:len(f.Args):len(f.Args)], f.Return), (*types.Type).Polymorphic) {
		return nil, false
	}
	r.complete()
	return r, true
}

// complete fills in the columns of a composite result.
func (r *Routine) complete() {
	if t := r.Return.BaseType(); t.Kind == types.Composite {
		r.Columns = t.Fields
	} else if t != types.Record {
		r.Columns = nil
	}
}

// RoutineFor returns the Routine for a particular call of a function.
func RoutineFor(c *function.Call) *Routine {
	r := &Routine{Func: c.Func, Args: c.Args, Return: c.Return, Columns: c.Func.Results(), Collation: c.InputCollation()}
	for i, f := range r.Columns {
		r.Columns[i].Under = ResultCollation(f.Type, r.Collation)
	}
	if c.Columns != nil {
		r.Columns = c.Columns
	}
	r.complete()
	return r
}

// CallStatement binds CALL to the procedure's call, with its output columns.
func (b *Binder) CallStatement(n *pg.CallStmt) (*expr.Call, error) {
	b.needs.query = true
	q := &query{out: &logical.Query{}, outer: map[expr.ColumnID]bool{}, clause: inCall}
	b.called = n.Funccall
	defer func() { b.called = nil }()
	e, err := b.call(&scope{q: q, noOuter: true}, n.Funccall)
	if err != nil {
		return nil, err
	}
	c, ok := e.(*expr.Call)
	if !ok { // a cast in functional notation
		return nil, b.Errorf(n.Funccall.Location, pgerr.UndefinedFunction, "procedure %s does not exist", quoted(Names(n.Funccall.Funcname)))
	}
	if expr.HasSubquery(c) {
		return nil, b.Errorf(n.Funccall.Location, pgerr.FeatureNotSupported, "cannot use subquery in CALL argument")
	}
	return c, nil
}

// procedures returns the candidates as CALL sees them, with OUT parameters among the arguments.
func procedures(list []*function.Func) []*function.Func {
	out := make([]*function.Func, len(list))
	for i, f := range list {
		if out[i] = f; f.Kind == function.Procedure && f.AllArgs != nil {
			whole := *f
			whole.Args = f.AllArgs
			out[i] = &whole
		}
	}
	return out
}

// inputs drops the arguments for OUT parameters, which are not evaluated.
func inputs(f *function.Func, args []expr.Expr) []expr.Expr {
	var out []expr.Expr
	for i, a := range args {
		if f.Modes[i] != 'o' {
			out = append(out, a)
		}
	}
	return out
}
