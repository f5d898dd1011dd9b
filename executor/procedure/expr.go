package procedure

import (
	"strconv"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	lang "datapunk/sql/plpgsql"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/vector"
)

func itoa(n int) string { return strconv.Itoa(n) }

// prepared is a bound SQL fragment of a function: an expression to evaluate, or a statement to run.
type prepared struct {
	f       *frame // the current call
	expr    *lang.Expr
	uses    []use
	records []bound
	bare    expr.Expr
	idle    []*compiled
	// unboxed is an instance that can be evaluated on machine words, or nil; it calls no routine, so is never
	// reentered.
	unboxed *compiled
	// fixed is true if the variables that it reads keep their vectors, so its parameters are set only once per frame.
	fixed     bool
	target    int                // 1-based parameter number of the assignment's target
	change    *inPlaceAssignment // the in-place form of an assignment, executed instead of evaluating bare; or nil
	statement Statement
	valid     func() bool // reports whether the catalog objects that it was bound to are unchanged; or nil
	restate   func()      // prepares the statement again
	context   string      // error CONTEXT line, set at the first execution
	late      bool        // the statement evaluates its array accesses itself; see retry
}

// uncompiled returns a copy of a simple expression without its compiled instances, which cache the results of immutable
// routines. Those may change with any routine that they call. An instance that is running goes back to the original.
func (p *prepared) uncompiled() *prepared {
	c := *p
	if c.idle, c.unboxed = nil, nil; c.change != nil {
		c.change = new(*c.change)
		c.change.idle = nil
	}
	return &c
}

// use describes the variable, field or array access that a parameter refers to.
type use struct {
	datum    int
	field    int // the field's index in a record, or a negative code: scalar, present, or a system column (see hidden)
	as       form
	mentions int          // number of references; 0 if the value is not needed
	part     *arrayAccess // evaluates the value, or nil
}

// form specifies how much of a variable's value a parameter needs.
type form uint8

const (
	whole      form = iota
	element         // an array read one element at a time
	dimensions      // only an array's dimensions
	computed        // the result of an arrayAccess
)

const (
	scalar  = -1
	present = -2
)

// bound records which fields a record variable had when an expression that references it was bound. The expression must
// be bound again if they change.
type bound struct {
	datum int
	shape *shape
}

// compiled is an executable instance of an expression.
type compiled struct {
	snapshot bool // see NeedsSnapshot
	eval     *eval.Eval
	unboxed  eval.Unboxed
	env      eval.Env
	own      bool   // the result's buffer belongs to this instance, so an assignment may take it; see eval.Own
	of       *frame // the frame whose variables the parameters point to
}

// cast is the key of the cache of compiled assignment casts.
type cast struct {
	from, to *types.Type
	mod      int32
}

// scope implements bind.Variables: it resolves names in SQL to the variables of a frame.
type scope struct{ *prepared }

// First returns the winner if a name is both a variable and a column (#variable_conflict): 'v', 'c', or 0 for an error.
func (s scope) First() byte {
	return [...]byte{lang.Refuse: 0, lang.UseVariable: 'v', lang.UseColumn: 'c'}[s.f.Conflict]
}

