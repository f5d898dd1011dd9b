package search

import (
	"cmp"
	"slices"

	"datapunk/planner/estimate"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
)

// What is run once for each row of something else gives the same for the same values of that row. Where they come again
// often, it is cheaper to remember what came of them.

// worthMemo is how much a memo has to spare, as a share of what the runs cost without: estimates err.
const worthMemo = 0.3

// worthLooking is what runs must cost for this to be thought of. A row that is found by its key is found as soon as what is
// remembered of it.
const worthLooking = 200

// remembered puts a memo above a node that is run so many times, if that spares much, and tells what all runs cost. first: one
// row is all that is wanted of each. again is how many runs there are for each value of the columns that a memo goes by, 1 without
// one.
func (s *Search) remembered(node plan.Node, runs, each float64, first bool) (out plan.Node, total, again float64) {
	if each < s.cost.IndexSeek && looksUp(node) {
		each = s.cost.IndexSeek // whatever a LIMIT takes of it
	}
	total = runs * (s.cost.Rescan + each)
	if s.opts.NoMemoize || total < worthLooking || each < s.cost.IndexSeek {
		return node, total, 1
	}
	keys := s.memoKeys(node)
	if len(keys) == 0 {
		return node, total, 1
	}
	values := 1.0
	for _, k := range keys { // all that a column has: joins with the node itself leave it fewer, but later
		c, _ := s.find(k.(*expr.Column).ID)
		values = min(values*estimate.Distinct(c), runs)
	}
	rows := node.Estimate().Rows
	if first {
		rows = 1
	}
	memo := values*(s.cost.Rescan+each+s.cost.HashBuild*(1+rows)) + runs*(s.cost.KeptStart+s.cost.HashProbe+rows*s.cost.KeptRow)
	if memo > total*(1-worthMemo) {
		return node, total, 1
	}
	m := &plan.Memo{Unary: plan.Unary{Input: node}, Keys: keys, First: first}
	m.Out, m.Est = node.Output(), *node.Estimate()
	m.Est.Total = memo / runs
	m.Est.Startup = min(m.Est.Startup, m.Est.Total)
	return m, memo, runs / values
}

// looksUp tells whether a node finds the beginning of a range of an index.
func looksUp(node plan.Node) (found bool) {
	plan.Walk(node, func(n plan.Node) {
		scan, ok := n.(*plan.Scan)
		found = found || ok && scan.Index != nil && !scan.Unique
	})
	return found
}

// memoized caches the results of a correlated subquery.
// It may run more often than the node that has it tells, as that may run again itself: at least as
// often, it is thought, as there are rows in the table whose columns it is given.
func (s *Search) memoized(sub *expr.Subquery, p *plan.Subplan, runs float64) {
	if sub.Kind == expr.Any || sub.Kind == expr.All { // which stop when they know the answer
		return
	}
	for _, id := range p.Outer {
		if c, ok := s.find(id); ok {
			runs = max(runs, c.Rows)
		}
	}
	root, _, again := s.remembered(p.Root, runs, p.Root.Estimate().Total, sub.Kind == expr.Exists)
	p.Root = root
	if p.Set != nil {
		p.Set.After = int(min(float64(p.Set.After)*again, 1<<30))
	}
}

// memoKeys are the outer columns by which a node gives other rows, nil if it may do so by anything else, or if nothing is
// known of how many values a column has.
func (s *Search) memoKeys(node plan.Node) (keys []expr.Expr) {
	around := s.outsideOf(node)
	if !around.steady {
		return nil
	}
	for _, c := range around.columns {
		if k, known := s.find(c.id); c.ref == nil || !known || k.Stats == nil {
			return nil
		}
		keys = append(keys, c.ref)
	}
	slices.SortFunc(keys, func(a, b expr.Expr) int { return cmp.Compare(a.(*expr.Column).ID, b.(*expr.Column).ID) })
	return keys
}
