package plancache

import (
	"testing"

	"datapunk/catalog/desc"
	"datapunk/planner/plan"
)

func TestAccessPaths(t *testing.T) {
	table := &desc.Relation{OID: 1}
	seq, index := &plan.Scan{Table: table}, &plan.Scan{Table: table, Index: &desc.Relation{OID: 2}}
	limit := func(in plan.Node) plan.Node { return &plan.Limit{Unary: plan.Unary{Input: in}} }
	if !Equivalent(limit(seq), limit(seq)) || Equivalent(limit(seq), limit(index)) {
		t.Error("Equivalent ignores the access path")
	}
	seq.Estimate().Total = 500
	if got := WorstCost(&plan.Plan{Root: limit(seq)}); got != 500 {
		t.Errorf("WorstCost = %v, want that of the scan", got)
	}
	if ParamIndependent(&plan.Plan{Root: seq}) || !ParamIndependent(&plan.Plan{Root: &plan.Result{}}) {
		t.Error("a scan depends on its parameters, and a Result does not")
	}
}
