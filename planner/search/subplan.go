package search

import (
	"slices"

	"datapunk/planner/clause"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// planSubplans plans the subqueries that remain in an expression, and adds them to the plan's Subplans.
func (s *Search) planSubplans(e expr.Expr) error {
	var failed error
	expr.Walk(e, func(e expr.Expr) bool {
		sub, ok := e.(*expr.Subquery)
		if !ok || failed != nil {
			return failed == nil
		}
		if _, done := s.Result.Subplans[sub]; !done {
			reads := s.workTableReads
			q := s.subqueries.Materialized(sub)
			if sub.Kind == expr.Exists {
				q = clause.WithRowGoal(q, logical.TupleFraction{Rows: 1})
			}
			root, err := s.query(q)
			if err != nil {
				failed = err
				return false
			}
			if s.workTableReads > reads {
				// The subquery reads the work table of a recursive query, which changes in each iteration. Give it a
				// dummy outer column, so that it counts as correlated and its result is not reused.
				sub.Outer = append(slices.Clip(sub.Outer), s.NewColumn())
			}
			root.Estimate().Total += s.paths.MaxSeekPenalty(root, clause.IDSet(sub.Outer))
			if sub.Kind == expr.Any && len(sub.Outer) == 0 && len(q.Targets) == 1 {
				if k, known := s.estimator.Columns[q.Targets[0].ID]; known {
					k.InListRows = root.Estimate().Rows
					s.estimator.Columns[q.Targets[0].ID] = k
				}
			}
			p := &plan.Subplan{Root: root, Outer: sub.Outer}
			if s.Result.Subplans[sub] = p; s.workTableReads > reads {
				return true
			}
			if p.Set, failed = s.hashedSubplan(sub, root); failed != nil {
				return false
			}
			if p.Set == nil {
				return true
			}
			for _, l := range p.Set.Left { // these may have been optimized out of the subplan
				if failed = s.planSubplans(l); failed != nil {
					return false
				}
			}
		}
		return true
	})
	return failed
}

// prepareExpr prepares an expression for a plan node. It substitutes the columns of pulled-up subqueries and plans the
// remaining subqueries.
func (s *Search) prepareExpr(e expr.Expr) (expr.Expr, error) {
	if e == nil {
		return nil, nil
	}
	e = s.subqueries.Substitute(e)
	return e, s.planSubplans(e)
}

func (s *Search) prepareExprs(list []expr.Expr) ([]expr.Expr, error) {
	out := make([]expr.Expr, len(list))
	for i, e := range list {
		var err error
		if out[i], err = s.prepareExpr(e); err != nil {
			return nil, err
		}
	}
	return out, nil
}