// Variable resolves a name to a variable or a record field. It returns nil if there is none.
func (s scope) Variable(parts []string, strict bool) (expr.Expr, error) {
	n, used := s.expr.Scope.Find(parts, false)
	if n < 0 || len(parts)-used > 1 {
		return nil, nil
	}
	d := s.f.Data[n]
	if d.Kind != lang.Record {
		if used < len(parts) {
			return nil, nil
		}
		return s.param(n, scalar, whole, d.Type, d.Mod, d.Collation), nil
	}
	r := s.f.vars[n].row
	if r.shape == nil && used == len(parts) {
		return expr.NullConst(types.Record), nil
	}
	if used == len(parts) {
		s.mention(n, r.shape)
		all := &expr.Row{Typing: expr.Of(r.shape.of)}
		if d.Type != types.Record {
			all.Typing = expr.Of(d.Type)
		}
		for i, f := range r.shape.fields {
			all.Fields, all.Names = append(all.Fields, s.param(n, i, whole, f.Type, f.Mod, f.Collation())), append(all.Names, f.Name)
		}
		all.Of = s.param(n, present, whole, types.BoolType, -1, 0)
		return all, nil
	}
	if _, err := s.f.recordOf(n); err != nil {
		return nil, err
	}
	name := parts[len(parts)-1]
	i := r.shape.field(name)
	if h, ok := hidden[name]; i < 0 && ok && s.f.Trigger != nil && (n == s.f.Trigger.New || n == s.f.Trigger.Old && name != "xmin") {
		return s.param(n, h.field, whole, h.typ, -1, 0), nil
	}
	if i < 0 {
		if strict {
			return nil, pgerr.Newf(pgerr.UndefinedColumn, "record \"%s\" has no field \"%s\"", d.Name, name)
		}
		return nil, nil
	}
	s.mention(n, r.shape)
	f := &r.shape.fields[i]
	return s.param(n, i, whole, f.Type, f.Mod, f.Collation()), nil
}

func (s scope) mention(n int, shape *shape) {
	for _, b := range s.records {
		if b.datum == n {
			return
		}
	}
	s.records = append(s.records, bound{n, shape})
}

// param returns the parameter for a variable or field, allocating a number at its first use.
func (s scope) param(datum, field int, as form, t *types.Type, mod int32, collation types.OID) expr.Expr {
	typing := expr.Typing{T: t, M: mod, C: collation}
	for i := range s.uses {
		if u := &s.uses[i]; u.datum == datum && u.field == field && u.as == as {
			u.mentions++
			return &expr.Param{Typing: typing, N: i + 1}
		}
	}
	s.uses = append(s.uses, use{datum: datum, field: field, as: as, mentions: 1})
	return &expr.Param{Typing: typing, N: len(s.uses)}
}

// there and absent are the two values of the hidden parameter that says whether a record variable is non-null.
var there, absent = vector.Value(types.BoolType, true), vector.NullConst(types.BoolType)

// fillParams sets the parameters in env to the variables' current values.
func (f *frame) fillParams(uses []use, env *eval.Env) {
	out := env.Params
	for i := range uses {
		u := &uses[i]
		v := &f.vars[u.datum]
		switch {
		case u.mentions == 0:
		case u.as != whole:
			f.fillPart(u, i, env)
		case u.field == scalar:
			out[i] = v.whole()
		case u.field == present:
			if out[i] = absent; v.row.present {
				out[i] = there
			}
		case u.field < present:
			out[i] = f.hiddenValue(u.datum, u.field)
		case v.row.expanded != nil:
			out[i] = v.row.place(u.field).whole()
		default:
			out[i] = v.row.field(u.field)
		}
	}
}

// fillPart sets parameter i for an access to an array's elements or dimensions.
func (f *frame) fillPart(u *use, i int, env *eval.Env) {
	switch u.as {
	case element:
		if env.Arrays == nil {
			env.Arrays = make([]*array.Array, len(env.Params))
		}
		env.Params[i], env.Arrays[i] = f.place(u).elements()
	case dimensions:
		env.Params[i] = f.place(u).bounds()
	}
}

// prepare returns the bound form of an expression or statement from the cache. It binds e if this is its first use, or
// if a record variable that it references now has other fields.
func (f *frame) prepare(e *lang.Expr) (*prepared, error) {
	p := f.exprs[e.Number]
	if p != nil {
		p.f = f
		for i := range p.records {
			b := &p.records[i]
			now := f.vars[b.datum].row.shape
			if now == b.shape {
				continue
			}
			if !now.same(b.shape) {
				p = nil
				break
			}
			b.shape = now
		}
		if p != nil {
			return p, nil
		}
	}
	p = &prepared{f: f, expr: e}
	var err error
	if tracker, ok := f.session.(Tracker); ok {
		p.valid, err = tracker.Tracked(func() error { return f.bind(p) })
	} else {
		err = f.bind(p)
	}
	if err != nil {
		return nil, err
	}
	f.exprs[e.Number] = p
	return p, nil
}

