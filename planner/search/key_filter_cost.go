package search

import (
	"slices"

	"datapunk/planner/cost"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// A hash join gives the keys of its build side to the scan that it probes with. A scan of column segments tests integer keys with SIMD,
// and decodes its other columns only for the rows that pass. So such a join may cost less than the scan alone.

// minFilteredRows is the size of a table below which its scan costs mostly the start.
const minFilteredRows = 8192

// columnScan reports whether a node reads a whole table from its segments. It returns the cost of testing a key filter on all rows.
func (s *Search) columnScan(n plan.Node) (least float64, ok bool) {
	scan, ok := n.(*plan.Scan)
	if !ok || scan.Index != nil || scan.Ref == nil || len(scan.Out) == 0 {
		return 0, false
	}
	rows := s.columns[scan.Out[0].ID].Rows
	if rows < minFilteredRows || scan.Est.Total >= cost.Disabled || !s.byColumns(scan.Ref) {
		return 0, false
	}
	return min(s.cost.KeyFilter(rows), scan.Est.Total), true
}

// vectorizedSaving is what a hash join of so many result rows, and its probe side, cost less than in general.
func (s *Search) vectorizedSaving(probe plan.Node, keys []expr.Expr, kind logical.JoinKind, rows float64) float64 {
	least, ok := s.columnScan(probe)
	if !ok || kind != logical.Inner && kind != logical.Semi || !slices.ContainsFunc(keys, integerColumn) {
		return 0
	}
	scan := probe.Estimate()
	kept := min(rows/max(scan.Rows, 1), 1)
	decoded := min(sparseReadFactor*kept, 1)
	return (1-decoded)*(scan.Total-least) + scan.Rows*((1-kept)*s.cost.NarrowRow+kept*s.cost.HashProbe/2)
}

// sparseReadFactor is how much more it costs to decode a value alone than with all its neighbours.
const sparseReadFactor = 4

func integerColumn(e expr.Expr) bool {
	_, ok := e.(*expr.Column)
	return ok && (e.Type().Phys == types.Int16 || e.Type().Phys == types.Int32 || e.Type().Phys == types.Int64)
}
