package bind

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
)

// findFunction resolves a call among the functions of a name. It returns nil without an error if the name is a type's and the
// call is a cast.
func (rs *overloadResolver) findFunction(s *scope, parts []string, args []expr.Expr, argNames []string, n *pg.FuncCall) (*function.Func, candidate, error) {
	name := parts[len(parts)-1]
	var all []*function.Func
	switch {
	case rs.stored && len(parts) == 1:
		if oid, _, ok := callToken(name); ok {
			fn := rs.Functions.Func(oid)
			if fn == nil {
				return nil, candidate{}, pgerr.Internal("stored expression calls function %d, which is gone", oid)
			}
			all = []*function.Func{fn}
		}
	case len(parts) > 1:
		schema, err := rs.QualifierSchema(parts, n.Location)
		if err != nil {
			return nil, candidate{}, err
		}
		if err := rs.CheckSchemaUsage(schema); err != nil {
			return nil, candidate{}, rs.At(err, n.Location)
		}
		all = rs.Functions.NamedIn(schema, name)
		if schema != catalog.BuiltinSchema && parts[len(parts)-2] == catalog.BuiltinName {
			all = rs.behindUserSchema(name, all)
		}
	}
	if all == nil && len(parts) == 1 {
		all = rs.LookupFunctions(name)
	}
	if slices.ContainsFunc(all, rs.distrustsRoutine) {
		return rs.chooseTrusted(all, parts, func(among []*function.Func) (*function.Func, candidate, error) {
			return rs.chooseFunction(among, parts, args, argNames, n)
		})
	}
	return rs.chooseFunction(all, parts, args, argNames, n)
}

// chooseFunction resolves a call among the given overloads. Its results are those of findFunction.
func (rs *overloadResolver) chooseFunction(all []*function.Func, parts []string, args []expr.Expr, argNames []string,
	n *pg.FuncCall) (*function.Func, candidate, error) {
	if n == rs.called {
		all = procedures(all)
	}
	actual := typesOf(args)
	candidates := func(keep func(candidate) bool) (list []candidate) {
		for i, fn := range all {
			if c, ok := applicable(fn, argNames, n.FuncVariadic); ok && keep(c) {
				c.index = i
				list = append(list, c)
			}
		}
		return distinct(all, list)
	}
	// An exact match.
	for _, c := range candidates(func(c candidate) bool { return c.order == nil && slices.Equal(c.args, actual) }) {
		if !c.several {
			return all[c.index], c, nil
		}
	}
	// A cast in functional notation.
	if len(args) == 1 && argNames[0] == "" && !n.AggStar && !n.AggDistinct && n.Over == nil && n.AggOrder == nil {
		if t, err := rs.castNamed(parts, n.Location); err == nil && !t.IsArray() && t.Kind != types.Composite {
			source := actual[0]
			cast := source == types.Unknown
			if !cast {
				p, _ := rs.findPath(source, t, types.Explicit)
				cast = p == relabel || (p == byIO && !(source.Kind == types.Composite || source == types.Record) || t.Category != 'S' && p == byIO)
			}
			if cast {
				return nil, candidate{}, nil
			}
		}
	}
	fit := rs.fitting(candidates(func(candidate) bool { return true }), actual)
	if len(fit) == 1 && !fit[0].several {
		return all[fit[0].index], fit[0], nil
	}
	if len(fit) > 0 {
		if c := rs.best(fit, actual); c != nil && !c.several {
			return all[c.index], *c, nil
		}
		return nil, candidate{}, rs.Errorf(n.Location, pgerr.AmbiguousFunction, "function %s is not unique", rs.callText(parts, actual, argNames)).
			WithHint("Could not choose a best candidate function. You might need to add explicit type casts.")
	}
	what := "function"
	if n == rs.called {
		what = "procedure"
	}
	e := rs.Errorf(n.Location, pgerr.UndefinedFunction, "%s %s does not exist", what, rs.callText(parts, actual, argNames))
	if len(n.AggOrder) > 1 && !n.AggWithinGroup {
		return nil, candidate{}, e.WithHint("No aggregate function matches the given name and argument types. Perhaps you misplaced ORDER BY; ORDER BY must appear after all regular arguments of the aggregate.")
	}
	return nil, candidate{}, e.WithHint("No %s matches the given name and argument types. You might need to add explicit type casts.", what)
}

