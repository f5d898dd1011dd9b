// Package routine builds function.Func values from the descriptors of user-defined functions. The session runs their bodies
// (function.Routines). A function in LANGUAGE internal is an alias of a built-in one.
package routine

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// The languages, by pg_language.
const (
	Internal types.OID = 12
	C        types.OID = 13
	SQL      types.OID = 14
	PLpgSQL  types.OID = desc.PLpgSQLLanguage
)

type key struct{}

// Registry is the functions, operators and casts there are in a catalog: PostgreSQL's own and
// the users'. If the snapshot records its reads, the result's lookups are recorded too.
func Registry(own *function.Registry, c catalog.Snapshot) *function.Registry {
	return withUsers(own.At(c.Level()), c).Recording(c.RoutineRecorder())
}

func withUsers(own *function.Registry, c catalog.Snapshot) *function.Registry {
	if c.Count(desc.ClassProc)+c.Count(desc.ClassOperator)+c.Count(desc.ClassCast) == 0 {
		return own
	}
	return c.MemoLocal(key{}, func() any { return own.With(usersOf(own, c)) }).(*function.Registry)
}

// element is the type of each argument of a VARIADIC parameter.
func element(t *types.Type) *types.Type {
	switch t {
	case types.Any:
		return t
	case types.AnyArray:
		return types.AnyElement
	case types.AnyCompatibleArray:
		return types.AnyCompatible
	}
	return t.Root().Elem
}

// Func builds the function.Func for a descriptor.
func Func(own *function.Registry, d *desc.Function, c catalog.Snapshot) *function.Func {
	f := &function.Func{OID: d.OID, Name: d.Name, Schema: d.Schema, Owner: d.Owner, Language: d.Language, Kind: function.Scalar,
		Return: c.Type(d.Return), ReturnsSet: d.Set, Strict: d.Strict, Leakproof: d.Leakproof, Volatility: function.Volatile, Parallel: 'u',
		Cost: d.Cost, Rows: d.Rows, Source: d.Source, Body: d.Body, Expression: d.Expression, Returns: d.Returns, SQLBody: d.Body != nil, Definer: d.Definer, Config: d.Config, Library: d.Library, Level: d.Level}
	if d.Kind != 0 {
		f.Kind = function.Kind(d.Kind)
	}
	if d.Volatility != 0 {
		f.Volatility = function.Volatility(d.Volatility)
	}
	if d.Parallel != 0 {
		f.Parallel = d.Parallel
	}
	modes, plain, named := make([]byte, len(d.Args)), true, false
	for i := range d.Args {
		a := &d.Args[i]
		t := c.Type(a.Type)
		f.AllArgs, f.ArgNames = append(f.AllArgs, t), append(f.ArgNames, a.Name)
		if modes[i] = 'i'; a.Mode != 0 {
			modes[i], plain = a.Mode, false
		}
		named = named || a.Name != ""
		if a.Input() {
			f.Args = append(f.Args, t)
		}
		if a.Mode == 'v' {
			f.Variadic = element(t)
		}
		if a.Default != "" {
			f.Defaults = append(f.Defaults, a.Default)
		}
	}
	if f.Modes = string(modes); plain {
		f.AllArgs, f.Modes = nil, ""
	}
	if !named {
		f.ArgNames = nil
	}
	switch {
	case d.Aggregate != nil:
		f.Agg, f.Impl = facts(d), aggregateImpl(own, d)
		if step, ok := c.Get(desc.ClassProc, d.Aggregate.Func).(*desc.Function); ok && step.Library != "" {
			if impl, _ := own.Symbol(step.Library, step.Source); impl != nil && impl.Agg != nil && impl.Concurrent {
				f.Impl = &function.Impl{Agg: impl.Agg, Bookend: impl.Bookend, Concurrent: true}
			}
		}
	case d.Library != "":
		f.Impl, _ = own.Symbol(d.Library, d.Source)
	case d.Extension != 0: // installed without a script, as pgcrypto was by earlier versions
		f.Impl, _ = own.Internal(d.Source)
		if e := c.Get(desc.ClassExtension, d.Extension); f.Impl == nil && e != nil {
			f.Impl, _ = own.Symbol(e.Lookup().Name, d.Source)
		}
	case d.Language == Internal:
		if f.Impl, _ = own.Internal(d.Source); f.Impl != nil && (f.Impl.Window != nil) != (f.Kind == function.Window) {
			f.Impl = nil // it implements another kind of function
		}
	case d.Set:
		f.Impl = &function.Impl{CanRaise: true, Set: func(c *function.Call, args []*vector.Vector) (function.Rows, error) {
			return c.Env.Routines.Rows(c, args)
		}}
	default:
		run := function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
			return c.Env.Routines.Call(c, args, i, out)
		})
		f.Impl = &run
	}
	f.AddVariants()
	return f
}
