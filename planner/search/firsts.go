package search

import (
	"slices"

	"datapunk/planner/plan"
	"datapunk/sql/expr"
)

// A sort need not order the rows that nobody above it reads. Both of these read the first rows of each group:
//
//	SELECT DISTINCT ON (customer) * FROM sale ORDER BY customer, day DESC
//	SELECT * FROM (SELECT *, rank() OVER (PARTITION BY shop ORDER BY amount DESC) AS n FROM sale) s WHERE n <= 3

const (
	// mostFirsts is how many rows of a group may be wanted.
	mostFirsts = 100
	// worthDropping is how many rows there have to be for each one that is wanted.
	worthDropping = 3
)

// tellFirsts tells the sort below a node, if there is one, which of its rows the node wants.
func (s *Search) tellFirsts(n plan.Node) {
	switch n := n.(type) {
	case *plan.Unique:
		var keys []expr.Expr
		for _, c := range n.Out {
			if slices.Contains(n.Keys, c.ID) {
				keys = append(keys, &expr.Column{Typing: c.Typing, ID: c.ID})
			}
		}
		s.wantFirsts(n.Input, keys, nil, 1)
	case *plan.Filter:
		for _, c := range n.Conds {
			if column, most, ok := s.upTo(c); ok && most >= 1 && most <= mostFirsts {
				if w := numbering(n.Input, column.ID); w != nil && len(w.Order) > 0 {
					s.wantFirsts(w.Input, w.Partition, w.Order[0].Expr, int(most))
				}
			}
		}
	}
}

// numbering is the window whose rows a column numbers, if its functions do nothing else; or nil.
func numbering(n plan.Node, column expr.ColumnID) *plan.Window {
	at := placeIn(n.Output(), column)
	switch n := n.(type) {
	case *plan.Project:
		if at < 0 || n.Sets {
			return nil
		}
		if c, ok := n.Exprs[at].(*expr.Column); ok {
			return numbering(n.Input, c.ID)
		}
	case *plan.Window:
		if at >= len(n.Input.Output()) && !slices.ContainsFunc(n.Calls, func(w *expr.Window) bool { return !rising(w) }) {
			return n
		}
	}
	return nil
}

// wantFirsts tells a sort that begins with the keys of groups how many rows of each are read. Its next key has to be by, unless that is nil.
func (s *Search) wantFirsts(n plan.Node, keys []expr.Expr, by expr.Expr, rows int) {
	sort, ok := n.(*plan.Sort)
	if !ok || sort.Given > 0 || sort.Top != nil || len(keys) == 0 || len(sort.Keys) <= len(keys) || by != nil && !expr.Equal(by, sort.Keys[len(keys)].Expr) {
		return
	}
	for _, key := range keys {
		if !slices.ContainsFunc(sort.Keys[:len(keys)], func(k plan.SortKey) bool { return expr.Equal(key, k.Expr) }) {
			return
		}
	}
	if s.groupsOf(sort.Keys[:len(keys)], sort.Est.Rows)*float64(rows)*worthDropping <= sort.Est.Rows {
		sort.Firsts = &plan.Firsts{Keys: len(keys), Rows: rows}
	}
}
