package search

import (
	"datapunk/planner/estimate"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
)

// spared is what the sets of a table's conditions would take less if a hash join knew the rows on the other side, and a nested loop
// does not.
func (s *Search) spared(conds, on []expr.Expr, rows float64, others, own map[expr.ColumnID]bool) (cost float64) {
	for _, c := range conds {
		expr.Walk(c, func(e expr.Expr) bool {
			sub, ok := e.(*expr.Subquery)
			if !ok || s.plan.Subplans[sub] == nil || s.plan.Subplans[sub].Set == nil {
				return true
			}
			set := s.plan.Subplans[sub].Set
			share := 1.0
			for _, l := range set.Left {
				column, ok := l.(*expr.Column)
				if !ok {
					continue
				}
				for _, eq := range on {
					_, _, mine, ok := equality(eq, others, own)
					if known, there := s.columns[column.ID]; ok && there && expr.Equal(mine, column) {
						share = min(share, rows/max(estimate.Distinct(known), 1))
					}
				}
			}
			runs := rows * s.plan.Subplans[sub].Root.Estimate().Total // few of them need no set
			cost += min(runs, max(0, (set.Root.Estimate().Total-plan.ScanCost(set.Root))*(1-share)))
			return true
		})
	}
	return cost
}
