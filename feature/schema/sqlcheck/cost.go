package sqlcheck

import (
	"slices"

	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/planner/cost"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
)

// comparableCost returns a plan's cost without penalties. Any role can lower an estimate by cost settings or hints, so the plan
// without those is a lower bound.
func comparableCost(s ext.Session, p ext.Planning, made *plan.Plan) (float64, error) {
	own, penalized := unpenalizedCost(made)
	planner, ok := s.(engine.Planner)
	if !ok || !penalized && p.Hints == nil && planner.DefaultCosts() {
		return own, nil
	}
	standard, err := planner.PlanWithDefaults(p)
	if err != nil {
		return 0, err
	}
	return max(own, totalCost(standard)), nil
}

// totalCost returns the cost of the most expensive part of a plan. That of the root leaves out WITH queries and most subqueries.
func totalCost(p *plan.Plan) float64 {
	c := coster{p, map[*expr.Subquery]float64{}}
	total := c.tree(p.Root, 1)
	for _, cte := range p.CTEs {
		total = max(total, c.tree(cte.Root, 1))
	}
	return total
}

type coster struct {
	plan *plan.Plan
	once map[*expr.Subquery]float64 // memoizes the cost of one run
}

// tree returns the cost of a fraction of a tree's rows, or that of its most expensive subquery.
func (c coster) tree(root plan.Node, fraction float64) float64 {
	e := root.Estimate()
	return max(e.Startup+fraction*(e.Total-e.Startup), c.subqueries(root, fraction))
}

func (c coster) subqueries(n plan.Node, fraction float64) (highest float64) {
	rows := max(fraction*n.Estimate().Rows, 1) // filters, aggregates and sorts evaluate their expressions for each input row
	for _, input := range n.Inputs() {
		if input == nil {
			continue
		}
		read := fraction
		if _, ok := n.(*plan.Limit); ok {
			read *= min(n.Estimate().Rows/max(input.Estimate().Rows, 1), 1)
		} else if n.Estimate().Startup >= input.Estimate().Total { // a blocking operator
			read = 1
		}
		highest = max(highest, c.subqueries(input, read))
		rows = max(rows, read*input.Estimate().Rows)
	}
	plan.Expressions(n, func(e expr.Expr) {
		expr.Walk(e, func(e expr.Expr) bool {
			if sub, ok := e.(*expr.Subquery); ok && c.plan.Subplans[sub] != nil {
				highest = max(highest, c.subquery(sub, rows))
			}
			return true
		})
	})
	return highest
}

// subquery returns the cost of evaluating a subquery for some rows.
func (c coster) subquery(sub *expr.Subquery, rows float64) float64 {
	p := c.plan.Subplans[sub]
	if _, known := c.once[sub]; !known {
		fraction := 1.0
		if sub.Kind == expr.Exists {
			fraction /= max(p.Root.Estimate().Rows, 1)
		}
		c.once[sub] = c.tree(p.Root, fraction)
	}
	switch {
	case len(p.Outer) == 0:
		return c.once[sub]
	case p.Set != nil:
		return min(rows*c.once[sub], c.tree(p.Set.Root, 1))
	}
	return rows * c.once[sub]
}

// unpenalizedCost subtracts the penalties of disabled methods. It returns 0 where a LIMIT or a loop has scaled one by a fraction, which
// leaves a remainder beyond any plausible cost.
func unpenalizedCost(p *plan.Plan) (total float64, penalized bool) {
	scaled := false
	for _, tree := range p.Trees() {
		plan.Walk(tree, func(n plan.Node) {
			penalized = penalized || n.Estimate().Total >= cost.Disabled
			scaled = scaled || slices.ContainsFunc(n.Inputs(), func(input plan.Node) bool {
				return input != nil && input.Estimate().Total > n.Estimate().Total
			})
		})
	}
	switch work := p.Root.Estimate().Work(); {
	case !penalized:
		return totalCost(p), false
	case scaled || len(p.Trees()) > 1 || work > cost.Disabled/1e4:
		return 0, true
	default:
		return work, true
	}
}
