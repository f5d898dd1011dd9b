// Package proof tests predicate implication, as partial indexes need: for example, x > 7 implies x > 5.
//
// It understands AND, OR, IS NOT NULL and comparisons of an expression with constants. It is conservative: what it cannot prove
// counts as not implied.
package proof

import (
	"slices"

	"datapunk/catalog/system"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/kernel"
	"datapunk/types/vector"
)

// Operators finds an operator by its number.
type Operators func(types.OID) *function.Operator

// Implies reports whether want is true wherever all of the conditions are.
func Implies(operators Operators, have []expr.Expr, want expr.Expr) bool {
	switch w := want.(type) {
	case *expr.And:
		return !slices.ContainsFunc(w.Args, func(e expr.Expr) bool { return !Implies(operators, have, e) })
	case *expr.Or:
		if slices.ContainsFunc(w.Args, func(e expr.Expr) bool { return Implies(operators, have, e) }) {
			return true
		}
	}
	return slices.ContainsFunc(have, func(h expr.Expr) bool { return implies(operators, h, want) })
}

func implies(operators Operators, have, want expr.Expr) bool {
	if expr.Equal(have, want) {
		return true
	}
	switch h := have.(type) {
	case *expr.And:
		return Implies(operators, h.Args, want)
	case *expr.Or:
		return !slices.ContainsFunc(h.Args, func(e expr.Expr) bool { return !Implies(operators, expr.Conjuncts(e), want) })
	}
	if n, ok := want.(*expr.IsNull); ok && n.Not && !n.Row {
		return rejects(have, n.Arg)
	}
	known, some := restricted(operators, have)
	asked, wanted := restricted(operators, want)
	if !some || !wanted || !expr.Equal(known.of, asked.of) || known.family != asked.family || known.under != asked.under {
		return false
	}
	for _, k := range known.any {
		if !slices.ContainsFunc(asked.any, func(a bound) bool { return k.within(a, known.under) }) {
			return false
		}
	}
	return len(known.any) > 0
}

// rejects reports whether have is a strict comparison with e as an operand, which cannot be true if e is null.
func rejects(have, e expr.Expr) bool {
	switch h := have.(type) {
	case *expr.AnyAll:
		return !h.All && nullWith(h.Call, e)
	case *expr.IsNull:
		return h.Not && nullWith(h.Arg, e)
	}
	return nullWith(have, e)
}

// nullWith reports whether an expression is null whenever another is.
func nullWith(of, e expr.Expr) bool {
	if expr.Equal(of, e) {
		return true
	}
	switch n := of.(type) {
	case *expr.Call:
		return n.Func.Strict && slices.ContainsFunc(n.Args, func(a expr.Expr) bool { return nullWith(a, e) })
	case *expr.Cast:
		return n.Method == expr.Relabel && nullWith(n.Arg, e)
	}
	return false
}

// restriction is a comparison of an expression with a constant, or with any of several.
type restriction struct {
	of     expr.Expr
	family types.OID
	under  types.OID // the collation
	any    []bound
}

// bound is a comparison with a constant. strategy is a B-tree strategy number, or the constant differs for <>.
type bound struct {
	strategy int
	value    *vector.Vector
}

const (
	less = 1 + iota
	notGreater
	equal
	notLess
	greater
	differs
)

// restricted takes a comparison apart.
func restricted(operators Operators, e expr.Expr) (r restriction, ok bool) {
	switch n := e.(type) {
	case *expr.Call:
		if len(n.Args) != 2 || operators == nil {
			return r, false
		}
		operator := n.Operator
		c, constant := n.Args[1].(*expr.Const)
		if r.of = n.Args[0]; !constant {
			if c, constant = n.Args[0].(*expr.Const); !constant {
				return r, false
			}
			r.of = n.Args[1]
			if o := operators(operator); o != nil {
				operator = o.Commutator
			}
		}
		s := 0
		s, r.family = strategy(operators, operator)
		r.any, r.under = []bound{{s, c.Value}}, n.InputCollation()
		return r, s != 0 && !c.Value.Null(0) && c.T.Root().Kind != types.Composite // rows have a second order, by their bytes
	case *expr.AnyAll:
		list, constant := n.Array.(*expr.Const)
		s := 0
		if s, r.family = strategy(operators, n.Call.Operator); n.All || !constant || list.Value.Null(0) || len(n.Call.Args) != 2 || s != equal {
			return r, false
		}
		a, err := array.Decode(list.Value.Bytes(0), list.T.Root().Elem)
		if err != nil {
			return r, false
		}
		r.of, r.under = n.Call.Args[0], n.Call.InputCollation()
		for i := range a.N {
			if !a.Elems.Null(i) {
				r.any = append(r.any, bound{equal, vector.NewConst(a.Elems, i)})
			}
		}
		return r, true
	}
	return r, false
}

func strategy(operators Operators, operator types.OID) (int, types.OID) {
	if o := system.OrderingOf(operator); o.Strategy != 0 {
		return o.Strategy, o.Family
	}
	if operators != nil {
		if o := operators(operator); o != nil && o.Negator != 0 {
			if n := system.OrderingOf(o.Negator); n.Strategy == equal {
				return differs, n.Family
			}
		}
	}
	return 0, 0
}

// within reports whether all that meets one bound meets another.
func (b bound) within(a bound, collation types.OID) bool {
	if b.value.Type.Root() != a.value.Type.Root() {
		return false
	}
	order := kernel.Comparer(a.value.Type, collation)(b.value, 0, a.value, 0)
	switch a.strategy {
	case less:
		return b.strategy == less && order <= 0 || (b.strategy == notGreater || b.strategy == equal) && order < 0
	case notGreater:
		return b.strategy <= equal && order <= 0
	case equal:
		return b.strategy == equal && order == 0
	case notLess:
		return b.strategy >= equal && b.strategy <= greater && order >= 0
	case greater:
		return b.strategy == greater && order >= 0 || (b.strategy == notLess || b.strategy == equal) && order > 0
	case differs:
		return b.strategy == equal && order != 0 || b.strategy == differs && order == 0 ||
			b.strategy == less && order <= 0 || b.strategy == notGreater && order < 0 || b.strategy == greater && order >= 0 || b.strategy == notLess && order > 0
	}
	return false
}
