package bind

import (
	"slices"

	"datapunk/catalog/token"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/sortlabel"
	"datapunk/types"
	"datapunk/types/vector"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"
)

// withoutResults removes a call's parameters of type void, which JDBC and ODBC pass as placeholders for output parameters.
func (b *Binder) withoutResults(n *pg.FuncCall) *pg.FuncCall {
	void := func(a *pg.Node) bool {
		i := int(a.GetParamRef().GetNumber())
		return i >= 1 && i <= len(b.params) && b.params[i-1] == types.VoidType
	}
	if n.AggWithinGroup || !slices.ContainsFunc(n.Args, void) {
		return n
	}
	n = proto.CloneOf(n)
	n.Args = slices.DeleteFunc(n.Args, void)
	return n
}

// call binds f(…): a function, an aggregate, a window function, a cast in
// functional notation, or a field of a row.
func (b *Binder) call(s *scope, n *pg.FuncCall) (expr.Expr, error) {
	parts := Names(n.Funcname)
	if b.stored && len(parts) == 1 {
		if e, ok, err := b.storedRow(s, parts[0], n); ok || err != nil {
			return e, err
		}
		if e, ok, err := b.storedCompared(s, parts[0], n); ok || err != nil {
			return e, err
		}
		if e, ok, err := b.storedRevision(s, parts[0], n); ok || err != nil {
			return e, err
		}
		if e, ok, err := b.storedCast(s, parts[0], n); ok || err != nil {
			return e, err
		}
	}
	before := b.mark(s)
	var args []expr.Expr
	var argNames []string
	n = b.withoutResults(n)
	for _, a := range n.Args {
		name := ""
		if named := a.GetNamedArgExpr(); named != nil {
			if name, a = named.Name, named.Arg; slices.Contains(argNames, name) {
				return nil, b.Errorf(named.Location, pgerr.SyntaxError, "argument name \"%s\" used more than once", name)
			}
		} else if len(argNames) > 0 && argNames[len(argNames)-1] != "" {
			return nil, b.Errorf(n.Location, pgerr.SyntaxError, "positional argument cannot follow named argument")
		}
		e, err := b.expr(s, a)
		if err != nil {
			return nil, err
		}
		if p, ok := e.(*expr.Param); ok && p.T == types.VoidType && name == "" && !n.AggWithinGroup { // $1::void, see withoutResults
			continue
		}
		args, argNames = append(args, e), append(argNames, name)
	}
	return b.callWith(s, n, args, argNames, before)
}

// mark records the counts of outer references and set-returning calls before a call's arguments are bound, to find out what
// those contain.
type mark struct{ noted, sets int }

func (ct *columnTable) mark(s *scope) mark { return mark{len(ct.noted), len(s.q.sets)} }

