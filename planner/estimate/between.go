package estimate

import (
	"slices"

	"datapunk/sql/expr"
)

// bound tells a comparison of a column with a constant that bounds it from above (0) or below (1).
func bound(e expr.Expr) (id expr.ColumnID, end int, ok bool) {
	n, is := e.(*expr.Call)
	if !is || len(n.Args) != 2 {
		return 0, 0, false
	}
	left, right, op := n.Args[0], n.Args[1], ranging(n)
	if _, is := left.(*expr.Const); is {
		left, right, op = right, left, Flip(op)
	}
	c, is := column(left)
	if _, constant := right.(*expr.Const); !is || !constant || op == "" {
		return 0, 0, false
	}
	if op == ">" || op == ">=" {
		end = 1
	}
	return c.ID, end, true
}

// between is the share of rows between two bounds, of which each alone leaves so much: those that
// one excludes are not those that the other does.
func between(below, above float64, id expr.ColumnID, find Lookup) float64 {
	if below == 1 || above == 1 || below == DefaultRange || above == DefaultRange {
		return below * above
	}
	nulls := 0.0
	if k, ok := find(id); ok && k.Stats != nil {
		nulls = k.Stats.NullFraction
	}
	return max(below+above-1+nulls, 1e-7)
}

// openBounds are comparisons of columns with values that are not known yet, such as those of another row. Two that bound
// one column from both sides leave little of it.
type openBounds []openBound

type openBound struct {
	e     expr.Expr
	sides [2]expr.ColumnID // bounded from above, and from below; 0: no column
}

// withinRow tells a condition on several columns of one row. It bounds none of them, since all change together.
func withinRow(e expr.Expr, find Lookup) bool {
	columns := map[expr.ColumnID]bool{}
	expr.Columns(e, columns)
	var table any
	for id := range columns {
		k, _ := find(id)
		if k.Of == nil || table != nil && k.Of != table {
			return false
		}
		table = k.Of
	}
	return len(columns) > 1
}

// add takes a comparison, and tells whether it makes a pair with one that was there, which is gone then.
func (o *openBounds) add(e expr.Expr) bool {
	n, ok := e.(*expr.Call)
	if !ok || len(n.Args) != 2 {
		return false
	}
	op := ranging(n)
	if op == "" {
		return false
	}
	b := openBound{e: e}
	for i, a := range n.Args {
		if c, ok := column(a); ok {
			if above := op[0] == '<'; above == (i == 0) {
				b.sides[0] = c.ID
			} else {
				b.sides[1] = c.ID
			}
		}
	}
	if i := slices.IndexFunc(*o, func(x openBound) bool {
		return b.sides[0] != 0 && b.sides[0] == x.sides[1] || b.sides[1] != 0 && b.sides[1] == x.sides[0]
	}); i >= 0 {
		*o = slices.Delete(*o, i, i+1)
		return true
	}
	*o = append(*o, b)
	return false
}

func (o *openBounds) has(e expr.Expr) bool {
	return slices.ContainsFunc(*o, func(x openBound) bool { return x.e == e })
}

// single is the share that those without a partner leave.
func (o *openBounds) single() float64 {
	s := 1.0
	for range *o {
		s *= DefaultRange
	}
	return s
}
