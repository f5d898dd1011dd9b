package rewrite

import (
	"slices"

	"datapunk/catalog/system"
	"datapunk/planner/estimate"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// RemoveConstantSortKeys removes the keys of ORDER BY and of windows that are constant, or equal to an earlier key.
//
//	SELECT * FROM sale WHERE member = 7 ORDER BY member, at
//	SELECT * FROM sale WHERE member = 7 ORDER BY at
func RemoveConstantSortKeys(q *logical.Query) *logical.Query {
	if len(q.OrderBy) == 0 && len(q.Windows) == 0 || q.Sets != nil || len(q.From) == 0 {
		return q
	}
	if len(q.OrderBy) > maxSortKeys || slices.ContainsFunc(q.Windows,
		func(w logical.WindowSpec) bool { return len(w.Partition)+len(w.Order) > maxSortKeys }) {
		return q
	}
	known := constantsOf(q)
	c := *q
	if len(q.On) == 0 && !q.WithTies { // DISTINCT ON and WITH TIES depend on the keys as written
		within := known
		c.OrderBy = slices.DeleteFunc(slices.Clone(q.OrderBy),
			func(o logical.Sort) bool { return !within.addKey(q.Targets[o.Target].Expr) })
	}
	c.Windows = slices.Clone(q.Windows)
	for i := range c.Windows {
		w, within := &c.Windows[i], known
		w.Partition = slices.DeleteFunc(slices.Clone(w.Partition), func(e expr.Expr) bool { return !within.addKey(e) })
		if w.Frame.StartInRange == 0 && w.Frame.EndInRange == 0 { // a RANGE frame with an offset needs its sort key
			w.Order = slices.DeleteFunc(slices.Clone(w.Order),
				func(o expr.Order) bool { return !within.addKey(o.Expr) })
		}
	}
	return &c
}

// maxSortKeys bounds the keys and equalities that are examined, since each is compared with all others.
const maxSortKeys = 64

// constantSet tracks which expressions are redundant as further sort keys: those that the query's predicates fix to one
// value, the earlier sort keys, and whatever equals one of these.
type constantSet struct {
	known []expr.Expr
	equal [][]expr.Expr   // pairs that predicates equate
	outer []expr.ColumnID // the columns of enclosing queries
}

// constantsOf returns the expressions that a query's predicates equate with a constant, directly or transitively.
func constantsOf(q *logical.Query) constantSet {
	s := constantSet{equal: equalities(expr.Conjuncts(q.Where), nil), outer: q.Outer}
	for _, f := range q.From {
		s.equal = joinEqualities(f, s.equal)
	}
	s.equal = s.equal[:min(len(s.equal), 2*maxSortKeys)]
	s.close()
	return s
}

func (s *constantSet) has(e expr.Expr) bool {
	return slices.ContainsFunc(s.known, func(x expr.Expr) bool { return expr.Equal(x, e) })
}

// isExternal reports whether an expression has the same value for all rows of the query, because it depends only on
// constants, parameters and columns of enclosing queries.
func (s *constantSet) isExternal(e expr.Expr) bool {
	set := map[expr.ColumnID]bool{}
	expr.Columns(e, set)
	for id := range set {
		if !slices.Contains(s.outer, id) {
			return false
		}
	}
	return !HasEffects(e) && !expr.Contains(e, func(e expr.Expr) bool {
		switch n := e.(type) {
		case *expr.Aggregate, *expr.Window, *expr.Grouping, *expr.CaseValue:
			// these depend on the rows, even without referencing a column
			return true
		case *expr.Call:
			return n.Func.ReturnsSet
		}
		return false
	})
}

// close adds to the set every expression that the query's equalities make equal to a member or to a constant, until
// nothing more can be added.
func (s *constantSet) close() {
	for more := true; more; {
		more = false
		for _, sides := range s.equal {
			for i, e := range sides {
				if value := sides[1-i]; !s.has(e) && (s.has(value) || s.isExternal(value)) {
					s.known, more = append(slices.Clip(s.known), e), true
				}
			}
		}
	}
}

// addKey reports whether sorting by e can change the order, given the keys added so far. If so, it adds e to the set,
// since rows that reach a later sort key are equal in e.
func (s *constantSet) addKey(e expr.Expr) bool {
	if s.has(e) || s.isExternal(e) && !expr.HasSubquery(e) {
		return false
	}
	if !HasEffects(e) {
		s.known = append(slices.Clip(s.known), e)
		s.close()
	}
	return true
}

// equalities appends the operands of the B-tree equalities among some predicates.
func equalities(conds []expr.Expr, to [][]expr.Expr) [][]expr.Expr {
	const equal = 3 // B-tree strategy number
	for _, c := range conds {
		if call, ok := c.(*expr.Call); ok && len(call.Args) == 2 &&
			system.OrderingOf(call.Operator).Strategy == equal && estimate.Operator(call) == "=" {
			to = append(to, call.Args)
		}
	}
	return to
}

// joinEqualities appends the equalities of the inner joins in a FROM item.
func joinEqualities(f logical.FromItem, to [][]expr.Expr) [][]expr.Expr {
	if j, ok := f.(*logical.Join); ok && j.Kind == logical.Inner && j.Right != nil {
		return joinEqualities(j.Right, joinEqualities(j.Left, equalities(expr.Conjuncts(j.On), to)))
	}
	return to
}
