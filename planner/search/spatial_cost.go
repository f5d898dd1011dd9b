package search

import (
	"datapunk/planner/estimate"
	"datapunk/sql/expr"
)

// What a spatial function costs, in simple conditions: for a call, and for a byte of the shapes that it has to walk.
const spatialCall, spatialByte = 15, 0.1

// spatialTests returns the cost of the spatial predicates in some conditions for one row. Bounding boxes decide most of them.
func (s *Search) spatialTests(conds []expr.Expr) (total float64) {
	for _, c := range conds {
		if call, ok := c.(*expr.Call); ok {
			if _, spatial := estimate.Spatial(call); spatial {
				total += spatialCall * s.cost.FilterRow
			}
		}
	}
	return total
}

// distanceCost returns the cost of an extension's distance operator for one row.
func (s *Search) distanceCost(distance expr.Expr) float64 {
	call, ok := distance.(*expr.Call)
	if !ok || call.Func.Library == "" {
		return 0
	}
	columns, width := map[expr.ColumnID]bool{}, 0.0
	expr.Columns(call, columns)
	for id := range columns {
		if stats := s.columns[id].Stats; stats != nil {
			width = max(width, stats.Width)
		}
	}
	return (spatialCall + spatialByte*width) * s.cost.FilterRow
}