// callWith is like call for arguments that are already bound.
func (b *Binder) callWith(s *scope, n *pg.FuncCall, args []expr.Expr, argNames []string, before mark) (expr.Expr, error) {
	parts, q := Names(n.Funcname), s.q
	// WITHIN GROUP: the sort keys are the aggregated arguments.
	var within []expr.Order
	if n.AggWithinGroup {
		var err error
		if within, err = b.orderList(s, n.AggOrder, inOrder); err != nil {
			return nil, err
		}
		for i, o := range within {
			if value := sortlabel.Source(o.Expr); value != nil {
				if err := b.refuseExecution(errSortByClass("in WITHIN GROUP")); err != nil {
					return nil, err
				}
				within[i].Expr = value
			}
		}
		for _, o := range within {
			args, argNames = append(args, o.Expr), append(argNames, "")
		}
	}
	fn, fit, err := b.findFunction(s, parts, args, argNames, n)
	// f(row) means a field if there is no such function.
	if (err != nil || fn == nil) && len(parts) == 1 && len(args) == 1 && !n.AggStar && !n.AggDistinct && n.Over == nil && n.AggOrder == nil && n.AggFilter == nil {
		if t := args[0].Type(); t.Kind == types.Composite {
			if slices.ContainsFunc(t.Fields, func(f types.Field) bool { return f.Name == parts[0] }) {
				return b.fieldOf(args[0], parts[0], n.Location)
			}
		}
	}
	// A stored expression names functions by OID, so a user's function never hides SQL/JSON there.
	if b.stored || err != nil && pgerr.Is(err, pgerr.UndefinedFunction) {
		if e, err := b.plainJSONCall(s, n, args, before); e != nil || err != nil {
			return e, err
		}
	}
	if err != nil {
		fn, fit, err = b.findNewerFunction(n, args, argNames, err)
	}
	if err != nil {
		return nil, b.misplaced(n, err)
	}
	if fn == nil { // a cast in functional notation
		t, err := b.castNamed(parts, n.Location)
		if err != nil {
			return nil, err
		}
		return b.Coerce(args[0], t, -1, types.Explicit, n.Location)
	}
	written := args
	args, declared, variadic, err := b.arrange(fn, fit, args, argNames, n)
	if err != nil {
		return nil, err
	}
	actual := typesOf(args)
	want, result, err := b.unify(declared, actual, fn.Return)
	if err != nil {
		return nil, err
	}
	for i := range args {
		if i < len(want) && want[i] != types.Any {
			if args[i], err = b.convert(args[i], want[i], -1, types.Implicit, n.Location); err != nil {
				return nil, err
			}
		}
	}
	if variadic && fn.Variadic == types.Any && !args[len(args)-1].Type().BaseType().IsArray() {
		return nil, b.Errorf(Location(n.Args[len(n.Args)-1]), pgerr.DatatypeMismatch, "VARIADIC argument must be an array")
	}
	if fit.spread && want[len(want)-1] != types.Any {
		args, err = b.gather(fn, args, want, fit.extra, n.Location)
		if err != nil {
			return nil, err
		}
	}
	if n == b.called && fn.Kind != function.Procedure {
		return nil, b.Errorf(n.Location, pgerr.WrongObjectType, "%s is not a procedure", b.callText(parts, typesOf(written), argNames)).WithHint("To call a function, use SELECT.")
	}
	if n == b.called && fn.Modes != "" {
		args, fn = inputs(fn, args), b.Functions.Func(fn.OID)
	}
	if err := b.calls(fn); err != nil {
		return nil, err
	}
	if err := b.supported(fn); err != nil {
		return nil, b.At(err, n.Location)
	}
	if err := b.checkExtreme(fn, args); err != nil {
		return nil, err
	}
	b.noteCall(q, fn)
	typing := expr.Of(result)
	switch {
	case n.Over != nil:
		return b.windowCall(s, n, fn, args, typing)
	case fn.Kind == function.Aggregate:
		return b.aggregateCall(s, n, fn, args, typing, within, variadic, before.noted)
	}
	name := fn.Name
	switch {
	case fn.Kind == function.Window:
		return nil, b.Errorf(n.Location, pgerr.WrongObjectType, "window function %s requires an OVER clause", name)
	case n.AggStar:
		return nil, b.Errorf(n.Location, pgerr.WrongObjectType, "%s(*) specified, but %s is not an aggregate function", name, name)
	case n.AggDistinct:
		return nil, b.Errorf(n.Location, pgerr.WrongObjectType, "DISTINCT specified, but %s is not an aggregate function", name)
	case n.AggWithinGroup:
		return nil, b.Errorf(n.Location, pgerr.WrongObjectType, "WITHIN GROUP specified, but %s is not an aggregate function", name)
	case n.AggOrder != nil:
		return nil, b.Errorf(n.Location, pgerr.WrongObjectType, "ORDER BY specified, but %s is not an aggregate function", name)
	case n.AggFilter != nil:
		return nil, b.Errorf(n.Location, pgerr.WrongObjectType, "FILTER specified, but %s is not an aggregate function", name)
	case fn.Kind == function.Procedure && n != b.called:
		return nil, b.Errorf(n.Location, pgerr.WrongObjectType, "%s is a procedure", b.callText(parts, typesOf(written), argNames)).WithHint("To call a procedure, use CALL.")
	}
	if fn.ReturnsSet {
		if err := b.checkSet(q, before.sets, n.Location); err != nil {
			return nil, err
		}
	}
	call := &expr.Call{Typing: typing, Func: fn, Args: args, Variadic: variadic, Position: b.position(n.Location)}
	if fit.order == nil {
		call.Defaults = fit.fill
	} else if fn.Kind != function.Procedure {
		call.Named = notation(fn, argNames)
	}
	if n.Funcformat == pg.CoercionForm_COERCE_SQL_SYNTAX {
		call.Form = expr.AsSQL
	}
	if b.stored {
		b.storedForm(call, parts[0])
	}
	if err := b.collate(call, n.Location); err != nil {
		return nil, err
	}
	if fn.ReturnsSet && result == types.Record && q.clause != inFunctionFrom {
		for _, c := range b.resultColumns(call) {
			call.Columns = append(call.Columns, types.Field{Name: c.Name, Type: c.Type, Mod: -1, Under: c.Collation})
		}
	}
	if s.q.clause != inFunctionFrom { // there the function names the column
		if e := b.inlined(s, call); e != nil {
			return e, nil
		}
	}
	return call, nil
}