// bind parses and binds an expression or statement. A simple expression is evaluated without a plan, through p.bare.
func (f *frame) bind(p *prepared) error {
	e := p.expr
	node, path, err := e.Parse()
	if err != nil {
		return f.exprError(e, err)
	}
	if e.Mode == lang.Statement {
		p.prepareStatement(e.Text, node, scope{p})
		return nil
	}
	b, err := f.session.Binder(e.SQL())
	if err != nil {
		return err
	}
	var vars Variables = scope{p}
	if e.Target >= 0 {
		vars = assignment{scope{p}, path}
	}
	b.Variables = vars
	q, err := b.Statement(node)
	if err != nil {
		return f.exprError(e, err)
	}
	if p.bare = bind.Bare(q); p.bare == nil {
		p.prepareStatement(e.SQL(), node, vars)
		return nil
	}
	if e.Target >= 0 {
		p.change = f.matchInPlace(p, p.target)
	}
	if p.change != nil {
		return nil
	}
	p.bare = scope{p}.narrowArrayUses(p.bare)
	p.recountMentions(p.bare)
	p.fixed = true
	for _, u := range p.uses {
		d := f.Data[u.datum]
		p.fixed = p.fixed && u.field == scalar && d.Type.Phys != types.Bytes && !d.Moves
	}
	if isConstant(p.bare) { // fold constants, as PostgreSQL's planner does
		c, err := f.compile(p.bare, nil)
		if err != nil {
			return err
		}
		v, err := c.eval.Value()
		if err != nil {
			return f.exprError(e, err)
		}
		p.bare = &expr.Const{Typing: expr.Typing{T: p.bare.Type(), M: p.bare.Mod(), C: p.bare.Collation()}, Value: vector.NewConst(v, 0)}
	}
	return nil
}

// NeedsSnapshot reports whether a snapshot must be taken before the expressions are evaluated. That is so if they call
// a STABLE routine together with another routine that reads or changes the database, since the stable one must not see
// what happens during the other call. A routine that is called alone takes its snapshot itself.
func NeedsSnapshot(list ...expr.Expr) bool {
	stable, acting := 0, 0
	for _, e := range list {
		expr.Calls(e, func(f *function.Func) bool {
			if f.HasBody() && f.Volatility == function.Stable {
				stable++
			} else if f.HasSideEffects() {
				acting++
			}
			return false
		})
	}
	return stable > 0 && stable+acting > 1
}

// isConstant reports whether e consists only of constants and immutable functions.
func isConstant(e expr.Expr) bool {
	ok := true
	expr.Walk(e, func(e expr.Expr) bool {
		ok = ok && !expr.NodeCalls(e, func(f *function.Func) bool { return f.Volatility != function.Immutable })
		switch c := e.(type) {
		case *expr.Param, *expr.JSON:
			ok = false
		case *expr.Cast:
			ok = ok && c.Method != expr.ByIO && c.Method != expr.ToDomain
		}
		return ok
	})
	return ok
}

// assignment implements bind.Target: it is the scope of a statement that computes a variable's new value.
type assignment struct {
	scope
	path []*pg.Node
}

// Target returns the assigned variable, the subscripts and field names that follow it, and its name.
func (a assignment) Target() (expr.Expr, []*pg.Node, string, error) {
	old, rest, err := a.f.assignmentTarget(a.prepared, a.path)
	if p, ok := old.(*expr.Param); ok {
		a.target = p.N
	}
	return old, rest, a.f.Data[a.expr.Target].Name, err
}

