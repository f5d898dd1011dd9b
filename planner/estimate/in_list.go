package estimate

import (
	"datapunk/internal/fmath"
	"datapunk/sql/expr"
	"datapunk/types/array"
	"datapunk/types/vector"
)

// maxListSample is the number of list elements that are estimated one by one. The rest are extrapolated.
const maxListSample = 100

// defaultListLength is the assumed length of an unknown list, as in PostgreSQL.
const defaultListLength = 10

// anyAllSelectivity estimates op ANY (array) and op ALL (array).
func anyAllSelectivity(n *expr.AnyAll, find Lookup) float64 {
	if sel, ok := anyElementSelectivity(n, find); ok {
		return sel
	}
	var elems []expr.Expr
	count := defaultListLength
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
		for i := range min(list.N, maxListSample) {
			elems = append(elems, &expr.Const{Typing: expr.Of(a.T.Root().Elem), Value: vector.NewConst(list.Elems, i)})
		}
	}
	if elems == nil {
		elems = []expr.Expr{n.Call.Args[1]}
	}
	elems = elems[:min(len(elems), maxListSample)]
	each := *n.Call
	// apart reports that the list elements select or reject disjoint sets of rows, as in IN and NOT IN. Their
	// selectivities then add up, instead of being combined as independent events.
	apart := Comparison(n.Call) == "=" && !n.All || Operator(n.Call) == "<>" && n.All
	if of := n.Call.Args[0]; apart && comparesWithConst(n.Call, n.Array) && functionColumn(of) != nil {
		guess := min(float64(count)*DefaultEqual, 1)
		if n.All {
			guess = 1 - guess
		}
		return functionSelectivity(n, of, find, guess)
	}
	out, all := 0.0, 1.0
	for _, e := range elems {
		each.Args = []expr.Expr{n.Call.Args[0], e}
		s := callSelectivity(&each, find)
		if n.All {
			s = 1 - s
		}
		out, all = out+s, all*(1-s)
	}
	more := float64(count) / float64(max(len(elems), 1))
	if !apart {
		out = 1 - fmath.Pow(all, more)
	} else {
		out = min(out*more, 1)
	}
	if n.All {
		return 1 - out
	}
	return out
}

// subquerySelectivity estimates a subquery predicate as 0.5, or less for IN with a subquery of few rows.
func subquerySelectivity(n *expr.Subquery, find Lookup) float64 {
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
	if of, list := sides[0], sides[1]; list.InListRows > 0 && (of.Stats != nil || of.Unique) {
		return min(list.InListRows/Distinct(of), half)
	}
	return half
}

// valueLists has the least selectivity among each column's lists of values. Two lists for one column, as from a view and a dashboard's
// filter, usually contain each other, and their product would be far too low.
type valueLists []valueList

type valueList struct {
	column      expr.ColumnID
	selectivity float64
}

func (l *valueLists) add(column expr.ColumnID, selectivity float64) {
	for i, other := range *l {
		if other.column == column {
			(*l)[i].selectivity = min(other.selectivity, selectivity)
			return
		}
	}
	*l = append(*l, valueList{column, selectivity})
}

// matchValueList returns the column that a predicate restricts to some constants, by =, IN or OR. Otherwise it returns 0.
func matchValueList(e expr.Expr) (id expr.ColumnID) {
	var call *expr.Call
	var values expr.Expr
	switch n := e.(type) {
	case *expr.Or:
		for i, arm := range n.Args {
			other := matchValueList(arm)
			if other == 0 || i > 0 && other != id {
				return 0
			}
			id = other
		}
		return id
	case *expr.AnyAll:
		if !n.All {
			call, values = n.Call, n.Array
		}
	case *expr.Call:
		if len(n.Args) == 2 {
			call, values = n, n.Args[1]
		}
	}
	if _, constant := values.(*expr.Const); constant && Equality(call) {
		if c, ok := column(call.Args[0]); ok {
			return c.ID
		}
	}
	return 0
}
