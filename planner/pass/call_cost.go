package pass

import (
	"slices"

	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
)

// expensiveCallCost is the approximate cost of a call that expensiveCalls counts.
const expensiveCallCost = 0.1 // µs

// addCallCosts sets Estimate.CallCost in a tree.
func (x *Context) addCallCosts(n plan.Node) {
	rows, below, calls := n.Estimate().Rows, 0.0, 0
	for _, in := range n.Inputs() {
		x.addCallCosts(in)
		rows, below = max(rows, in.Estimate().Rows), below+in.Estimate().CallCost
	}
	plan.Expressions(n, func(e expr.Expr) { calls += expensiveCalls(e) })
	if scan, ok := n.(*plan.Scan); ok && calls > 0 && scan.Index == nil && scan.Bitmap == nil {
		rows = x.TableRows(scan.Table)
	}
	n.Estimate().CallCost = below + rows*expensiveCallCost*float64(calls)
}

// expensiveCalls counts the calls that handle variable-length values, need the time zone or have no kernel for batches.
func expensiveCalls(e expr.Expr) (n int) {
	long := func(e expr.Expr) bool { return e.Type().Phys == types.Bytes }
	expr.Walk(e, func(e expr.Expr) bool {
		expensive := false
		switch c := e.(type) {
		case *expr.Cast:
			expensive = c.Method == expr.ByIO
		case *expr.Call:
			expensive = long(c) || slices.ContainsFunc(c.Args, long) || c.Func.Volatility == function.Stable && len(c.Args) > 0 ||
				c.Func.Impl != nil && c.Func.Impl.RowWise
		}
		if expensive {
			n++
		}
		return true
	})
	return n
}
