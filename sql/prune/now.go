package prune

import (
	"datapunk/catalog/desc"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

// Now evaluates an expression of constants, parameters and the statement's time before execution. ok is false if it depends on
// rows, or calls a volatile or user-defined function, which may have effects.
func Now(e expr.Expr, env *eval.Env) (v *vector.Vector, ok bool) {
	if k, is := e.(*expr.Const); is {
		return k.Value, true
	}
	ok = true
	expr.Walk(e, func(e expr.Expr) bool {
		switch n := e.(type) {
		case *expr.Column, *expr.Subquery:
			ok = false
		case *expr.Param:
			ok = ok && n.N <= len(env.Params) && env.Params[n.N-1] != nil && env.Params[n.N-1].Type == n.T
		}
		ok = ok && !expr.NodeCalls(e, func(f *function.Func) bool {
			return f.Volatility == function.Volatile || f.ReturnsSet || f.OID >= desc.FirstUser
		})
		return ok
	})
	if !ok {
		return nil, false
	}
	x, err := eval.Compile(e, nil, env)
	if err != nil {
		return nil, false
	}
	v, err = x.Value()
	return v, err == nil // an error recurs at execution, if that reaches the expression
}