// checkSet records a set-returning call, and refuses it in a clause that allows none. before is the number recorded before its
// arguments were bound.
func (b *Binder) checkSet(q *query, before int, location int32) error {
	inside := q.sets[before:]
	q.sets = append(q.sets, location)
	switch q.clause {
	case inTargets, inOrder, inGroup, inDistinct, inWindowPartition, inWindowOrder, inInsertTarget:
		return nil
	case inFunctionFrom:
		if len(inside) > 0 {
			return b.Errorf(inside[len(inside)-1], pgerr.FeatureNotSupported, "set-returning functions must appear at top level of FROM")
		}
		return nil
	}
	if q.clause == inMergeInsert {
		return b.Errorf(location, pgerr.FeatureNotSupported, "set-valued function called in context that cannot accept a set")
	}
	return b.Errorf(location, pgerr.FeatureNotSupported, "set-returning functions are not allowed in %s", clauseNames[q.clause])
}

// noSets refuses the set-returning calls that were recorded after the first before. It is for expressions that are evaluated
// only conditionally.
func (b *Binder) noSets(q *query, before int, what string) error {
	if len(q.sets) == before {
		return nil
	}
	return b.Errorf(q.sets[len(q.sets)-1], pgerr.FeatureNotSupported, "set-returning functions are not allowed in %s", what).
		WithHint("You might be able to move the set-returning function into a LATERAL FROM item.")
}

func (rp *reporter) position(location int32) int {
	if rp.stored || rp.viewDepth > 0 || location < 0 {
		return 0
	}
	return int(location) + 1
}

// callToken parses the token of a stored function call into the function's OID and the call's form.
func callToken(name string) (types.OID, expr.Form, bool) {
	for kind, form := range map[token.Kind]expr.Form{token.Call: expr.AsCall, token.CastCall: expr.AsCast, token.ImpliedCall: expr.Implied, token.SyntaxCall: expr.AsSQL} {
		if oid, ok := kind.Read(name); ok {
			return oid, form, true
		}
	}
	return 0, 0, false
}

// storedForm restores the form of a stored call, and the typmod of a stored cast.
func (b *Binder) storedForm(call *expr.Call, name string) {
	_, form, ok := callToken(name)
	if !ok {
		return
	}
	call.Form = form
	if (form == expr.AsCast || form == expr.Implied) && len(call.Args) > 1 {
		if c, ok := call.Args[1].(*expr.Const); ok && c.T == types.Int4 && !c.Value.Null(0) {
			call.M = vector.Of[int32](c.Value)[0]
		}
	}
}

