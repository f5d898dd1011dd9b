package predicate

import (
	"slices"

	"datapunk/internal/maputil"
	"datapunk/internal/optimization"
	"datapunk/planner/clause"
	"datapunk/planner/estimate"
	"datapunk/planner/rewrite"
	"datapunk/sql/expr"
)

// Derived holds the comparisons that follow from others by transitivity: a = b and a > 5 imply b > 5. Each relation can
// then be restricted on its own, possibly through an index.
type Derived struct {
	Conds        []expr.Expr // the new predicates
	Restrictions []ClassRestriction
}

// ClassRestriction lists the predicates that hold for all columns of an equivalence class: with a = b AND a > 5, both a
// and b are greater than 5. Join estimates use it to avoid counting such a predicate once for each side.
type ClassRestriction struct {
	Columns []*expr.Column
	Conds   []expr.Expr // each is written for one of the columns
}

// Transitive derives new predicates by transitivity. For each comparison in known, such as a > 5, and each column b
// that equalities make equal to a, it derives b > 5. It does so only for the columns that the callback accepts.
func (s *Simplifier) Transitive(equalities, known []expr.Expr, of func(expr.ColumnID) bool) (f Derived) {
	if s.Disabled(optimization.TransitivePredicates) {
		return f
	}
	f = deriveComparisons(equalities, known, of)
	for _, e := range f.Conds {
		if !rewrite.Contains(s.derived, e) { // a relation may be planned many times
			s.derived = append(s.derived, e)
		}
	}
	return f
}

// deriveComparisons does the work of Transitive. Unlike Transitive, it runs even if the optimization is disabled, and
// does not remember the new predicates for WithoutDerived.
func deriveComparisons(equalities, known []expr.Expr, of func(expr.ColumnID) bool) (f Derived) {
	if !slices.ContainsFunc(known, func(e expr.Expr) bool { c, _ := MatchRange(e); return c != nil }) {
		return f
	}
	var equal clause.Equivalences
	var byClass map[int][]expr.Expr // the comparisons of each class
	for _, e := range equalities {
		equal.Add(e)
	}
	if len(equal.Classes) == 0 {
		return f
	}
	for _, e := range known {
		c, _ := MatchRange(e)
		if c == nil {
			continue
		}
		for i, k := range equal.Classes {
			for _, other := range k.Columns {
				if other.ID == c.ID {
					maputil.Put(&byClass, i, append(byClass[i], e))
				}
			}
		}
	}
	for i := range equal.Classes { // in order, so that plans are deterministic
		conds, columns := byClass[i], equal.Classes[i].Columns
		if len(conds) == 0 {
			continue
		}
		f.Restrictions = append(f.Restrictions, ClassRestriction{columns, conds})
		for _, e := range conds {
			_, with := MatchRange(e)
			for _, other := range columns {
				if !of(other.ID) {
					continue
				}
				if more := with(other); !rewrite.Contains(known, more) && !rewrite.Contains(f.Conds, more) {
					f.Conds = append(f.Conds, more)
				}
			}
		}
	}
	return f
}

// Implied returns the comparisons with constants that follow from some predicates and are not among them.
func Implied(conds []expr.Expr) []expr.Expr {
	more := deriveComparisons(conds, conds, func(expr.ColumnID) bool { return true }).Conds
	var equal clause.Equivalences
	for _, e := range conds {
		equal.Add(e)
	}
	known := rewrite.ConstantEqualities(conds)
	for _, k := range equal.Classes {
		i := slices.IndexFunc(k.Columns,
			func(c *expr.Column) bool { return known[c.ID] != nil && known[c.ID].Operator == k.Example.Operator })
		for _, other := range k.Columns {
			if i >= 0 && known[other.ID] == nil {
				same := *known[k.Columns[i].ID]
				same.Args = []expr.Expr{other, rewrite.Comparand(&same)}
				more = append(more, &same)
			}
		}
	}
	return more
}

// WithoutDerived removes from conds the predicates that Transitive has added on columns that the join conditions
// equate. It is used for the inner side of a parameterized nested loop: given a = b for an outer row with a > 5,
// testing the derived b > 5 again would be wasted work.
func (s *Simplifier) WithoutDerived(conds, on []expr.Expr) []expr.Expr {
	if len(s.derived) == 0 {
		return conds
	}
	correlated := map[expr.ColumnID]bool{}
	for _, e := range on {
		if call, ok := e.(*expr.Call); ok && len(call.Args) == 2 && estimate.Operator(call) == "=" {
			for _, a := range call.Args {
				if c, ok := a.(*expr.Column); ok {
					correlated[c.ID] = true
				}
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(conds), func(e expr.Expr) bool {
		c, _ := MatchRange(e)
		return c != nil && correlated[c.ID] && rewrite.Contains(s.derived, e)
	})
}

// MatchRange matches an inequality or IN list that compares a column with row-independent values. It returns the
// column, or nil, and a function that builds the same predicate for another column. Equalities with a single value are
// left to constant propagation.
func MatchRange(e expr.Expr) (c *expr.Column, with func(*expr.Column) expr.Expr) {
	switch n := e.(type) {
	case *expr.Call:
		if len(n.Args) != 2 || !IsInequality[estimate.Operator(n)] {
			return nil, nil
		}
		for i, a := range n.Args {
			if c, ok := a.(*expr.Column); ok && rewrite.RowIndependent(n.Args[1-i]) {
				return c, func(other *expr.Column) expr.Expr {
					like := *n
					like.Args = []expr.Expr{n.Args[0], n.Args[1]}
					like.Args[i] = other
					return &like
				}
			}
		}
	case *expr.AnyAll:
		if c, ok := n.Call.Args[0].(*expr.Column); ok && !n.All && estimate.Operator(n.Call) == "=" &&
			rewrite.RowIndependent(n.Array) {
			return c, func(other *expr.Column) expr.Expr {
				like, call := *n, *n.Call
				call.Args = []expr.Expr{other, n.Call.Args[1]}
				like.Call = &call
				return &like
			}
		}
	}
	return nil, nil
}

// IsInequality has the operators that bound a range.
var IsInequality = map[string]bool{"<": true, "<=": true, ">": true, ">=": true}
