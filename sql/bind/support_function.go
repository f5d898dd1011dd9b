package bind

import (
	"slices"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
)

// LookupSupportFunction finds a function that accepts the argument types without run-time coercion, and its result type.
func (rs *overloadResolver) LookupSupportFunction(parts []string, args []*types.Type) (*function.Func, *types.Type, error) {
	name := parts[len(parts)-1]
	all := rs.LookupFunctions(name)
	if len(parts) > 1 {
		schema, err := rs.UsableQualifierSchema(parts, -1)
		if err != nil {
			return nil, nil, err
		}
		all = rs.Functions.NamedIn(schema, name)
	}
	for _, f := range all {
		if f.Kind == function.Scalar && !f.ReturnsSet && slices.Equal(f.Args, args) {
			return f, f.Return, rs.CheckExecute(f)
		}
	}
	var list []candidate
	for i, f := range all {
		if len(f.Args) == len(args) && f.Kind == function.Scalar {
			list = append(list, candidate{args: f.Args, index: i})
		}
	}
	fit := rs.fitting(list, args)
	best := rs.best(fit, args)
	if len(fit) == 1 {
		best = &fit[0]
	}
	if len(fit) == 0 || best == nil {
		return nil, nil, pgerr.Newf(pgerr.UndefinedFunction, "function %s(%s) does not exist", strings.Join(parts, "."), rs.FormatTypes(args))
	}
	fn := all[best.index]
	if fn.ReturnsSet {
		return nil, nil, pgerr.Newf(pgerr.DatatypeMismatch, "function %s(%s) returns a set", strings.Join(parts, "."), rs.FormatTypes(args))
	}
	want, result, err := rs.unify(fn.Args, args, fn.Return)
	if err != nil {
		return nil, nil, err
	}
	for i, t := range want {
		if !rs.BinaryCoercible(args[i], t) {
			return nil, nil, pgerr.Newf(pgerr.DatatypeMismatch, "function %s(%s) requires run-time type coercion", strings.Join(parts, "."), rs.FormatTypes(want))
		}
	}
	return fn, result, rs.CheckExecute(fn)
}

// BinaryCoercible reports whether values of one type can be used as another without conversion.
func (rs *overloadResolver) BinaryCoercible(from, to *types.Type) bool {
	if from == to || to.Kind == types.Pseudo {
		return true
	}
	p, _ := rs.findPath(from, to, types.Implicit)
	return p == relabel
}

// LookupExactFunction finds the function with exactly these argument types.
func (rs *overloadResolver) LookupExactFunction(parts []string, args []*types.Type) (*function.Func, error) {
	all := rs.LookupFunctions(parts[len(parts)-1])
	if len(parts) > 1 {
		schema, err := rs.QualifierSchema(parts, -1)
		if err != nil {
			return nil, err
		}
		all = rs.Functions.NamedIn(schema, parts[len(parts)-1])
	}
	for _, f := range all {
		if slices.Equal(f.Args, args) {
			return f, rs.CheckExecute(f)
		}
	}
	return nil, pgerr.Newf(pgerr.UndefinedFunction, "function %s(%s) does not exist", strings.Join(parts, "."), rs.FormatTypes(args))
}
