package search

import (
	"datapunk/catalog/stat"
	"datapunk/planner/estimate"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// fileRows is about how many rows files have.
func (s *Search) fileRows(x *expr.FileRows) float64 {
	if x.Found { // the files may have other columns the next time
		s.plan.Fixed = true
	}
	if x.Rows > 0 {
		return x.Rows
	}
	return tableRows
}

// fileScan reads the columns of files that the query needs, and tells the reader what it looks for.
func (s *Search) fileScan(f *logical.FunctionRef, x *expr.FileRows, conds []expr.Expr) (plan.Node, error) {
	e, err := s.expression(x)
	if err != nil {
		return nil, err
	}
	n := &plan.FileScan{Rows: e.(*expr.FileRows), Alias: f.Alias, Filter: conds}
	own, rows := map[expr.ColumnID]bool{}, s.fileRows(x)
	for i, c := range f.Cols {
		if i < len(x.Distinct) && x.Distinct[i] > 0 {
			s.columns[c.ID] = estimate.Column{Rows: rows, Stats: &stat.Column{Distinct: x.Distinct[i]}, ID: c.ID}
		}
		if own[c.ID] = true; s.needed[c.ID] {
			n.Out, n.Places = append(n.Out, column(c)), append(n.Places, i)
		}
	}
	for i, c := range n.Out {
		n.Told = append(n.Told, pushable(c, n.Places[i], conds, own)...)
	}
	n.Est = plan.Estimate{Rows: s.selected(rows, conds), Total: rows * (s.cost.ScanRow + float64(len(conds))*s.cost.FilterRow)}
	return n, nil
}
