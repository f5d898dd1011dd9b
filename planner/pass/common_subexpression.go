package pass

import (
	"slices"

	"datapunk/internal/threshold"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/function"
)

// maxSubexpressions bounds the calls of one node that are compared with each other.
const maxSubexpressions = 200

// commonSubexpressions computes an expensive call once, in a projection below, if a projection or aggregation has it several
// times. Only calls that are evaluated for every row count, so no new error can arise.
func (x *Context) commonSubexpressions() {
	walkOnce(x.readOnly().once, func(node plan.Node) {
		if len(node.Inputs()) != 1 || node.Inputs()[0].Estimate().Rows < threshold.MinCommonSubexpressionRows {
			return
		}
		switch n := node.(type) {
		case *plan.Project:
			if !n.Sets && repeatable(n) {
				if replace := x.computeBelow(&n.Unary, n.Exprs); replace != nil {
					n.Exprs = rewriteAll(n.Exprs, replace)
				}
			}
		case *plan.Aggregate:
			unconditional := slices.Clone(n.Keys)
			for _, c := range n.Calls {
				if len(c.Direct) > 0 { // these refer to the keys
					return
				} else if c.Filter == nil {
					unconditional = append(unconditional, c.Args...)
				}
			}
			if len(n.Sorted) == 0 && repeatable(n) {
				if replace := x.computeBelow(&n.Unary, unconditional); replace != nil {
					n.Keys, n.Dependent, n.Calls = rewriteAll(n.Keys, replace), rewriteAll(n.Dependent, replace), rewriteAll(n.Calls, replace)
				}
			}
		}
	})
}

// computeBelow adds the repeated calls of some expressions to the input of a node. It returns the function that replaces them by
// their columns, or nil if there is none.
func (x *Context) computeBelow(n *plan.Unary, list []expr.Expr) (replace func(expr.Expr) expr.Expr) {
	common := repeatedCalls(list)
	if len(common) == 0 {
		return nil
	}
	below := &plan.Project{Unary: plan.Unary{Input: n.Input}}
	below.Out, below.Est = slices.Clone(n.Input.Output()), *n.Input.Estimate()
	for _, c := range below.Out {
		below.Exprs = append(below.Exprs, &expr.Column{Typing: c.Typing, ID: c.ID, Name: c.Name})
	}
	first := len(below.Out)
	for _, e := range common {
		below.Out = append(below.Out, plan.Column{ID: x.NewColumn(), Typing: expr.Typing{T: e.Type(), M: e.Mod(), C: e.Collation()}})
	}
	below.Exprs, n.Input = append(below.Exprs, common...), below
	return func(e expr.Expr) expr.Expr {
		if at := indexOf(common, e); at >= 0 {
			return &expr.Column{Typing: below.Out[first+at].Typing, ID: below.Out[first+at].ID}
		}
		return nil
	}
}

// repeatedCalls returns the largest expensive calls and casts that occur several times outside of conditional expressions.
func repeatedCalls(list []expr.Expr) (repeated []expr.Expr) {
	var seen []expr.Expr
	visit := func(e expr.Expr) bool {
		call, isCall := e.(*expr.Call)
		if isCall && (call.Func.Impl == nil || call.Func == expr.Masked) || !isCall && !expr.Is[*expr.Cast](e) || len(seen) == maxSubexpressions {
			return false
		} else if indexOf(seen, e) < 0 {
			seen = append(seen, e)
			return true
		}
		if indexOf(repeated, e) < 0 && expensiveCalls(e) > 0 && expr.Contains(e, expr.Is[*expr.Column]) && !expr.Contains(e, expr.Is[*expr.CaseValue]) &&
			!expr.Calls(e, func(f *function.Func) bool { return f.Volatility == function.Volatile }) {
			repeated = append(repeated, e)
		}
		return false
	}
	for _, e := range list {
		expr.Walk(e, visit)
	}
	return repeated
}

func indexOf(list []expr.Expr, e expr.Expr) int {
	return slices.IndexFunc(list, func(other expr.Expr) bool { return expr.Equal(other, e) })
}

// rewriteAll returns a copy of a list in which expr.RewriteDown has replaced nodes.
func rewriteAll[E expr.Expr](list []E, replace func(expr.Expr) expr.Expr) []E {
	list = slices.Clone(list)
	for i, e := range list {
		list[i], _ = expr.RewriteDown(e, replace).(E)
	}
	return list
}
