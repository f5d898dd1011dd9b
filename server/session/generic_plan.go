package session

import (
	"context"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/pgerr"
	"datapunk/server/session/plancache"
	"datapunk/types/vector"
)

// generic builds a generic plan for a statement, and caches it unless the custom plans are better.
func (s *Session) generic(ctx context.Context, p *Prepared, node *pg.Node, params []*vector.Vector) error {
	defer s.recordReads().end()
	blind := p.trial()
	blind.anyValues = true
	x, err := s.prepareIn(ctx, blind, node, params)
	// The parameter values may be needed to infer the index of ON CONFLICT, or to stay below datapunk.max_plan_cost.
	if pgerr.Is(err, pgerr.InvalidColumnReference) || pgerr.Is(err, pgerr.ConfigurationLimitExceeded) {
		p.customs.Refused = true
		return nil
	}
	if err != nil {
		return err
	}
	defer x.close()
	if x.ruled != nil || x.plan.Fixed || s.outdatedSnapshot(x.catalog) != 0 || p.customs.Beat(plancache.WorstCost(x.plan)) {
		p.customs.Postpone()
	} else {
		s.keepPlan(p, x.plan, x.result.query, x.catalog)
	}
	return nil
}
