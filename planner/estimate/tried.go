package estimate

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// A function of one column is tried on the values that the statistics have of that column:
//
//	lower(status) = 'open'    substring(phone, 1, 2) IN ('13', '31')    GROUP BY left(zip, 1)

// coarse are the functions for which that is done. Each is cheap, and gives many values one result. The remainder of a division is not among
// them: bounds lie at even distances, so that all of them may have the same.
var coarse = []string{"lower", "upper", "left", "substr", "substring", "btrim", "rtrim", "ltrim", "length", "text", "date", "date_trunc", "date_part", "extract"}

// enoughHits is how many bounds have to agree, so that they tell more than a guess.
const enoughHits = 3

// tried is the share of rows that meet a condition which compares of with constants. It is the guess if of is no coarse function.
func tried(cond, of expr.Expr, find Lookup, guess float64) float64 {
	share, hits := 0.0, 0
	k, ok := try(cond, of, find, func(result *vector.Vector, row int, frequency float64) {
		if result.Null(row) || !vector.Of[bool](result)[result.Index(row)] {
			return
		}
		if share += frequency; frequency == 0 {
			hits++
		}
	})
	if !ok {
		return guess
	}
	s, others := k.Stats, guess
	switch {
	case s.B < sampled:
	case hits >= enoughHits:
		others = float64(hits) / float64(s.B)
	default:
		others = min(guess, enoughHits/float64(s.B))
	}
	rest := 1 - s.NullFraction
	for _, f := range s.Frequencies[:s.N] {
		rest -= f
	}
	return k.grown(max(share+others*max(rest, 0), 1e-7), guess)
}

// results is how many different ones a coarse function has. ok is false unless they come so often in the statistics that few can be missing.
func results(of expr.Expr, find Lookup) (n float64, ok bool) {
	seen, values := map[string]bool{}, 0
	_, ok = try(of, of, find, func(result *vector.Vector, row int, _ float64) {
		if values++; !result.Null(row) {
			seen[string(vector.AppendDatum(nil, result, row))] = true
		}
	})
	return float64(max(len(seen), 1)), ok && values >= sampled && len(seen)*enoughHits <= values
}

// try computes an expression over a coarse function for the common values of its column, and for the bounds, which have the frequency 0.
// It fails if one of them does: that error is the statement's to raise.
func try(e, of expr.Expr, find Lookup, each func(result *vector.Vector, row int, frequency float64)) (k Column, ok bool) {
	c := coarsened(of)
	if c == nil {
		return k, false
	}
	if k, _ = find(c.ID); k.Stats == nil || k.Env == nil || physOf(k.Stats) == types.Void {
		return k, false
	}
	x, err := eval.Compile(e, eval.Layout{c.ID: 0}, &eval.Env{Env: k.Env})
	over := func(values *vector.Vector, frequencies []float64) bool {
		n := len(frequencies)
		if n == 0 || values.Type.Root() != c.T.Root() {
			return n == 0
		}
		result, err := x.Run(&vector.Batch{Cols: []*vector.Vector{values}, N: n}, vector.Sequence(nil, n))
		for i := 0; i < n && err == nil; i++ {
			each(result, i, frequencies[i])
		}
		return err == nil
	}
	s := k.Stats
	return k, err == nil && over(s.Common, s.Frequencies[:s.N]) && over(s.Bounds, make([]float64, s.B))
}

// coarsened gives the column of which an expression is a coarse function, with constants for its other arguments, or nil.
func coarsened(e expr.Expr) (c *expr.Column) {
	if _, plain := column(e); plain {
		return nil
	}
	ok := true
	expr.Walk(e, func(e expr.Expr) bool {
		switch n := e.(type) {
		case *expr.Const:
		case *expr.Column:
			ok, c = ok && c == nil, n
		case *expr.Cast:
			ok = ok && n.Method == expr.Relabel
		case *expr.Call:
			pattern := n.Func.Name == "substring" && len(n.Args) > 1 && n.Args[1].Type() != types.Int4 // which may be dear
			ok = ok && n.Func.OID < desc.FirstUser && n.Func.Volatility != function.Volatile && slices.Contains(coarse, n.Func.Name) && !pattern
		default:
			ok = false
		}
		return ok
	})
	if !ok {
		return nil
	}
	return c
}

// triable tells an operator of the server's own that compares something with a constant.
func triable(n *expr.Call, value expr.Expr) bool {
	_, constant := value.(*expr.Const)
	return constant && n.Func.OID < desc.FirstUser && (Comparison(n) != "" || Operator(n) == "<>")
}
