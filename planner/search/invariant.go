package search

import (
	"slices"

	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// A subquery that is tied to a row, the right side of a nested loop and the second half of a recursive query run again and again. Some
// of their parts give the same each time:
//
//	SELECT (SELECT … FROM line JOIN (SELECT … GROUP BY …) total ON … WHERE line.sale = s.id) FROM sale s
//
// A hash join keeps its table of such a part, and the rows of others are remembered.

const (
	// worthKeeping is how many times more it has to cost to make rows than to read them again.
	worthKeeping = 4
	// manyRuns is from how many runs on a join hashes its invariant side though that is the larger one, up to mostHashed rows.
	manyRuns, mostHashed = 4, 500_000
	// leastReread is from how many rows on a copy of a table is worth making.
	leastReread = 200
)

// invariants keeps such parts of a plan that runs once.
func (s *Search) invariants(root plan.Node) {
	plan.Walk(root, func(n plan.Node) {
		switch n := n.(type) {
		case *plan.Join:
			if len(n.Params) > 0 {
				s.keepWithin(&n.Right, n.Left.Estimate().Rows)
			}
		case *plan.RecursiveUnion:
			s.keepWithin(&n.Right, s.opts.Rounds)
		}
	})
}

// invariant tells a node that gives the same rows however often it runs.
func (s *Search) invariant(n plan.Node) bool {
	around := s.outsideOf(n)
	return around.steady && len(around.columns) == 0
}

// keepWithin keeps the invariant parts of a node that runs so many times.
func (s *Search) keepWithin(at *plan.Node, runs float64) {
	if s.opts.NoMaterial {
		return
	}
	node := *at
	if m, ok := node.(*plan.Memo); ok && len(m.Keys) == 0 {
		return
	}
	if s.invariant(node) {
		if est := node.Estimate(); est.Total > worthKeeping*(s.cost.KeptStart+est.Rows*(s.cost.KeptRow+s.cost.HashBuild))+s.cost.IndexSeek {
			m := &plan.Memo{Unary: plan.Unary{Input: node}}
			m.Out, m.Est = node.Output(), *est
			*at = m
		}
		return
	}
	if scan, ok := node.(*plan.Scan); ok && s.worthRereading(scan, runs) {
		*at = s.reread(scan)
		return
	}
	j, ok := node.(*plan.Join)
	if ok && j.Method == plan.HashJoin {
		if other := s.turnedBack(j); other != nil && runs >= manyRuns {
			j, *at = other, inColumns(other, j.Out)
		}
		if j.Kept = slices.Contains(unmarked, j.Kind) && s.invariant(j.Right); j.Kept {
			s.keepWithin(&j.Left, runs)
			return
		}
	}
	for _, in := range inputsOf(node) {
		s.keepWithin(in, runs)
	}
}

// worthRereading tells a scan that goes through all rows of a table in each run, and had better go through a copy of their columns.
// Segments are such a copy. A run that stops at its first row reads a part of the table, so the runs have to be more than those rows.
func (s *Search) worthRereading(scan *plan.Scan, runs float64) bool {
	if scan.Index != nil || scan.Found != nil || !s.outsideOf(scan).steady || s.opts.Hints != nil || s.opts.Columnar != nil && s.opts.Columnar(scan.Table) {
		return false
	}
	rows := s.rows(scan.Table)
	return rows >= leastReread && rows <= mostHashed && runs >= manyRuns*max(scan.Est.Rows, manyRuns)
}

// reread keeps the rows that meet a scan's first conditions, up to the first that is tied to the run. So all are tested in their order.
func (s *Search) reread(scan *plan.Scan) plan.Node {
	own := columnSet(scan)
	tied := slices.IndexFunc(scan.Filter, func(e expr.Expr) bool {
		return expr.HasSubquery(e) || expr.Mentions(e, func(id expr.ColumnID) bool { return !own[id] })
	})
	if tied < 0 {
		return scan
	}
	all := *scan
	all.Filter, all.Est.Rows = scan.Filter[:tied:tied], s.rows(scan.Table)
	m := &plan.Memo{Unary: plan.Unary{Input: &all}}
	m.Out, m.Est = scan.Out, all.Est
	m.Est.Startup = m.Est.Total // so it is read to its end
	f := &plan.Filter{Unary: plan.Unary{Input: m}, Conds: scan.Filter[tied:]}
	f.Out, f.Est = scan.Out, scan.Est
	return f
}

// unmarked are the kinds of hash joins that leave their table as it is.
var unmarked = []logical.JoinKind{logical.Inner, logical.Left, logical.Semi, logical.Anti}

// turnedBack is a hash join with its sides exchanged, so that it holds the invariant one; nil if that is of no use.
func (s *Search) turnedBack(j *plan.Join) *plan.Join {
	kind, ok := j.Kind, j.Kind == logical.Inner
	for straight, turned := range turnedKind {
		if turned == j.Kind {
			kind, ok = straight, true
		}
	}
	if !ok || !s.invariant(j.Left) || j.Left.Estimate().Rows > mostHashed || s.opts.Hints != nil {
		return nil
	}
	t := &plan.Join{Method: plan.HashJoin, Kind: kind, Left: j.Right, Right: j.Left, LeftKeys: j.RightKeys, RightKeys: j.LeftKeys, Equals: j.Equals, On: j.On}
	t.Est = j.Est
	complete(t)
	return t
}