// assignmentTarget returns the target of an assignment as an expression, and the rest of its indirection path.
func (f *frame) assignmentTarget(p *prepared, path []*pg.Node) (expr.Expr, []*pg.Node, error) {
	n := p.expr.Target
	d := f.Data[n]
	s := scope{p}
	names := 1
	for names < len(path) && path[names].GetString_() != nil {
		names++
	}
	parts := make([]string, names)
	for i := range parts {
		parts[i] = path[i].GetString_().GetSval()
	}
	if path == nil {
		parts = []string{d.Name}
	}
	if _, used := p.expr.Scope.Find(parts, false); used > 0 {
		path = path[min(used, len(path)):]
	} else {
		path = path[1:]
	}
	switch d.Kind {
	case lang.Scalar:
		return s.param(n, scalar, whole, d.Type, d.Mod, d.Collation), path, nil
	case lang.Field:
		r, k, err := f.fieldOf(d)
		if err != nil {
			return nil, nil, err
		}
		s.mention(d.Record, r.shape)
		to := &r.shape.fields[k]
		return s.param(d.Record, k, whole, to.Type, to.Mod, to.Collation()), path[1:], nil
	}
	return &expr.Param{Typing: expr.Of(d.Type)}, path, nil
}

func (f *frame) compile(e expr.Expr, uses []use) (*compiled, error) {
	c := &compiled{env: f.evalEnv(len(uses)), snapshot: NeedsSnapshot(e)}
	var err error
	if c.eval, err = eval.Compile(e, nil, &c.env); err == nil {
		c.own = c.eval.Own()
	}
	return c, err
}

func (f *frame) evalEnv(params int) eval.Env {
	return eval.Env{Env: &f.env, Params: make([]*vector.Vector, params)}
}

// exprError adds the SQL text of e to an error's context.
func (f *frame) exprError(e *lang.Expr, err error) error {
	x := f.session.Error(err)
	if x.Position > 0 {
		x.InternalPosition, x.InternalQuery, x.Position = e.Place(x.Position), e.Text, 0
		return x
	}
	return x.WithWhere("%s", contextLine(e))
}

func contextLine(e *lang.Expr) string {
	return [...]string{lang.Statement: "SQL statement \"", lang.Expression: "SQL expression \"", lang.Assignment: "PL/pgSQL assignment \""}[e.Mode] + e.Text + "\""
}

// value evaluates an expression. The result is valid until its next evaluation.
func (f *frame) value(e *lang.Expr) (*vector.Vector, error) {
	p, err := f.prepare(e)
	if err != nil {
		return nil, err
	}
	return f.evaluate(p)
}

// evaluate evaluates a prepared expression.
func (f *frame) evaluate(p *prepared) (*vector.Vector, error) {
	if f.own = false; p.bare == nil {
		return f.evalQuery(p)
	}
	var c *compiled
	var err error
	if n := len(p.idle); n > 0 {
		c, p.idle = p.idle[n-1], p.idle[:n-1]
	} else if c, err = f.compile(p.bare, p.uses); err != nil {
		return nil, f.exprError(p.expr, err)
	} else if c.unboxed = c.eval.Unboxed(); c.unboxed != nil {
		p.unboxed = c
	}
	f.supply(p, c)
	var v *vector.Vector
	if c.snapshot {
		v, err = f.session.WithSnapshot(c.eval)
	} else {
		v, err = c.eval.First()
	}
	p.idle = append(p.idle, c)
	f.own = c.own
	return v, err
}

// supply points the parameters of the compiled expression c at this frame's variables, unless they still point there
// from an earlier evaluation.
func (f *frame) supply(p *prepared, c *compiled) {
	if c.of != f || !p.fixed {
		f.fillParams(p.uses, &c.env)
		c.of = f
	}
}

