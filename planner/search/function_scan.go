package search

import (
	"math"
	"slices"

	"datapunk/catalog/stat"
	"datapunk/planner/accesspath"
	"datapunk/planner/clause"
	"datapunk/planner/estimate"
	"datapunk/planner/plan"
	"datapunk/planner/rewrite"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// fileRows estimates the number of rows in files.
func (s *Search) fileRows(x *expr.FileRows) float64 {
	if x.Found { // the files may have other columns at the next execution
		s.Result.Fixed = true
	}
	if x.Rows > 0 {
		return x.Rows
	}
	return defaultTableRows
}

// fileScan reads the needed columns of files, and pushes simple comparisons down to the reader.
func (s *Search) fileScan(f *logical.FunctionRef, x *expr.FileRows, conds []expr.Expr) (plan.Node, error) {
	e, err := s.prepareExpr(x)
	if err != nil {
		return nil, err
	}
	n := &plan.FileScan{Rows: e.(*expr.FileRows), Alias: f.Alias, Filter: conds}
	own, rows := map[expr.ColumnID]bool{}, s.fileRows(x)
	for i, c := range f.Cols {
		if i < len(x.Distinct) && x.Distinct[i] > 0 {
			s.estimator.Columns[c.ID] = estimate.Column{Rows: rows, Stats: &stat.Column{Distinct: x.Distinct[i]},
				ID: c.ID}
		}
		if own[c.ID] = true; s.Needed[c.ID] {
			n.Out, n.Positions = append(n.Out, clause.PlanColumn(c)), append(n.Positions, i)
		}
	}
	for i, c := range n.Out {
		n.Pushed = append(n.Pushed, accesspath.Pushable(c, n.Positions[i], conds, own)...)
	}
	n.Est = plan.Estimate{Rows: s.estimator.RowsAfter(rows, conds),
		Total: rows * (s.Cost.ScanRow + float64(len(conds))*s.Cost.FilterRow)}
	return n, nil
}

// defaultTableRows is the estimated cardinality of XMLTABLE, JSON_TABLE and files of unknown size.
const defaultTableRows = 100

// functionScan plans functions in FROM.
func (s *Search) functionScan(f *logical.FunctionRef, conds []expr.Expr) (plan.Node, error) {
	if x, ok := f.Calls[0].Expr.(*expr.FileRows); ok && len(f.Calls) == 1 && !f.Ordinality {
		return s.fileScan(f, x, conds)
	}
	n := &plan.FunctionScan{Alias: f.Alias, Ordinality: f.Ordinality, Filter: conds}
	rows := 1.0
	for _, c := range f.Calls {
		e, err := s.prepareExpr(c.Expr)
		if err != nil {
			return nil, err
		}
		n.Calls = append(n.Calls, logical.FunctionCall{Expr: e, Columns: c.Columns, Defined: c.Defined})
		if call, ok := e.(*expr.Call); ok && call.Func.ReturnsSet {
			rows = math.Max(rows, s.functionRows(call))
		} else if name, _ := expr.TableFunction(e); name != "" {
			rows = defaultTableRows
		} else if x, ok := e.(*expr.FileRows); ok {
			rows = math.Max(rows, s.fileRows(x))
		}
	}
	for _, c := range f.Cols {
		n.Out = append(n.Out, clause.PlanColumn(c))
	}
	est := plan.Estimate{Rows: rows, Total: rows * s.Cost.FunctionRow}
	for _, c := range conds {
		est.Rows *= s.estimator.Selectivity(c)
	}
	est.Rows = math.Max(1, est.Rows)
	n.Est = est
	return n, nil
}

// The typical number of columns in a key, and of levels in a tree of partitions. Higher estimates would make a query about one table
// scan whole catalogs.
const keyColumns, partitionLevels = 2, 2

// functionRows estimates the rows of a set-returning call from its constant arguments, or else from its definition.
func (s *Search) functionRows(call *expr.Call) float64 {
	args := slices.Clone(s.estimator.InlineParams(call.Args))
	for i, a := range args {
		args[i] = s.Fold(a)
	}
	switch {
	case call.Func.Name == "generate_series" && len(args) >= 2:
		low, ok1 := rewrite.IntLiteral(args[0])
		high, ok2 := rewrite.IntLiteral(args[1])
		step, ok3 := 1.0, true
		if len(args) > 2 {
			step, ok3 = rewrite.IntLiteral(args[2])
		}
		if ok1 && ok2 && ok3 && step != 0 {
			return math.Max(1, math.Floor((high-low)/step)+1)
		}
	case call.Func.Name == "unnest" && len(args) == 1:
		switch args[0].(type) {
		case *expr.Array, *expr.Const:
			if args[0].Type().Root().IsArray() {
				return math.Max(1, float64(clause.ArrayLength(args[0])))
			}
		default:
			if elem := args[0].Type().Root().Elem; s.ReadsCatalogs && elem == types.Int2 { // such as conkey or indkey
				return keyColumns
			}
		}
	case call.Func.Name == "pg_partition_ancestors":
		return partitionLevels
	}
	return math.Max(1, float64(call.Func.Rows))
}
