package search

import (
	"math"
	"slices"

	"datapunk/planner/plan"
	"datapunk/planner/rewrite"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// tableRows is how many rows XMLTABLE is thought to give.
const tableRows = 100

// functionScan reads functions in FROM.
func (s *Search) functionScan(f *logical.FunctionRef, conds []expr.Expr) (plan.Node, error) {
	if x, ok := f.Calls[0].Expr.(*expr.FileRows); ok && len(f.Calls) == 1 && !f.Ordinality {
		return s.fileScan(f, x, conds)
	}
	n := &plan.FunctionScan{Alias: f.Alias, Ordinality: f.Ordinality, Filter: conds}
	rows := 1.0
	for _, c := range f.Calls {
		e, err := s.expression(c.Expr)
		if err != nil {
			return nil, err
		}
		n.Calls = append(n.Calls, logical.FunctionCall{Expr: e, Columns: c.Columns, Defined: c.Defined})
		if call, ok := e.(*expr.Call); ok && call.Func.ReturnsSet {
			rows = math.Max(rows, s.setRows(call))
		} else if name, _ := expr.TableFunction(e); name != "" {
			rows = tableRows
		} else if x, ok := e.(*expr.FileRows); ok {
			rows = math.Max(rows, s.fileRows(x))
		}
	}
	for _, c := range f.Cols {
		n.Out = append(n.Out, column(c))
	}
	est := plan.Estimate{Rows: rows, Total: rows * s.cost.FunctionRow}
	for _, c := range conds {
		est.Rows *= s.share(c)
	}
	est.Rows = math.Max(1, est.Rows)
	n.Est = est
	return n, nil
}

// setRows guesses how many rows a set-returning call gives: as many as its constants and parameters say, else what its
// definition does.
func (s *Search) setRows(call *expr.Call) float64 {
	args := slices.Clone(s.valued(call.Args))
	for i, a := range args {
		args[i] = s.fold(a)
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
				return math.Max(1, float64(elements(args[0])))
			}
		}
	}
	return math.Max(1, float64(call.Func.Rows))
}
