package session

import (
	"context"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/pgerr"
	"datapunk/planner/plan"
	"datapunk/server/planshape"
	"datapunk/types/vector"
)

// A statement whose parameters may decide which conditions it has is planned for the values of each run (search.Custom). Often
// that gains nothing: UPDATE t SET a = coalesce($1, a) WHERE id = $2. So after a few runs it is planned for any values, as in
// PostgreSQL, and that plan is kept if it loses less than planning takes.

const (
	fewCustoms = 5
	// planCost is about what it takes to plan a small statement, in µs. Beside a run of dearRun it does not matter.
	planCost, dearRun = 50, 1000
)

// customs are the plans that a statement got for the values of single runs.
type customs struct {
	runs    int
	cost    float64 // their mean, in which the latest count most
	next    int     // runs at which a plan for any values is tried again
	refused bool    // such a plan has turned out slow
}

func (c *customs) add(p *plan.Plan) {
	c.runs++
	c.cost += (p.Root.Estimate().Total - c.cost) / float64(min(c.runs, 2*fewCustoms))
}

func (c *customs) due() bool {
	return !c.refused && c.runs >= max(fewCustoms, c.next) && c.cost < dearRun
}

// generic plans a statement for any values. It keeps the plan, unless those for the values are better.
func (s *Session) generic(ctx context.Context, p *Prepared, node *pg.Node, params []*vector.Vector) error {
	blind := p.trial()
	blind.anyValues = true
	x, err := s.prepareIn(ctx, blind, node, params)
	// Only the values tell which index ON CONFLICT means, or keep the plan below datapunk.max_plan_cost.
	if pgerr.Is(err, pgerr.InvalidColumnReference) || pgerr.Is(err, pgerr.ConfigurationLimitExceeded) {
		p.customs.refused = true
		return nil
	}
	if err != nil {
		return err
	}
	defer x.close()
	if x.ruled != nil || x.plan.Fixed || s.behind(x.catalog) != 0 || planshape.WorstCost(x.plan) > p.customs.cost+planCost {
		p.customs.next = 16 * p.customs.runs
	} else {
		s.keepPlan(p, x.plan, x.result.query, x.catalog)
	}
	return nil
}
