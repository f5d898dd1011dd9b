package session

import (
	"context"

	"datapunk/catalog"
	"datapunk/ext/engine/whatif"
	"datapunk/internal/pgerr"
	"datapunk/planner/plan"
	"datapunk/server/command/simulate"
	"datapunk/types/vector"
)

func (s *Session) usesInvisibleIndexes() bool { return s.Setting(whatif.UseInvisible) == "on" }

// assumedCatalog returns the catalog to plan with, which under EXPLAIN may have hypothetical indexes.
func (s *Session) assumedCatalog(of *Prepared, real catalog.Snapshot) (_ catalog.Snapshot, hypothetical bool) {
	if of.idle && of.explained != nil {
		if a, ok := s.extensions().states.Find(whatif.StateName).(whatif.Assumptions); ok {
			if assumed := a.Apply(real); assumed != nil {
				return assumed, true
			}
		}
	}
	return real, false
}

// explainOnly returns an execution for a plan whose operators cannot be built.
func (s *Session) explainOnly(ctx context.Context, snapshot catalog.Snapshot, p *plan.Plan, params []*vector.Vector) (*execution, error) {
	x, err := s.execute(ctx, snapshot, &plan.Plan{Root: &plan.Result{}}, params, nil)
	if err == nil {
		x.plan, x.planned, x.unreadable = p, s.engine.Now(), pgerr.Unsupported("executing a hypothetical plan")
	}
	return x, err
}

// NodeContext is for work that outlives the statement.
func (x extSession) NodeContext() context.Context { return x.s.engine.Context }

func (x extSession) WhatIf() whatif.Session { return simulate.WhatIf(&x.s.envs.simulate) }
