package bind

import (
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/catalog/token"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// call binds f(…): a function, an aggregate, a window function, a cast in
// functional notation, or a field of a row.
func (b *Binder) call(s *scope, n *pg.FuncCall) (expr.Expr, error) {
	parts := names(n.Funcname)
	if b.stored && len(parts) == 1 {
		if e, ok, err := b.storedRow(s, parts[0], n); ok || err != nil {
			return e, err
		}
		if e, ok, err := b.storedCast(s, parts[0], n); ok || err != nil {
			return e, err
		}
	}
	q := s.q
	noted, sets := len(b.noted), len(q.sets)
	var args []expr.Expr
	var argNames []string
	for _, a := range n.Args {
		name := ""
		if named := a.GetNamedArgExpr(); named != nil {
			name, a = named.Name, named.Arg
		} else if len(argNames) > 0 && argNames[len(argNames)-1] != "" {
			return nil, b.errorf(n.Location, pgerr.SyntaxError, "positional argument cannot follow named argument")
		}
		e, err := b.expr(s, a)
		if err != nil {
			return nil, err
		}
		// JDBC passes what a function gives as a parameter too.
		if _, param := e.(*expr.Param); param && e.Type() == types.VoidType && !n.AggWithinGroup {
			continue
		}
		args, argNames = append(args, e), append(argNames, name)
	}
	// WITHIN GROUP: the sort keys are the aggregated arguments.
	var within []expr.Order
	if n.AggWithinGroup {
		var err error
		if within, err = b.orderList(s, n.AggOrder, inOrder); err != nil {
			return nil, err
		}
		for _, o := range within {
			args, argNames = append(args, o.Expr), append(argNames, "")
		}
	}
	fn, fit, err := b.findFunction(s, parts, args, argNames, n)
	// f(row) means a field if there is no such function.
	if (err != nil || fn == nil) && len(parts) == 1 && len(args) == 1 && !n.AggStar && !n.AggDistinct && n.Over == nil && n.AggOrder == nil && n.AggFilter == nil {
		if t := args[0].Type(); t.Kind == types.Composite {
			for _, f := range t.Fields {
				if f.Name == parts[0] {
					return b.fieldOf(args[0], parts[0], n.Location)
				}
			}
		}
	}
	if err != nil {
		return nil, b.misplaced(n, err)
	}
	if fn == nil { // a cast in functional notation
		t, err := b.findType(parts, n.Location)
		if err != nil {
			return nil, err
		}
		return b.coerce(args[0], t, -1, types.Explicit, n.Location)
	}
	written := args
	args, declared, variadic, err := b.arrange(fn, fit, args, n)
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
	if variadic && fn.Variadic == types.Any && !args[len(args)-1].Type().Undomained().IsArray() {
		return nil, b.errorf(location(n.Args[len(n.Args)-1]), pgerr.DatatypeMismatch, "VARIADIC argument must be an array")
	}
	if fit.spread && want[len(want)-1] != types.Any {
		args, err = b.gather(fn, args, want, fit.extra, n.Location)
		if err != nil {
			return nil, err
		}
	}
	if n == b.called && fn.Kind != function.Procedure {
		return nil, b.errorf(n.Location, pgerr.WrongObjectType, "%s is not a procedure", b.callText(parts, typesOf(written), argNames)).WithHint("To call a function, use SELECT.")
	}
	if n == b.called && fn.Modes != "" {
		args, fn = inputs(fn, args), b.Functions.Func(fn.OID)
	}
	if err := b.calls(fn); err != nil {
		return nil, err
	}
	if err := b.supported(fn); err != nil {
		return nil, b.at(err, n.Location)
	}
	b.noteCall(q, fn)
	typing := expr.Of(result)
	switch {
	case n.Over != nil:
		return b.windowCall(s, n, fn, args, typing)
	case fn.Kind == function.Aggregate:
		return b.aggregateCall(s, n, fn, args, typing, within, variadic, noted)
	}
	name := fn.Name
	switch {
	case fn.Kind == function.Window:
		return nil, b.errorf(n.Location, pgerr.WrongObjectType, "window function %s requires an OVER clause", name)
	case n.AggStar:
		return nil, b.errorf(n.Location, pgerr.WrongObjectType, "%s(*) specified, but %s is not an aggregate function", name, name)
	case n.AggDistinct:
		return nil, b.errorf(n.Location, pgerr.WrongObjectType, "DISTINCT specified, but %s is not an aggregate function", name)
	case n.AggWithinGroup:
		return nil, b.errorf(n.Location, pgerr.WrongObjectType, "WITHIN GROUP specified, but %s is not an aggregate function", name)
	case n.AggOrder != nil:
		return nil, b.errorf(n.Location, pgerr.WrongObjectType, "ORDER BY specified, but %s is not an aggregate function", name)
	case n.AggFilter != nil:
		return nil, b.errorf(n.Location, pgerr.WrongObjectType, "FILTER specified, but %s is not an aggregate function", name)
	case fn.Kind == function.Procedure && n != b.called:
		return nil, b.errorf(n.Location, pgerr.WrongObjectType, "%s is a procedure", b.callText(parts, typesOf(written), argNames)).WithHint("To call a procedure, use CALL.")
	}
	if fn.ReturnsSet {
		if err := b.checkSet(q, sets, n.Location); err != nil {
			return nil, err
		}
	}
	call := &expr.Call{Typing: typing, Func: fn, Args: args, Variadic: variadic, Position: b.position(n.Location)}
	if fit.order == nil {
		call.Defaults = fit.fill
	}
	if fn.ReturnsSet && result == types.Record && q.clause != inFunctionFrom {
		for _, c := range b.recordColumns(call) {
			call.Columns = append(call.Columns, types.Field{Name: c.Name, Type: c.Type, Mod: -1})
		}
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
	if s.q.clause != inFunctionFrom { // there the function names the column
		if e := b.inlined(s, call); e != nil {
			return e, nil
		}
	}
	return call, nil
}

// calls notes that a statement that is to run calls a function. What is only to be kept needs no right to.
func (b *Binder) calls(fn *function.Func) error {
	switch {
	case system.GrantsOn(b.Catalog, desc.ID{Class: desc.ClassProc, OID: fn.OID}) == nil:
	case b.needs.query:
		b.needs.list = append(b.needs.list, &logical.Need{Function: fn.OID, As: b.caller, Privilege: desc.Execute, Inner: true})
	case b.Inline && !b.AskLater:
		return b.mayCall(fn)
	}
	return nil
}

// mayCall checks that the user may execute a function, also where a view calls it.
func (b *Binder) mayCall(fn *function.Func) error { return MayCall(b.Catalog, b.caller, fn) }

// Running binds a stored expression that is to run for the current user, who has to have the right to call its functions.
func (b *Binder) Running(text string, cols []logical.Col) (expr.Expr, error) {
	e, err := b.Stored(text, cols)
	if err != nil {
		return nil, err
	}
	return e, b.MayRun(e)
}

// MayRun checks that the user may execute all functions of an expression.
func (b *Binder) MayRun(e expr.Expr) (err error) {
	expr.Walk(e, func(e expr.Expr) bool {
		if call, ok := e.(*expr.Call); ok && err == nil {
			err = b.mayCall(call.Func)
		}
		return err == nil
	})
	return err
}

// MayUse tells whether a role may make something of a type, for an array of its elements' type.
func MayUse(s catalog.Snapshot, role types.OID, t *types.Type) bool {
	held, _ := privilege.Held(s, role, t.Owner, 'T', system.GrantsOn(s, desc.ID{Class: desc.ClassType, OID: t.OID}))
	return held&desc.Usage != 0
}

// mayUse checks that of some types, nil for none.
func (b *Binder) mayUse(list ...*types.Type) error {
	for _, t := range list {
		if t != nil && t.IsArray() {
			t = t.Elem
		}
		if t != nil && !MayUse(b.Catalog, b.User, t) {
			return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for type %s", b.typeName(t))
		}
	}
	return nil
}

// MayCall checks that a role may execute a function.
func MayCall(s catalog.Snapshot, role types.OID, fn *function.Func) error {
	word := map[function.Kind]string{function.Aggregate: "aggregate", function.Procedure: "procedure"}[fn.Kind]
	if word == "" {
		word = "function"
	}
	grants := system.GrantsOn(s, desc.ID{Class: desc.ClassProc, OID: fn.OID})
	if grants == nil {
		return nil
	}
	return privilege.Object{Class: 'f', Word: word, Name: fn.Name, Owner: system.OwnerOf(s, fn.OID, fn.Owner), Grants: grants}.Allows(s, role, desc.Execute)
}

// findFunction chooses among the functions of a name; nil without error means
// that the name is a type's and the call a cast.
func (b *Binder) findFunction(s *scope, parts []string, args []expr.Expr, argNames []string, n *pg.FuncCall) (*function.Func, candidate, error) {
	name := parts[len(parts)-1]
	var all []*function.Func
	switch {
	case b.stored && len(parts) == 1:
		if oid, _, ok := callToken(name); ok {
			fn := b.Functions.Func(oid)
			if fn == nil {
				return nil, candidate{}, pgerr.Internal("stored expression calls function %d, which is gone", oid)
			}
			all = []*function.Func{fn}
		}
	case len(parts) > 1:
		schema, err := b.schemaOf(parts, n.Location)
		if err != nil {
			return nil, candidate{}, err
		}
		if err := b.lookIn(schema); err != nil {
			return nil, candidate{}, b.at(err, n.Location)
		}
		all = b.Functions.NamedIn(schema, name)
	}
	if all == nil && len(parts) == 1 {
		all = b.functionsNamed(name)
	}
	if n == b.called {
		all = procedures(all)
	}
	actual := typesOf(args)
	var list []candidate
	for i, fn := range all {
		if c, ok := applicable(fn, argNames, n.FuncVariadic); ok {
			c.index = i
			list = append(list, c)
		}
	}
	list = distinct(all, list)
	// An exact match.
	for _, c := range list {
		exact := c.order == nil
		for i := range c.args {
			exact = exact && c.args[i] == actual[c.argument(i)]
		}
		if exact && !c.several {
			return all[c.index], c, nil
		}
	}
	// A cast in functional notation.
	if len(args) == 1 && argNames[0] == "" && !n.AggStar && !n.AggDistinct && n.Over == nil && n.AggOrder == nil {
		if t, err := b.findType(parts, n.Location); err == nil && !t.IsArray() && t.Kind != types.Composite {
			source := actual[0]
			cast := source == types.Unknown
			if !cast {
				p, _ := b.findPath(source, t, types.Explicit)
				cast = p == relabel || (p == byIO && !(source.Kind == types.Composite || source == types.Record) || t.Category != 'S' && p == byIO)
			}
			if cast {
				return nil, candidate{}, nil
			}
		}
	}
	fit := b.fitting(list, actual)
	if len(fit) == 1 && !fit[0].several {
		return all[fit[0].index], fit[0], nil
	}
	text := b.callText(parts, actual, argNames)
	if len(fit) > 0 {
		if c := b.best(fit, actual); c != nil && !c.several {
			return all[c.index], *c, nil
		}
		return nil, candidate{}, b.errorf(n.Location, pgerr.AmbiguousFunction, "function %s is not unique", text).
			WithHint("Could not choose a best candidate function. You might need to add explicit type casts.")
	}
	what := "function"
	if n == b.called {
		what = "procedure"
	}
	e := b.errorf(n.Location, pgerr.UndefinedFunction, "%s %s does not exist", what, text)
	if len(n.AggOrder) > 1 && !n.AggWithinGroup {
		return nil, candidate{}, e.WithHint("No aggregate function matches the given name and argument types. Perhaps you misplaced ORDER BY; ORDER BY must appear after all regular arguments of the aggregate.")
	}
	return nil, candidate{}, e.WithHint("No %s matches the given name and argument types. You might need to add explicit type casts.", what)
}

// functionsNamed lists the functions of a name along the search path: of those with the same
// arguments, the first.
func (b *Binder) functionsNamed(name string) []*function.Func {
	var all []*function.Func
	for _, schema := range b.SearchPath {
		if schema == b.TempSchema {
			continue // nothing there is called without its schema
		}
		list := b.Functions.NamedIn(schema, name)
		if all == nil {
			all = list[:len(list):len(list)]
			continue
		}
		for _, f := range list {
			if !slices.ContainsFunc(all, func(o *function.Func) bool { return slices.Equal(o.Args, f.Args) }) {
				all = append(all, f)
			}
		}
	}
	return all
}

// defaultArgument binds the default of an input parameter.
func (b *Binder) defaultArgument(fn *function.Func, p int) (expr.Expr, error) {
	text := fn.Defaults[p-(len(fn.Args)-len(fn.Defaults))]
	if fn.OID < desc.FirstUser {
		return b.systemExpr(text)
	}
	e, err := b.Stored(text, nil)
	if c, ok := e.(*expr.Const); ok && err == nil {
		c.Position = -1
	}
	return e, err
}

// applicable tells whether a function can take so many arguments, and how.
func applicable(fn *function.Func, argNames []string, variadicCall bool) (candidate, bool) {
	n := len(argNames)
	positional := 0
	for positional < n && argNames[positional] == "" {
		positional++
	}
	if positional < n { // named notation
		if fn.Variadic != nil && !variadicCall {
			return candidate{}, false
		}
		order := make([]int, len(fn.Args))
		for i := range order {
			order[i] = -1
			if i < positional {
				order[i] = i
			}
		}
		for i := positional; i < n; i++ {
			p := inputNamed(fn, argNames[i])
			if p < 0 || p >= len(order) || order[p] >= 0 {
				return candidate{}, false
			}
			order[p] = i
		}
		c := candidate{}
		for p, a := range order {
			if a < 0 {
				if p < len(fn.Args)-len(fn.Defaults) {
					return candidate{}, false
				}
				c.fill++
				continue
			}
			c.args = append(c.args, fn.Args[p])
			c.order = append(c.order, a)
		}
		if len(c.args) != n {
			return candidate{}, false
		}
		// The parameters given, in order of parameters; arrange puts defaults between.
		return c, true
	}
	switch {
	case n == len(fn.Args) && (fn.Variadic == nil || variadicCall || fn.Variadic == types.Any):
		if variadicCall && fn.Variadic == nil {
			return candidate{}, false
		}
		return candidate{args: fn.Args, spread: fn.Variadic == types.Any && !variadicCall, extra: 1}, true
	case fn.Variadic != nil && !variadicCall && n >= len(fn.Args):
		args := append([]*types.Type(nil), fn.Args[:len(fn.Args)-1]...)
		extra := n - len(args)
		for range extra {
			args = append(args, fn.Variadic)
		}
		return candidate{args: args, spread: true, extra: extra}, true
	case n < len(fn.Args) && n >= len(fn.Args)-len(fn.Defaults):
		return candidate{args: fn.Args[:n], fill: len(fn.Args) - n}, true
	}
	return candidate{}, false
}

// inputNamed is the place of an input parameter by name, or -1.
func inputNamed(fn *function.Func, name string) int {
	place := 0
	for i, n := range fn.ArgNames {
		mode := byte('i')
		if fn.Modes != "" {
			mode = fn.Modes[i]
		}
		if (mode == 'o' || mode == 't') && !(fn.Kind == function.Procedure && len(fn.Args) == len(fn.AllArgs)) { // as CALL sees it
			continue
		}
		if n == name {
			return place
		}
		place++
	}
	return -1
}

// distinct leaves one of several candidates that take the given arguments by the same types: that of the schema that
// comes first, or without VARIADIC. Where they differ in defaults alone, nothing tells which is meant.
func distinct(all []*function.Func, list []candidate) []candidate {
	var kept []candidate
	for _, c := range list {
		i := slices.IndexFunc(kept, func(d candidate) bool { return sameTypes(c.given(), d.given()) })
		switch {
		case i < 0:
			kept = append(kept, c)
		case all[c.index].Schema != all[kept[i].index].Schema || c.spread && !kept[i].spread:
		case kept[i].spread && !c.spread:
			kept[i] = c
		default:
			kept[i].several = true
		}
	}
	return kept
}

func sameTypes(a, c []*types.Type) bool {
	if len(a) != len(c) {
		return false
	}
	for i := range a {
		if a[i] != c[i] {
			return false
		}
	}
	return true
}

// arrange puts the arguments in the order of the parameters and adds defaults.
func (b *Binder) arrange(fn *function.Func, c candidate, args []expr.Expr, n *pg.FuncCall) ([]expr.Expr, []*types.Type, bool, error) {
	declared := c.args
	if c.order != nil || c.fill > 0 {
		given := make([]expr.Expr, len(fn.Args))
		if c.order == nil {
			copy(given, args)
		} else {
			for i, a := range c.order {
				for p := range fn.Args {
					if given[p] == nil && fn.Args[p] == c.args[i] && b.paramIs(fn, p, c, i, n) {
						given[p] = args[a]
						break
					}
				}
			}
		}
		for p := range given {
			if given[p] != nil {
				continue
			}
			e, err := b.defaultArgument(fn, p)
			if err != nil {
				return nil, nil, false, err
			}
			given[p] = e
		}
		args, declared = given, fn.Args
	}
	return args, declared, n.FuncVariadic, nil
}

// paramIs tells whether the i-th given argument of named notation belongs to
// parameter p.
func (b *Binder) paramIs(fn *function.Func, p int, c candidate, i int, n *pg.FuncCall) bool {
	a := c.order[i]
	if named := n.Args[a].GetNamedArgExpr(); named != nil {
		return inputNamed(fn, named.Name) == p
	}
	return a == p
}

// gather makes an array of the spread arguments of a variadic function.
func (b *Binder) gather(fn *function.Func, args []expr.Expr, want []*types.Type, extra int, location int32) ([]expr.Expr, error) {
	fixed := len(args) - extra
	elem := want[fixed]
	array := b.Catalog.Type(elem.Array)
	if array == nil {
		return nil, b.errorf(location, pgerr.UndefinedObject, "could not find array type for data type %s", b.typeName(elem))
	}
	a := &expr.Array{Typing: expr.Of(array), Elems: args[fixed:]}
	c, err := b.combine(a.Elems, location)
	if err != nil {
		return nil, err
	}
	if c != 0 {
		a.C = c
	}
	return append(args[:fixed:fixed], a), nil
}

func typesOf(args []expr.Expr) []*types.Type {
	list := make([]*types.Type, len(args))
	for i, a := range args {
		list[i] = a.Type()
	}
	return list
}

// callText prints a call as errors do: name(types).
func (b *Binder) callText(parts []string, args []*types.Type, argNames []string) string {
	var list []string
	for i, t := range args {
		text := b.typeName(t)
		if argNames[i] != "" {
			text = format.QuoteIdent(argNames[i]) + " => " + text
		}
		list = append(list, text)
	}
	return strings.Join(parts, ".") + "(" + strings.Join(list, ", ") + ")"
}

// checkSet notes a set-returning function, and refuses it where none may stand; before
// is how many were noted in front of its arguments.
func (b *Binder) checkSet(q *query, before int, location int32) error {
	inside := q.sets[before:]
	q.sets = append(q.sets, location)
	switch q.clause {
	case inTargets, inOrder, inGroup, inDistinct, inWindowPartition, inWindowOrder, inInsertTarget:
		return nil
	case inFunctionFrom:
		if len(inside) > 0 {
			return b.errorf(inside[len(inside)-1], pgerr.FeatureNotSupported, "set-returning functions must appear at top level of FROM")
		}
		return nil
	}
	if q.clause == inMergeInsert {
		return b.errorf(location, pgerr.FeatureNotSupported, "set-valued function called in context that cannot accept a set")
	}
	return b.errorf(location, pgerr.FeatureNotSupported, "set-returning functions are not allowed in %s", clauseNames[q.clause])
}

// noSets refuses the set-returning functions that were noted since there were before, of
// expressions that need not be computed.
func (b *Binder) noSets(q *query, before int, what string) error {
	if len(q.sets) == before {
		return nil
	}
	return b.errorf(q.sets[len(q.sets)-1], pgerr.FeatureNotSupported, "set-returning functions are not allowed in %s", what).
		WithHint("You might be able to move the set-returning function into a LATERAL FROM item.")
}

// matchHypothetical gives the row that is not there the types of those that it is compared with.
func (b *Binder) matchHypothetical(direct, sorted []expr.Expr, n *pg.FuncCall) error {
	if len(direct) != len(sorted) {
		name := names(n.Funcname)
		text := b.callText(name, typesOf(append(direct[:len(direct):len(direct)], sorted...)), make([]string, len(direct)+len(sorted)))
		return b.errorf(n.Location, pgerr.UndefinedFunction, "function %s does not exist", text).
			WithHint("To use the hypothetical-set aggregate %s, the number of hypothetical direct arguments (here %d) must match the number of ordering columns (here %d).", strings.Join(name, "."), len(direct), len(sorted))
	}
	for i := range sorted {
		at := location(n.Args[i])
		t, err := b.commonType([]expr.Expr{sorted[i], direct[i]}, "WITHIN GROUP", []int32{-1, at})
		if err == nil {
			direct[i], err = b.convert(direct[i], t, -1, types.Implicit, at)
		}
		if err == nil {
			sorted[i], err = b.convert(sorted[i], t, -1, types.Implicit, n.Location)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// aggregateCall builds an aggregate; noted is how many outer columns were noted before
// its arguments.
func (b *Binder) aggregateCall(s *scope, n *pg.FuncCall, fn *function.Func, args []expr.Expr, typing expr.Typing, within []expr.Order, variadic bool, noted int) (expr.Expr, error) {
	q := s.q
	name := fn.Name
	switch {
	case len(args) == 0 && !n.AggStar:
		return nil, b.errorf(n.Location, pgerr.WrongObjectType, "%s(*) must be used to call a parameterless aggregate function", name)
	case n.AggDistinct && n.AggWithinGroup:
		return nil, b.errorf(n.Location, pgerr.FeatureNotSupported, "cannot use DISTINCT with WITHIN GROUP")
	case fn.Agg.Kind != 'n' && !n.AggWithinGroup:
		return nil, b.errorf(n.Location, pgerr.WrongObjectType, "WITHIN GROUP is required for ordered-set aggregate %s", name)
	case fn.Agg.Kind == 'n' && n.AggWithinGroup:
		return nil, b.errorf(n.Location, pgerr.WrongObjectType, "%s is not an ordered-set aggregate, so it cannot have WITHIN GROUP", name)
	}
	if q.inAgg {
		return nil, b.errorf(n.Location, pgerr.GroupingError, "aggregate function calls cannot be nested")
	}
	agg := &expr.Aggregate{Typing: typing, Func: fn, Args: args, Star: n.AggStar, Distinct: n.AggDistinct, Variadic: variadic, Position: n.Location + 1}
	if fn.Agg.Kind == 'h' {
		if err := b.matchHypothetical(args[:len(n.Args)], args[len(n.Args):], n); err != nil {
			return nil, err
		}
	}
	if fn.Agg.Kind != 'n' {
		agg.Direct, agg.Args = args[:len(n.Args)], args[len(n.Args):]
		for _, a := range agg.Direct {
			at := int32(-1)
			expr.Walk(a, func(e expr.Expr) bool {
				if inner, ok := e.(*expr.Aggregate); ok {
					at = inner.Position - 1
				}
				return at < 0
			})
			if at >= 0 {
				return nil, b.errorf(at, pgerr.GroupingError, "aggregate function calls cannot be nested")
			}
		}
		agg.Order = within
		for i := range agg.Order {
			agg.Order[i].Expr = agg.Args[i]
			less, equal, err := b.ordering(agg.Args[i].Type(), agg.Order[i].Desc, n.Location)
			if err != nil {
				return nil, err
			}
			agg.Order[i].Less, agg.Order[i].Equal = less, equal
		}
	} else if len(n.AggOrder) > 0 {
		order, err := b.orderList(s, n.AggOrder, inOrder)
		if err != nil {
			return nil, err
		}
		agg.Order = order
		if n.AggDistinct {
			for k, o := range order {
				found := false
				if o.Using != 0 {
					o.Expr = o.Expr.(*expr.Cast).Arg // see byBytes
				}
				for _, a := range args {
					// An implicit cast of the argument is looked through.
					bare := a
					if c, ok := a.(*expr.Cast); ok && c.Form == expr.Implied && c.Method == expr.Relabel {
						bare = c.Arg
					}
					if expr.Equal(o.Expr, a) || expr.Equal(o.Expr, bare) {
						if found, order[k].Expr = true, a; o.Using != 0 {
							order[k].Expr = byBytes(a)
						}
						break
					}
				}
				if !found {
					return nil, b.errorf(location(n.AggOrder[k].GetSortBy().Node), pgerr.InvalidColumnReference, "in an aggregate with DISTINCT, ORDER BY expressions must appear in argument list")
				}
			}
		}
	}
	if n.AggFilter != nil {
		var err error
		if agg.Filter, err = b.filter(s, n); err != nil {
			return nil, err
		}
	}
	if n.AggDistinct {
		for i, a := range agg.Args {
			if a.Type() == types.Unknown { // a literal for a parameter of any type is compared as text
				var err error
				if a, err = b.resolveUnknown(a); err != nil {
					return nil, err
				}
				agg.Args[i] = a
			}
			if _, _, err := b.ordering(a.Type(), false, n.Location); err != nil {
				return nil, b.errorf(n.Location, pgerr.UndefinedFunction, "could not identify an equality operator for type %s", b.typeName(a.Type()))
			}
			if err := b.decided(a, n.Location); err != nil {
				return nil, err
			}
		}
	}
	c, err := b.combine(args, n.Location)
	if err != nil {
		return nil, err
	}
	if c != 0 {
		agg.C = c
	}
	// The aggregate belongs to the innermost query whose columns it mentions.
	owner := q
	if columns := b.queriesOf(append(append([]expr.Expr(nil), agg.Args...), agg.Filter), q.depth); len(columns) > 0 {
		owner = slices.MaxFunc(columns, func(a, c *query) int { return a.depth - c.depth })
	}
	for i := range agg.Direct {
		if slices.ContainsFunc(b.queriesOf(agg.Direct[i:i+1], q.depth), func(of *query) bool { return of.depth > owner.depth }) {
			return nil, b.errorf(location(n.Args[i]), pgerr.GroupingError, "outer-level aggregate cannot contain a lower-level variable in its direct arguments")
		}
	}
	var nested *expr.Aggregate
	found := func(e expr.Expr) {
		if inner, ok := e.(*expr.Aggregate); ok && (nested == nil || inner.Position < nested.Position) {
			nested = inner
		}
	}
	columns := map[expr.ColumnID]bool{}
	for _, a := range append(agg.Args[:len(agg.Args):len(agg.Args)], agg.Filter) {
		expr.Columns(a, columns) // those of its subqueries too
		expr.Walk(a, func(e expr.Expr) bool {
			if owner == q {
				found(e)
			}
			return true
		})
	}
	for id := range columns {
		found(owner.outward(id))
	}
	if nested != nil {
		return nil, b.errorf(nested.Position-1, pgerr.GroupingError, "aggregate function calls cannot be nested")
	}
	for _, a := range agg.Args {
		w := false
		expr.Walk(a, func(e expr.Expr) bool {
			if _, ok := e.(*expr.Window); ok {
				w = true
			}
			return true
		})
		if w {
			return nil, b.errorf(n.Location, pgerr.GroupingError, "aggregate function calls cannot contain window function calls")
		}
		if hasSet(a) {
			return nil, b.errorf(q.sets[len(q.sets)-1], pgerr.FeatureNotSupported, "aggregate function calls cannot contain set-returning function calls").
				WithHint("You might be able to move the set-returning function into a LATERAL FROM item.")
		}
	}
	if err := b.checkAggregate(owner, n.Location, "aggregate functions"); err != nil {
		return nil, err
	}
	owner.aggregates = true
	if owner != q {
		return b.outward(s, owner, agg, agg.Func.Name, noted), nil
	}
	return agg, nil
}

// outward makes an aggregate of a query around s a column of it. Only the owner needs
// the columns of the aggregate's arguments.
func (b *Binder) outward(s *scope, owner *query, agg expr.Expr, name string, noted int) expr.Expr {
	kept := b.noted[:noted]
	for _, n := range b.noted[noted:] {
		if n.q.depth > owner.depth {
			delete(n.q.outer, n.id)
			delete(b.outerAt, n.id)
		} else {
			kept = append(kept, n)
		}
	}
	b.noted = kept
	var id expr.ColumnID
	for _, o := range owner.out.Outward {
		if expr.Equal(o.Aggregate, agg) {
			id = o.ID
		}
	}
	if id == 0 {
		id = b.newColumn(owner)
		owner.out.Outward = append(owner.out.Outward, logical.Outward{ID: id, Aggregate: agg})
	}
	c := &expr.Column{Typing: expr.Typing{T: agg.Type(), M: agg.Mod(), C: agg.Collation()}, ID: id, Name: name}
	b.noteOuter(c, s)
	return c
}

// checkAggregate refuses aggregates where they may not stand.
func (b *Binder) checkAggregate(q *query, location int32, what string) error {
	switch q.clause {
	case inTargets, inHaving, inOrder, inDistinct, inWindowPartition, inWindowOrder, inWindowFrame:
		return nil
	case inFrom:
		return b.errorf(location, pgerr.GroupingError, "%s are not allowed in FROM clause of their own query level", what)
	}
	return b.errorf(location, pgerr.GroupingError, "%s are not allowed in %s", what, clauseNames[q.clause])
}

// queriesOf lists the queries, none deeper than depth, whose columns the expressions mention.
func (b *Binder) queriesOf(list []expr.Expr, depth int) []*query {
	var out []*query
	for _, e := range list {
		set := map[expr.ColumnID]bool{}
		expr.Columns(e, set)
		for id := range set {
			if q := b.home[id]; q != nil && q.depth <= depth {
				out = append(out, q)
			}
		}
	}
	return out
}

func (b *Binder) position(location int32) int {
	if b.stored || b.viewDepth > 0 || location < 0 {
		return 0
	}
	return int(location) + 1
}

// callToken reads the token of a stored function call and the form it tells.
func callToken(name string) (types.OID, expr.Form, bool) {
	for kind, form := range map[token.Kind]expr.Form{token.Call: expr.AsCall, token.CastCall: expr.AsCast, token.ImpliedCall: expr.Implied, token.SyntaxCall: expr.AsSQL} {
		if oid, ok := kind.Read(name); ok {
			return oid, form, true
		}
	}
	return 0, 0, false
}

// storedForm gives a call back the form, and a cast the typmod, it was stored with.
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

// storedRow binds a row of a composite type, "@w16385"(1, x, 2, y): columns that the type
// lost are left out, and new ones are null.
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
		e, err := b.coerce(e, f.Type, f.Mod, types.Explicit, -1)
		if err != nil {
			return nil, true, err
		}
		out.Fields, out.Names = append(out.Fields, e), append(out.Names, f.Name)
	}
	return out, true, nil
}

// usersCast binds a cast that a user made, and may have dropped since.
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
	out, err := b.coerce(e, t, mod, types.Explicit, -1)
	if err != nil {
		return nil, true, err
	}
	if out == e && form == expr.Implied { // it tells e from another like it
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
	return b.toBool(f, "FILTER", location(n.AggFilter))
}