// storedRow binds a row of a composite type, "@w16385"(1, x, 2, y). It omits columns that have since been dropped from the
// type, and new columns are null.
func (b *Binder) storedRow(s *scope, name string, n *pg.FuncCall) (expr.Expr, bool, error) {
	form := expr.AsCast
	oid, ok := token.Row.Read(name)
	if !ok {
		if oid, ok = token.ImpliedRow.Read(name); !ok {
			return nil, false, nil
		}
		form = expr.Implied
	}
	t := b.Catalog.Type(oid)
	if t == nil {
		return nil, true, pgerr.Internal("stored expression names type %d, which is gone", oid)
	}
	out := &expr.Row{Typing: expr.Of(t), Form: form}
	for _, f := range t.Fields {
		var e expr.Expr = expr.NullConst(types.Unknown)
		for i := 0; i+1 < len(n.Args); i += 2 {
			if n.Args[i].GetAConst().GetIval().GetIval() != int32(f.Number) {
				continue
			}
			var err error
			if e, err = b.expr(s, n.Args[i+1]); err != nil {
				return nil, true, err
			}
		}
		e, err := b.Coerce(e, f.Type, f.Mod, types.Explicit, -1)
		if err != nil {
			return nil, true, err
		}
		out.Fields, out.Names = append(out.Fields, e), append(out.Names, f.Name)
	}
	return out, true, nil
}

// usersCast binds a user-defined cast, which may have been dropped since.
func (b *Binder) usersCast(s *scope, name string, n *pg.FuncCall) (expr.Expr, bool, error) {
	for _, kind := range []token.Kind{token.Relabel, token.ImpliedRelabel, token.TextCast, token.ImpliedTextCast} {
		oid, ok := kind.Read(name)
		if !ok {
			continue
		}
		e, err := b.expr(s, n.Args[0])
		if err != nil {
			return nil, true, err
		}
		c := &expr.Cast{Typing: expr.Of(b.Catalog.Type(oid)), Arg: e, Form: expr.AsCast}
		if kind == token.TextCast || kind == token.ImpliedTextCast {
			c.Method = expr.ByIO
		}
		if kind == token.ImpliedRelabel || kind == token.ImpliedTextCast {
			c.Form = expr.Implied
		}
		c.Explicit = c.Form == expr.AsCast
		return c, true, nil
	}
	return nil, false, nil
}

// storedCast binds a cast of a stored expression, "@e25"(x) or "@j25"(x, typmod).
func (b *Binder) storedCast(s *scope, name string, n *pg.FuncCall) (expr.Expr, bool, error) {
	form := expr.AsCast
	oid, ok := token.Cast.Read(name)
	if !ok {
		if oid, ok = token.ImpliedCast.Read(name); !ok {
			return b.usersCast(s, name, n)
		}
		form = expr.Implied
	}
	t := b.Catalog.Type(oid)
	if t == nil || len(n.Args) == 0 {
		return nil, true, pgerr.Internal("stored expression names type %d, which is gone", oid)
	}
	e, err := b.expr(s, n.Args[0])
	if err != nil {
		return nil, true, err
	}
	mod := int32(-1)
	if len(n.Args) == 2 {
		mod = n.Args[1].GetAConst().GetIval().GetIval()
	}
	context := types.Explicit
	if form == expr.Implied && b.CanCoerce(e.Type(), t, types.Assignment) { // it must not truncate the elements of an array
		context = types.Assignment
	}
	out, err := b.Coerce(e, t, mod, context, -1)
	if err != nil {
		return nil, true, err
	}
	if out == e && form == expr.Implied { // the cast distinguishes e from an equal expression
		return retyped(e, mod), true, nil
	}
	switch c := out.(type) {
	case *expr.Cast:
		c.Form, c.Explicit = form, form == expr.AsCast
		if mod >= 0 {
			c.M = mod
		}
	case *expr.Call:
		c.Form = form
	}
	if out == e && mod >= 0 {
		out = retyped(e, mod)
	}
	return out, true, nil
}

// filter binds the FILTER of a call.
func (b *Binder) filter(s *scope, n *pg.FuncCall) (expr.Expr, error) {
	saved := s.q.clause
	s.q.clause = inFilter
	f, err := b.expr(s, n.AggFilter)
	s.q.clause = saved
	if err != nil {
		return nil, err
	}
	return b.toBool(f, "FILTER", Location(n.AggFilter))
}
