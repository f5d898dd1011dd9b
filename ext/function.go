package ext

import (
	"cmp"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/sql/routine"
	"datapunk/types"
	"datapunk/types/vector"
)

// BuiltinFunction is a function of the built-in schema datapunk, with the same lifetime as a View. Names cannot be overloaded.
type BuiltinFunction struct {
	// OID, Name, Comment, Parameters and Grantee are as in Procedure.
	OID           types.OID
	Name, Comment string
	Parameters    []Parameter
	Grantee       Grantee
	// Returns is the result type, void if it is nil. A function with Columns returns a set of such rows instead.
	Returns *types.Type
	Columns []Column
	// Pure functions are immutable and parallel safe, so they cannot use the Session, and they handle null arguments themselves.
	Pure bool
	// Stable functions return the same result throughout a statement, so that a scan can be narrowed by it.
	Stable bool
	// Impl is usually made by Function, SetFunction or Trigger.
	Impl function.Impl
}

func (b *BuiltinFunction) register() {
	reserve(b.Name, b.OID, 1)
	system.DefineProcedure(b.OID, b.Grantee.grants('f', desc.Execute), b.Comment)
}

// builtinRoutine returns what the pg_proc entries of built-in functions and procedures have in common.
func builtinRoutine(e *Extension, oid types.OID, name string, parameters []Parameter) *function.Func {
	f := &function.Func{OID: oid, Name: name, Schema: catalog.BuiltinSchema, Owner: desc.Superuser, Kind: 'f', Language: routine.C,
		Library: "$libdir/" + e.Name, Source: name, Return: types.VoidType, Volatility: function.Volatile, Parallel: 'u', Cost: 1}
	for _, p := range parameters {
		f.Args, f.ArgNames = append(f.Args, p.Type), append(f.ArgNames, p.Name)
		if !p.Required {
			f.Defaults = append(f.Defaults, "NULL::"+p.Type.Name)
		}
		if p.Variadic {
			f.Variadic, f.AllArgs, f.Modes = p.Type.Elem, slices.Clone(f.Args), strings.Repeat("i", len(f.Args)-1)+"v"
		}
	}
	return f
}

func (b *BuiltinFunction) entry(e *Extension) *function.Func {
	f := builtinRoutine(e, b.OID, b.Name, b.Parameters)
	f.Return, f.Impl = cmp.Or(b.Returns, f.Return), &b.Impl
	if b.Pure {
		f.Volatility, f.Parallel = function.Immutable, 's'
	} else if b.Stable {
		f.Volatility = function.Stable
	}
	if b.Columns != nil {
		f.Return, f.ReturnsSet, f.Rows, f.AllArgs = types.Record, true, 100, slices.Clone(f.Args)
		f.Modes = cmp.Or(f.Modes, strings.Repeat("i", len(f.Args))) + strings.Repeat("o", len(b.Columns))
		for _, c := range b.Columns {
			f.AllArgs, f.ArgNames = append(f.AllArgs, c.Type), append(f.ArgNames, c.Name)
		}
	}
	return f
}

// checkRequired rejects null for a required parameter of a built-in function.
func checkRequired(f *function.Func, args []*vector.Vector, i int) error {
	for k := 0; f.Schema == catalog.BuiltinSchema && k < len(f.Args)-len(f.Defaults); k++ {
		if args[k].Null(i) {
			return pgerr.Newf(pgerr.NullValueNotAllowed, "%s must not be null", f.ArgNames[k])
		}
	}
	return nil
}
