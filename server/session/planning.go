package session

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/stat"
	"datapunk/internal/optimization"
	"datapunk/internal/setting"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/planner/search"
	"datapunk/server/cluster/follower"
	"datapunk/server/runtime/systable"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types/vector"
)

// planning caches the planner's settings. It is rebuilt when a setting that affects plans changes.
type planning struct {
	epoch    int // the settings' epoch plus 1
	options  search.Options
	generic  bool    // plan_cache_mode forces generic plans
	fraction float64 // cursor_tuple_fraction
	setup    float64 // the cost above which parallel workers pay off
}

func (s *Session) planning() *planning {
	if s.plans.epoch == s.vars.Epoch()+1 {
		return &s.plans
	}
	s.plans = planning{epoch: s.vars.Epoch() + 1, generic: setting.PlanCacheMode.In(s) == "force_generic_plan", fraction: setting.CursorTupleFraction.In(s),
		setup:   max(1, threshold.ParallelCost*setting.ParallelSetupCost.In(s)/1000),
		options: s.vars.PlannerOptions()}
	s.plans.options.Columnar = s.engine.Maintenance.HasSegments(s.current().columnar, func() kv.Txn { return s.env.Txn })
	s.plans.options.UseInvisible = s.usesInvisibleIndexes()
	return &s.plans
}

// planner returns a planner for a snapshot under the session's settings. Estimates use the current parameter values. If fixed
// is set, the plan is valid only for those values.
func (s *Session) planner(snapshot catalog.Snapshot, params []*vector.Vector, fixed bool) *search.Search {
	return search.New(snapshot, s.statistics(snapshot), s.planOptions(snapshot, params, fixed))
}

func (s *Session) planOptions(snapshot catalog.Snapshot, params []*vector.Vector, fixed bool) search.Options {
	now := s.planning()
	o := now.options
	o.Misplaced = s.engine.Maintenance.Misplaced
	if o.Disabled = s.env.Eval.Switches.Disabled; o.Disabled.Has(optimization.ColumnSegments) {
		o.Columnar = nil
	}
	if o.Generic = now.generic; !now.generic {
		o.Params, o.Fixed = params, fixed
	}
	o.Stored = func(text string, cols []logical.Col) (expr.Expr, error) {
		b := s.binder(text, snapshot, nil, false)
		b.Inline, b.DeferExecuteChecks = true, true
		return b.Stored(text, cols)
	}
	s.env.Eval.Functions = s.functions(snapshot) // estimates depend on operators, including user-defined ones
	o.TempSchema, o.Rewritten, o.Env = s.temp.Find(snapshot.Schema), s.current().stages.Rewriting(&s.envs.explain, snapshot), &s.env.Eval
	if snapshot.Count(desc.ClassOperator) > 0 { // the planner looks up user-defined operators
		env := s.env.Eval
		env.Functions, o.Env = s.functions(snapshot), &env
	}
	o.System, o.Snapshot = systable.New(&s.envs.systable, snapshot, nil).Estimate, s.outdatedSnapshot(snapshot)
	if then := s.catalogAtSnapshot(); o.Snapshot != 0 && then != nil {
		o.Hidden = func(index *desc.Relation) bool { return follower.BuiltAfter(then, index) }
	}
	if withholds := s.engine.Maintenance.WithholdsIndex; withholds != nil {
		hidden := o.Hidden
		o.Hidden = func(index *desc.Relation) bool { return withholds(snapshot, index) || hidden != nil && hidden(index) }
	}
	o.Keyed = func(rel *desc.Relation, common *stat.Column) *vector.Batch {
		if common.Keyed == nil || !privilege.ReadsAll(snapshot, s.env.User.OID, rel) { // an estimate would leak the rows
			return nil
		}
		return s.engine.tables.CommonRows(s.engine.Context, snapshot, rel, common)
	}
	return o
}

// steer implements hinting.Env.Steer.
func (s *Session) steer(a *plan.Asked) {
	a.Gather, a.Setup, a.Rows = s.current().gather, s.planning().setup, !s.current().columnar
}
