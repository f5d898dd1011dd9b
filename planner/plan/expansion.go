package plan

import (
	"slices"

	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// BatchedSet returns the only set-returning call of a projection, if it may be run for a batch of input rows at a time. Otherwise it
// returns nil.
func (n *Project) BatchedSet() *expr.Call {
	var calls []*expr.Call
	for _, e := range n.Exprs {
		expr.Walk(e, func(e expr.Expr) bool {
			if c, ok := e.(*expr.Call); ok && c.Func.ReturnsSet {
				calls = append(calls, c)
			}
			return true
		})
	}
	if len(calls) != 1 || !batchable(calls[0]) || !Effects(n).Pure() {
		return nil
	}
	return calls[0]
}

// BatchedSet is the like for a lateral join with a function in FROM, such as unnest. It returns the join's right side, or nil.
func (n *Join) BatchedSet() *FunctionScan {
	right, ok := n.Right.(*FunctionScan)
	if !ok || n.Method != NestLoop || len(n.Params) == 0 || len(right.Calls) != 1 || slices.ContainsFunc(right.Filter, expr.HasSubquery) {
		return nil
	}
	call, ok := right.Calls[0].Expr.(*expr.Call)
	unconditional := len(n.On)+len(right.Filter) == 0
	if ok && batchable(call) && (n.Kind == logical.Inner || n.Kind == logical.Left && unconditional) && Effects(n).Pure() {
		return right
	}
	return nil
}

func batchable(c *expr.Call) bool {
	return c.Func.ReturnsSet && c.Func.IsBuiltin() && !expr.HasSubquery(c)
}
