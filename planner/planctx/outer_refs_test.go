package planctx

import (
	"testing"

	"datapunk/planner/plan"
	"datapunk/sql/expr"
)

// The columns of many inputs are found in one set, without asking each input again.
func TestProducedBy(t *testing.T) {
	const n = 100
	ctx := &Context{outputs: map[plan.Node]map[expr.ColumnID]bool{}}
	var inputs []plan.Node
	for i := range expr.ColumnID(n) {
		inputs = append(inputs, &plan.Result{Base: plan.Base{Out: []plan.Column{{ID: i + 1}}}})
	}
	produced := ctx.producedBy(inputs)
	clear(ctx.outputs)
	if !produced(1) || !produced(n) || produced(n+1) || len(ctx.outputs) > 0 {
		t.Errorf("%v, %v, %v after asking %d inputs", produced(1), produced(n), produced(n+1), len(ctx.outputs))
	}
}
