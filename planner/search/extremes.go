package search

import (
	"datapunk/catalog/desc"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
)

// extremes tells the scan below an aggregation if nothing but the least and the greatest values of its columns are asked for.
func extremes(n *plan.Aggregate) {
	scan, ok := n.Input.(*plan.Scan)
	if !ok || len(n.Keys) > 0 || len(n.Extra) > 0 || len(scan.Filter) > 0 || len(n.Calls) == 0 {
		return
	}
	for _, c := range n.Calls {
		if c.Func.OID >= desc.FirstUser || c.Func.Name != "min" && c.Func.Name != "max" || c.Filter != nil || len(c.Order) > 0 {
			return
		}
		if _, plain := c.Args[0].(*expr.Column); !plain {
			return
		}
	}
	scan.Extremes = true
}
