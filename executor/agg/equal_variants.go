package agg

import (
	"slices"
	"strings"

	"datapunk/sql/expr"
	"datapunk/types"
	"datapunk/types/collate"
	"datapunk/types/kernel"
)

// hasEqualVariants reports whether equal values of an expression can have different representations, like 1.0 and 1.00.
func hasEqualVariants(e expr.Expr) bool {
	switch e.Type().Root() {
	case types.NumericType:
		return !hasCanonicalScale(e)
	case types.BPChar:
		return e.Mod() < 0 || collate.Loose(uint32(e.Collation()))
	}
	return !kernel.Bytewise(e.Type(), e.Collation())
}

// hasCanonicalScale reports whether all values of a numeric expression have the same scale.
func hasCanonicalScale(e expr.Expr) bool {
	call, ok := e.(*expr.Call)
	if e.Mod() >= 0 || !ok || !call.Func.IsBuiltin() {
		return e.Mod() >= 0 || isConstant(e)
	}
	switch call.Func.Name {
	case "numeric_add", "numeric_sub", "numeric_mul", "numeric_mod", "mod", "numeric_uminus", "numeric_uplus", "numeric_abs", "abs":
		return !slices.ContainsFunc(call.Args, hasEqualVariants)
	case "round", "trunc", "ceil", "ceiling", "floor", "sign":
		return len(call.Args) == 1 || isConstant(call.Args[1])
	case "numeric":
		return types.IsInteger(call.Args[0].Type())
	case "extract": // the Julian date of a timestamp is a quotient
		field, ok := call.Args[0].(*expr.Const)
		return ok && !field.Value.Null(0) && !strings.HasPrefix(strings.ToLower(field.Value.String(0)), "j")
	}
	return false
}

func isConstant(e expr.Expr) bool { return expr.Is[*expr.Const](e) || expr.Is[*expr.Param](e) }

// isCanonicalExtreme reports whether a call is min or max of values that look alike if they are equal, so that their order does
// not matter.
func isCanonicalExtreme(c *expr.Aggregate) bool {
	return c.Func.IsBuiltin() && (c.Func.Name == "min" || c.Func.Name == "max") && c.Args[0].Type().Phys == types.Numeric && !hasEqualVariants(c.Args[0])
}
