package estimate

import (
	"math"

	"datapunk/sql/expr"
	"datapunk/types/array"
	"datapunk/types/vector"
)

// looked is how many elements of a list are looked at one by one; they stand for the others.
const looked = 100

// unknownElements are in a list that is not known: PostgreSQL's guess.
const unknownElements = 10

// anyAll is the share of rows for which an operator is true for any element of a list, or for all.
func anyAll(n *expr.AnyAll, find Lookup) float64 {
	if share, ok := containing(n, find); ok {
		return share
	}
	var elems []expr.Expr
	count := unknownElements
	switch a := n.Array.(type) {
	case *expr.Array:
		elems, count = a.Elems, len(a.Elems)
	case *expr.Const:
		if a.Value.Null(0) {
			return 0
		}
		list, err := array.Decode(a.Value.Bytes(a.Value.Index(0)), a.T.Root().Elem)
		if err != nil {
			break
		}
		count = list.N
		for i := range min(list.N, looked) {
			elems = append(elems, &expr.Const{Typing: expr.Of(a.T.Root().Elem), Value: vector.NewConst(list.Elems, i)})
		}
	}
	if elems == nil {
		elems = []expr.Expr{n.Call.Args[1]}
	}
	elems = elems[:min(len(elems), looked)]
	each := *n.Call
	apart := Comparison(n.Call) == "=" && !n.All || Operator(n.Call) == "<>" && n.All // a row has one of the values at most
	if of := n.Call.Args[0]; apart && triable(n.Call, n.Array) && coarsened(of) != nil {
		guess := min(float64(count)*DefaultEqual, 1)
		if n.All {
			guess = 1 - guess
		}
		return tried(n, of, find, guess)
	}
	out, all := 0.0, 1.0
	for _, e := range elems {
		each.Args = []expr.Expr{n.Call.Args[0], e}
		s := call(&each, find)
		if n.All {
			s = 1 - s
		}
		out, all = out+s, all*(1-s)
	}
	more := float64(count) / float64(max(len(elems), 1))
	if !apart {
		out = 1 - math.Pow(all, more)
	} else {
		out = min(out*more, 1)
	}
	if n.All {
		return 1 - out
	}
	return out
}

// listed is the share of rows for which a subquery is true: half of them, unless it is an IN with fewer rows than that would take.
func listed(n *expr.Subquery, find Lookup) float64 {
	const half = 0.5
	if n.Kind != expr.Any || len(n.Tests) != 1 {
		return half
	}
	test, ok := n.Tests[0].(*expr.Call)
	if !ok || !Equality(test) {
		return half
	}
	var sides [2]Column
	for i, arg := range test.Args {
		if c, ok := column(arg); ok {
			sides[i], _ = find(c.ID)
		}
	}
	if of, list := sides[0], sides[1]; list.Listed > 0 && (of.Stats != nil || of.Unique) {
		return min(list.Listed/Distinct(of), half)
	}
	return half
}