// LookupFunctions returns the functions of a name along the search path. Of several with the same argument types it returns the
// first.
func (ns *namespace) LookupFunctions(name string) []*function.Func {
	return ns.lookupFunctions(name, nil)
}

// lookupFunctions is like LookupFunctions, but omits those for which skip returns true. skip may be nil.
func (ns *namespace) lookupFunctions(name string, skip func(*function.Func) bool) []*function.Func {
	var all []*function.Func
	for _, schema := range ns.SearchPath {
		if schema == ns.TempSchema {
			continue // functions in this schema must be qualified
		}
		list := ns.Functions.NamedIn(schema, name)
		if skip != nil {
			list = slices.DeleteFunc(slices.Clone(list), skip)
		}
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
	if len(all) == 0 && catalog.FoundUnqualified(name) {
		return ns.Functions.NamedIn(catalog.BuiltinSchema, name)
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

// applicable reports whether a function accepts the given number and names of arguments, and returns how they match its
// parameters.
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
		// The supplied arguments, in parameter order. arrange inserts the defaults.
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

// notation records the name of each argument of a call, or "" for a positional one.
func notation(fn *function.Func, argNames []string) *expr.Notation {
	n := &expr.Notation{}
	for i, name := range argNames {
		if name == "" {
			n.Positional++
		} else {
			i = inputNamed(fn, name)
		}
		n.Places = append(n.Places, i)
	}
	return n
}

// inputNamed returns the index of the named input parameter, or -1.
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

// distinct resolves candidates that take the arguments as the same types. It prefers the earlier schema, and then the one
// without VARIADIC. Candidates that differ only in defaults stay ambiguous.
func distinct(all []*function.Func, list []candidate) []candidate {
	var kept []candidate
	for _, c := range list {
		i := slices.IndexFunc(kept, func(d candidate) bool { return slices.Equal(c.given(), d.given()) })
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

// arrange puts the arguments in the order of the parameters and adds defaults.
func (b *Binder) arrange(fn *function.Func, c candidate, args []expr.Expr, argNames []string, n *pg.FuncCall) ([]expr.Expr, []*types.Type, bool, error) {
	declared := c.args
	if c.order != nil || c.fill > 0 {
		given := make([]expr.Expr, len(fn.Args))
		if c.order == nil {
			copy(given, args)
		} else {
			for i, p := range notation(fn, argNames).Places {
				given[p] = args[i]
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

// gather collects the variadic arguments of a call into an array.
func (b *Binder) gather(fn *function.Func, args []expr.Expr, want []*types.Type, extra int, location int32) ([]expr.Expr, error) {
	fixed := len(args) - extra
	elem := want[fixed]
	array := b.Catalog.Type(elem.Array)
	if array == nil {
		return nil, b.Errorf(location, pgerr.UndefinedObject, "could not find array type for data type %s", b.FormatType(elem))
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
	return sliceutil.Map(args, expr.Expr.Type)
}

// callText formats a call for an error message: name(types).
func (rs *overloadResolver) callText(parts []string, args []*types.Type, argNames []string) string {
	var list []string
	for i, t := range args {
		text := rs.FormatType(t)
		if argNames[i] != "" {
			text = format.QuoteIdent(argNames[i]) + " => " + text
		}
		list = append(list, text)
	}
	return strings.Join(parts, ".") + "(" + strings.Join(list, ", ") + ")"
}

// castNamed finds the type of a function-style cast. As for functions, the temporary schema is searched only if it is named,
// since anyone could create an object there to hijack another role's call.
func (rs *overloadResolver) castNamed(parts []string, location int32) (*types.Type, error) {
	if len(parts) > 1 || rs.stored {
		return rs.LookupType(parts, location)
	}
	for _, schema := range rs.SearchPath {
		if t := rs.Catalog.TypeNamed(schema, parts[0]); t != nil && schema != rs.TempSchema && !rs.distrusts(t.OID, t.Owner) {
			return t, nil
		}
	}
	return nil, rs.Errorf(location, pgerr.UndefinedObject, "type \"%s\" does not exist", parts[0])
}
