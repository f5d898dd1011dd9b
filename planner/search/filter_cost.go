package search

import (
	"cmp"
	"slices"

	"datapunk/planner/plan"
	"datapunk/planner/rewrite"
	"datapunk/sql/expr"
)

// cheapFirst puts conditions in the order of what they cost, as PostgreSQL does: those that cost the same stay as they were
// written, and the row that a cheap one refuses runs no subquery.
func (s *Search) cheapFirst(conds []expr.Expr) []expr.Expr {
	if len(conds) < 2 || s.barred {
		return conds
	}
	price := make(map[expr.Expr]float64, len(conds))
	for _, c := range conds {
		price[c] = s.price(c)
	}
	if slices.IsSortedFunc(conds, func(a, b expr.Expr) int { return cmp.Compare(price[a], price[b]) }) {
		return conds
	}
	conds = slices.Clone(conds)
	slices.SortStableFunc(conds, func(a, b expr.Expr) int { return cmp.Compare(price[a], price[b]) })
	return conds
}

// price is what it costs to compute an expression, in calls of a cheap function.
func (s *Search) price(e expr.Expr) float64 {
	sum := 0.0
	expr.Walk(e, func(e expr.Expr) bool {
		switch n := e.(type) {
		case *expr.Call:
			sum += max(float64(n.Func.Cost), 1)
		case *expr.AnyAll:
			sum += 5 // half of a short list
		case *expr.Cast:
			if n.Method == expr.ByIO || n.Method == expr.ByElement {
				sum += 10
			}
		case *expr.Subquery:
			if p := s.plan.Subplans[n]; p != nil {
				sum += 100 + subplanPrice(p)
			}
		}
		return true
	})
	return sum
}

// testing is what it costs to test conditions on a row: each about the same, but for subqueries that run for it.
func (s *Search) testing(conds []expr.Expr) float64 {
	each := s.cost.FilterRow*float64(len(conds)) + s.spatialTests(conds)
	s.running(conds, func(p *plan.Subplan) {
		if p.Set == nil {
			each += p.Root.Estimate().Total
		}
	})
	return each
}

// secondBounds is how many conditions bound the column of whole numbers that the one before them does. Both are tested in one pass.
func secondBounds(conds []expr.Expr) (n int) {
	var before *expr.Column
	for _, e := range conds {
		c, _ := likened(e)
		if _, call := e.(*expr.Call); !call || c != nil && !integer(c.T) {
			c = nil
		}
		if c != nil && before != nil && c.ID == before.ID {
			n++
		}
		before = c
	}
	return n
}

// fewTexts is how many different values a column of a segment may have, so that a call is made once for each of them.
const fewTexts = 1000

// textTests is what the calls on texts cost beyond other tests, where a scan tests some of its conditions and an index answers the rest.
// The other conditions come first.
func (s *Search) textTests(rows float64, conds, tested []expr.Expr) float64 {
	var cheap []expr.Expr
	dear := 0
	for _, c := range conds {
		texts := false
		expr.Walk(c, func(e expr.Expr) bool {
			if column, ok := e.(*expr.Column); ok && column.T.Collatable() {
				k := s.columns[column.ID]
				texts = texts || k.Stats != nil && k.Stats.DistinctOf(k.Rows) > fewTexts
			}
			_, null := e.(*expr.IsNull)
			return !null
		})
		if texts && slices.Contains(tested, c) {
			dear += textCalls(c)
		} else {
			cheap = append(cheap, c)
		}
	}
	if dear == 0 {
		return 0
	}
	return s.selected(rows, cheap) * float64(dear) * s.cost.TextTest
}

// textCalls counts the test of a condition, and the calls in it that make texts.
func textCalls(cond expr.Expr) int {
	n := 1
	expr.Walk(cond, func(e expr.Expr) bool {
		if c, ok := e.(*expr.Call); ok && c.T.Collatable() && !rewrite.RowIndependent(c) {
			n++
		}
		return true
	})
	return n
}

// running calls fn for the subqueries in conditions whose answer depends on the row.
func (s *Search) running(conds []expr.Expr, fn func(p *plan.Subplan)) {
	for _, c := range conds {
		expr.Walk(c, func(e expr.Expr) bool {
			if sub, ok := e.(*expr.Subquery); ok {
				if p := s.plan.Subplans[sub]; p != nil && len(p.Outer) > 0 {
					fn(p)
				}
			}
			return true
		})
	}
}

// subqueryCost is what the subqueries in a table's conditions cost. They run for the rows that meet the other conditions, however these
// are found, until it is worth while to answer them for all rows at once.
func (s *Search) subqueryCost(rows float64, conds []expr.Expr) (total float64) {
	var cheap []expr.Expr
	for _, c := range conds {
		dear := false
		s.running([]expr.Expr{c}, func(*plan.Subplan) { dear = true })
		if !dear {
			cheap = append(cheap, c)
		}
	}
	if len(cheap) == len(conds) {
		return 0
	}
	rows = s.selected(rows, cheap)
	s.running(conds, func(p *plan.Subplan) {
		run := rows * p.Root.Estimate().Total
		if p.Set != nil {
			run = min(run, 2*p.Set.Root.Estimate().Total+rows*s.cost.HashProbe)
		}
		total += run
	})
	return total
}

// subplanPrice is what one run costs, in the same unit.
func subplanPrice(p *plan.Subplan) float64 {
	const call = 0.01 // µs
	return p.Root.Estimate().Total / call
}
