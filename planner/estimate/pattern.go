package estimate

import (
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/readonly"
	"datapunk/types"
	"datapunk/types/vector"
)

// minHistogramSize is the smallest number of histogram bounds that is accepted as a sample of a column's values, as in
// PostgreSQL's histogram_selectivity.
const minHistogramSize = 10

// patternSelectivity estimates LIKE or a similar operator with a constant pattern, by running it on the column's most
// common values and histogram bounds. If there are too few bounds, the default guess applies to the rows outside the
// most common values. ok is false if there are no usable statistics.
func patternSelectivity(k Column, n *expr.Call, pattern *vector.Vector, guess float64) (sel float64, ok bool) {
	env, s := k.Env, k.Stats
	if env == nil || n.Func.Impl == nil || n.Func.Impl.Eval == nil || n.Func.Volatility != function.Immutable ||
		s.N == 0 && s.B < minHistogramSize {
		return 0, false
	}
	common, rest := 0.0, 1-s.NullFraction
	if s.N > 0 {
		hits, ok := matches(env, n, s.Common, s.N, pattern)
		if !ok {
			return 0, false
		}
		for i := range s.N {
			rest -= s.Frequencies[i]
			if hits[i] {
				common += s.Frequencies[i]
			}
		}
	}
	if s.B < minHistogramSize {
		return common + guess*max(rest, 0), true
	}
	hits, ok := matches(env, n, s.Bounds, s.B, pattern)
	if !ok {
		return 0, false
	}
	if op := Operator(n); pattern.Type.Root() == types.Text && s.Bounds.Type.Collatable() {
		if prefix := purePrefix(op, pattern.String(0)); prefix != "" {
			return common + max(prefixFraction(s, prefix, hits), 1/max(Distinct(k), 1))*max(rest, 0), true
		}
	}
	found := 0
	for _, hit := range hits[1 : s.B-1] { // the extremes are not representative
		if hit {
			found++
		}
	}
	part := min(max(float64(found)/float64(s.B-2), 0.0001), 0.9999)
	return common + part*max(rest, 0), true
}

// matches evaluates the operator of call n between pattern and each of the first rows entries of values, and returns
// the results. ok is false if the operator raises an error.
func matches(env *function.Env, n *expr.Call, values *vector.Vector, rows int,
	pattern *vector.Vector) (hits []bool, ok bool) {
	call := &function.Call{Func: n.Func, Args: []*types.Type{n.Args[0].Type(), n.Args[1].Type()}, Return: n.T, Mod: -1,
		Collation: n.C, Env: env}
	out := vector.New(types.BoolType, rows)
	if readonly.Guard(n.Func, env).Impl.Eval(call, []*vector.Vector{values, pattern}, vector.Sequence(nil, rows), out) != nil {
		return nil, false
	}
	return vector.Of[bool](out), true
}
