package bind

import (
	"slices"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
)

// LookupSupportFunction finds a function that accepts the argument types without run-time coercion, and its result type.
func (b *Binder) LookupSupportFunction(parts []string, args []*types.Type) (*function.Func, *types.Type, error) {
	name := parts[len(parts)-1]
	all := b.LookupFunctions(name)
	if len(parts) > 1 {
		schema, err := b.UsableQualifierSchema(parts, -1)
		if err != nil {
			return nil, nil, err
		}
		all = b.Functions.NamedIn(schema, name)
	}
	var list []candidate
	for i, f := range all {
		if f.Kind == function.Scalar && !f.ReturnsSet && slices.Equal(f.Args, args) {
			return f, f.Return, b.CheckExecute(f)
		}
		if len(f.Args) == len(args) && f.Kind == function.Scalar {
			list = append(list, candidate{args: f.Args, index: i})
		}
	}
	fit := b.fitting(list, args)
	best := b.best(fit, args)
	if len(fit) == 1 {
		best = &fit[0]
	}
	if len(fit) == 0 || best == nil {
		return nil, nil, pgerr.Newf(pgerr.UndefinedFunction, "function %s(%s) does not exist", strings.Join(parts, "."), b.FormatTypes(args))
	}
	fn := all[best.index]
	if fn.ReturnsSet {
		return nil, nil, pgerr.Newf(pgerr.DatatypeMismatch, "function %s(%s) returns a set", strings.Join(parts, "."), b.FormatTypes(args))
	}
	want, result, err := b.unify(fn.Args, args, fn.Return)
	if err != nil {
		return nil, nil, err
	}
	for i, t := range want {
		if !b.BinaryCoercible(args[i], t) {
			return nil, nil, pgerr.Newf(pgerr.DatatypeMismatch, "function %s(%s) requires run-time type coercion", strings.Join(parts, "."), b.FormatTypes(want))
		}
	}
	return fn, result, b.CheckExecute(fn)
}

// BinaryCoercible reports whether values of one type can be used as another without conversion.
func (b *Binder) BinaryCoercible(from, to *types.Type) bool {
	if from == to || to.Kind == types.Pseudo {
		return true
	}
	p, _ := b.findPath(from, to, types.Implicit)
	return p == relabel
}

// LookupExactFunction finds a function of just these arguments.
func (b *Binder) LookupExactFunction(parts []string, args []*types.Type) (*function.Func, error) {
	all := b.LookupFunctions(parts[len(parts)-1])
	if len(parts) > 1 {
		schema, err := b.QualifierSchema(parts, -1)
		if err != nil {
			return nil, err
		}
		all = b.Functions.NamedIn(schema, parts[len(parts)-1])
	}
	for _, f := range all {
		if slices.Equal(f.Args, args) {
			return f, b.CheckExecute(f)
		}
	}
	return nil, pgerr.Newf(pgerr.UndefinedFunction, "function %s(%s) does not exist", strings.Join(parts, "."), b.FormatTypes(args))
}
