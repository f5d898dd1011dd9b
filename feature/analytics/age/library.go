package age

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"

	"datapunk/ext"
	"datapunk/feature/analytics/age/agtype"
	"datapunk/feature/analytics/age/raise"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

// library has the extension's kernels, and the SQL that declares them. It is built on first use. That SQL is part of the
// released version 1.8.0, so new functions add only a symbol here, and are declared in an update script.
type library struct {
	symbols map[string]*function.Impl
	script  strings.Builder
}

var loadLibrary = sync.OnceValue(func() *library {
	l := &library{symbols: map[string]*function.Impl{}}
	for _, add := range []func(){l.comparisons, l.casts, l.arithmetic, l.containers, l.gin, l.constructors, l.syntax, l.entities,
		l.lists, l.texts, l.numbers, l.conversions, l.aggregates, l.graphs, l.paths, l.cypher, l.unsupported} {
		add()
	}
	return l
})

// The attributes of functions.
const (
	withNulls = "IMMUTABLE PARALLEL SAFE"
	strict    = withNulls + " STRICT"
	stable    = "STABLE PARALLEL RESTRICTED"
	volatile  = "VOLATILE"
)

// variadic is the parameter list of the functions that take SQL values as well as agtype.
const variadic = `(VARIADIC "any")`

func (l *library) has(symbol string) bool { return l.symbols[symbol] != nil }

// declare adds a function. Its signature is name(parameters), followed by the result type unless that is agtype. The name is also
// the symbol, so overloads share a kernel.
func (l *library) declare(signature, attributes string, impl function.Impl) {
	name, _, _ := strings.Cut(signature, "(")
	head, result, _ := strings.Cut(signature, ")")
	impl.Foldable = impl.Eval != nil && strings.HasPrefix(attributes, "IMMUTABLE")
	l.symbols[name] = &impl
	fmt.Fprintf(&l.script, "CREATE FUNCTION %s) RETURNS%s LANGUAGE C AS 'MODULE_PATHNAME' %s;\n", head, cmp.Or(result, " agtype"), attributes)
}

// kernel computes a function of decoded arguments. Both SQL's null and agtype's are nil.
type kernel func(args []any) any

// lenient adds a function that sees null arguments.
func (l *library) lenient(signature string, k kernel) { l.declare(signature, withNulls, k.impl()) }

// pure adds a function that returns null if an argument is null.
func (l *library) pure(signature string, k kernel) {
	l.declare(signature, strict, kernel(func(args []any) any {
		if slices.Contains(args, nil) {
			return nil
		}
		return k(args)
	}).impl())
}

func (k kernel) impl() function.Impl {
	return withCall(func(_ *function.Call, args []any) any { return k(args) })
}

func withCall(k func(c *function.Call, args []any) any) function.Impl {
	return perRow(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) {
		store(c.Env.Format, out, i, k(c, arguments(c, args, i)))
	})
}

func perRow(k func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector)) function.Impl {
	return function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) (err error) {
		defer raise.Catch(&err)
		k(c, args, i, out)
		return nil
	})
}

// setOf makes the kernel of a function that returns the elements of a list.
func setOf(k func(c *function.Call, args []any) agtype.List) function.Impl {
	return function.Impl{CanRaise: true, Set: func(c *function.Call, args []*vector.Vector) (_ function.Rows, err error) {
		defer raise.Catch(&err)
		list := k(c, arguments(c, args, 0))
		stored := make([]string, len(list))
		var memory budget.Growth
		for i, v := range list {
			stored[i] = agtype.Encode(v)
			raise.If(memory.Add(len(stored[i])))
		}
		return ext.Rows(len(stored), func(k int, out []*vector.Vector, i int) { setStored(out[0], i, stored[k]) }), nil
	}}
}

// argument returns v as a T, or raises a message.
func argument[T any](v any, message string) T {
	x, ok := v.(T)
	if !ok {
		raise.Invalid("%s", message)
	}
	return x
}

func arity(name string, args []any, least, most int) {
	if len(args) < least || len(args) > most {
		raise.Invalid("%s() invalid number of arguments", name)
	}
}

// supported raises an error about an argument unless ok.
func supported(ok bool, name string, v any) {
	if !ok && !agtype.Scalar(v) {
		raise.Invalid("%s() only supports scalar arguments", name)
	} else if !ok {
		raise.If(pgerr.Newf(pgerr.InvalidParameterValue, "%s() unsupported argument agtype %d", name, agtype.KindOf(v)).
			WithDetail("The argument is of type %s.", agtype.KindOf(v)))
	}
}

// fixed adds a function of Cypher with n arguments of any type.
func (l *library) fixed(name string, n int, k kernel) {
	l.lenient("age_"+strings.ToLower(name)+variadic, func(args []any) any {
		if arity(name, args, n, n); slices.Contains(args, nil) {
			return nil
		}
		return k(args)
	})
}

// unsupported adds the kernels of AGE's functions that are declared but not implemented.
func (l *library) unsupported() {
	refuse := func(c *function.Call, _ []any) agtype.List {
		raise.Unsupported("function %s is not supported", c.Func.Name)
		return nil
	}
	scalar, set := withCall(func(c *function.Call, args []any) any { return refuse(c, args) }), setOf(refuse)
	l.symbols["unsupported"], l.symbols["unsupported_set"] = &scalar, &set
}