// evalUnboxed is a fast path that evaluates a simple expression, such as i + 1, on machine words instead of vectors. It
// returns false if p cannot be evaluated that way or is not of type t; the caller then calls evaluate.
func (f *frame) evalUnboxed(p *prepared, t *types.Type) (int64, bool) {
	c := p.unboxed
	if c == nil || p.bare.Type() != t {
		return 0, false
	}
	f.supply(p, c)
	return c.unboxed()
}

// evalQuery evaluates an expression that needs a plan. The query must return one column and at most one row.
func (f *frame) evalQuery(p *prepared) (out *vector.Vector, err error) {
	r, err := f.start(p)
	if err != nil {
		return nil, err
	}
	n, columns := 0, r.Columns()
	if len(columns) == 1 {
		out = vector.NullConst(columns[0].Type)
		_, err = r.Fetch(2, func(b *vector.Batch) error {
			if n += b.Rows(); b.Rows() > 0 {
				out = vector.NewConst(b.Cols[0], b.Row(0))
			}
			return nil
		})
	}
	if err := f.finish(r, err); err != nil {
		return nil, err
	}
	switch {
	case len(columns) != 1:
		return nil, pgerr.Newf(pgerr.SyntaxError, "query returned %d columns", len(columns)).WithWhere("query: %s", p.expr.Text)
	case n > 1:
		return nil, pgerr.New(pgerr.CardinalityViolation, "query returned more than one row").WithWhere("query: %s", p.expr.Text)
	}
	return out, nil
}

// cast applies an assignment cast to row i of v.
func (f *frame) cast(v *vector.Vector, i int, from, to *types.Type, mod int32) (*vector.Vector, error) {
	if from == to && mod < 0 || to == types.Record {
		if i == 0 && v.Const {
			return v, nil
		}
		return vector.NewConst(v, i), nil
	}
	if from == types.Unknown {
		from = types.Text
	}
	key := cast{from, to, mod}
	c := f.casts[key]
	if c == nil {
		b, err := f.session.Binder("")
		if err != nil {
			return nil, err
		}
		e, err := b.Converted(&expr.Param{Typing: expr.Of(from), N: 1}, to, mod)
		if err != nil {
			return nil, err
		}
		if c, err = f.compile(e, make([]use, 1)); err != nil {
			return nil, err
		}
		f.casts[key] = c
	}
	c.env.Params[0] = v
	if !v.Const || i != 0 {
		c.env.Params[0] = vector.NewConst(v, i)
	}
	out, err := c.eval.First()
	return out, err
}

// boolean evaluates a condition.
func (f *frame) boolean(e *lang.Expr) (yes, null bool, err error) {
	p, err := f.prepare(e)
	if err != nil {
		return false, false, err
	}
	if word, ok := f.evalUnboxed(p, types.BoolType); ok {
		return word != 0, false, nil
	}
	v, err := f.evaluate(p)
	if err != nil {
		return false, false, err
	}
	if v.Type != types.BoolType {
		if v, err = f.cast(v, 0, v.Type, types.BoolType, -1); err != nil {
			return false, false, err
		}
	}
	if v.Null(0) {
		return false, true, nil
	}
	return vector.Of[bool](v)[0], false, nil
}

// textOf evaluates an expression and returns its text output; ok is false for null.
func (f *frame) textOf(e *lang.Expr) (s string, ok bool, err error) {
	v, err := f.value(e)
	if err != nil || v.Null(0) {
		return "", false, err
	}
	s, err = f.print(v)
	return s, true, err
}

// prepareList prepares a comma-separated list of expressions as a query.
func (f *frame) prepareList(e *lang.Expr) (*prepared, error) {
	if p := f.exprs[e.Number]; p != nil {
		return f.prepare(e)
	}
	node, _, err := e.Parse()
	if err != nil {
		return nil, f.exprError(e, err)
	}
	p := &prepared{f: f, expr: e}
	p.prepareStatement(e.SQL(), node, scope{p})
	f.exprs[e.Number] = p
	return p, nil
}
