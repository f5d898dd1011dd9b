package session

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/stat"
	"datapunk/internal/knob"
	"datapunk/planner/cost"
	"datapunk/planner/search"
	"datapunk/server/tablestats"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types/vector"
)

// planning is what the settings tell the planner, read again when one has changed on which plans depend.
type planning struct {
	epoch    int // the session's, and one more
	options  search.Options
	generic  bool    // plan_cache_mode asks for plans that go by no values
	fraction float64 // of a cursor's rows that are wanted soon
	setup    float64 // the cost from which work is worth other goroutines
}

func (s *Session) planning() *planning {
	if s.plans.epoch == s.vars.Epoch()+1 {
		return &s.plans
	}
	s.plans = planning{epoch: s.vars.Epoch() + 1, generic: knob.PlanCacheMode.In(s) == "force_generic_plan", fraction: knob.CursorTupleFraction.In(s),
		setup: max(1, dear*knob.ParallelSetupCost.In(s)/1000),
		options: search.Options{Columnar: s.engine.Maintenance.HasSegments(s.current().columnar),
			NoHashJoin: !knob.EnableHashjoin.In(s), NoMergeJoin: !knob.EnableMergejoin.In(s), NoNestLoop: !knob.EnableNestloop.In(s),
			NoIndexScan: !knob.EnableIndexscan.In(s), NoIndexOnlyScan: !knob.EnableIndexonlyscan.In(s),
			NoBitmapScan: !knob.EnableBitmapscan.In(s), NoSeqScan: !knob.EnableSeqscan.In(s),
			NoSort: !knob.EnableSort.In(s), NoIncrementalSort: !knob.EnableIncrementalSort.In(s),
			NoHashAgg: !knob.EnableHashagg.In(s), NoMaterial: !knob.EnableMaterial.In(s), NoMemoize: !knob.EnableMemoize.In(s), NoTidScan: !knob.EnableTidscan.In(s), NoPruning: !knob.EnablePartitionPruning.In(s),
			NoGatherMerge: !knob.EnableGathermerge.In(s), NoParallelAppend: !knob.EnableParallelAppend.In(s), NoParallelHash: !knob.EnableParallelHash.In(s),
			PartitionJoin: knob.EnablePartitionwiseJoin.In(s), PartitionAggregate: knob.EnablePartitionwiseAggregate.In(s),
			Checks:        map[string]search.Checks{"on": search.ChecksOfAll, "off": search.ChecksOfNone}[knob.ConstraintExclusion.In(s)],
			CollapseLimit: s.collapseLimit(), FromLimit: s.fromLimit(), Rounds: knob.RecursiveWorktableFactor.In(s),
			Costs: cost.New(cost.Settings{
				SeqPage: knob.SeqPageCost.In(s), RandomPage: knob.RandomPageCost.In(s), Tuple: knob.CPUTupleCost.In(s),
				IndexTuple: knob.CPUIndexTupleCost.In(s), Operator: knob.CPUOperatorCost.In(s), Handed: knob.ParallelTupleCost.In(s),
				Cache: float64(knob.EffectiveCacheSize.In(s)) * tablestats.PageSize,
			}),
		}}
	return &s.plans
}

// maxExhaustive is how many relations can be ordered by looking at all their orders, whatever the settings ask for.
const maxExhaustive = 12

// collapseLimit is up to how many relations all orders are looked at: join_collapse_limit, or what geqo and geqo_threshold ask for.
// At their defaults the planner has a limit of its own.
func (s *Session) collapseLimit() int {
	switch {
	case knob.JoinCollapseLimit.In(s) != 8:
		return int(min(knob.JoinCollapseLimit.In(s), maxExhaustive))
	case !knob.Geqo.In(s):
		return maxExhaustive
	case knob.GeqoThreshold.In(s) != 12:
		return int(min(knob.GeqoThreshold.In(s)-1, maxExhaustive))
	}
	return 0
}

// fromLimit is from_collapse_limit, 0 at its default: then all subqueries that can be are taken apart.
func (s *Session) fromLimit() int {
	if knob.FromCollapseLimit.In(s) == 8 {
		return 0
	}
	return int(knob.FromCollapseLimit.In(s))
}

// planner makes a planner over a snapshot, as the session's settings say. It estimates by the
// values that parameters have now; a plan that is fixed is for these alone.
func (s *Session) planner(snapshot catalog.Snapshot, params []*vector.Vector, fixed bool) *search.Search {
	return search.New(snapshot, s.statistics(snapshot), s.planOptions(snapshot, params, fixed))
}

func (s *Session) planOptions(snapshot catalog.Snapshot, params []*vector.Vector, fixed bool) search.Options {
	now := s.planning()
	o := now.options
	if o.Generic = now.generic; !now.generic {
		o.Params, o.Fixed = params, fixed
	}
	o.Stored = func(text string, cols []logical.Col) (expr.Expr, error) {
		b := s.binder(text, snapshot, nil, false)
		b.Inline, b.AskLater = true, true
		return b.Stored(text, cols)
	}
	s.env.Functions = s.functions(snapshot) // estimates go by what operators say, users' too
	o.TempSchema, o.Rewritten, o.Env = s.temp.Find(snapshot.Schema), s.rewriting(snapshot), &s.env
	if snapshot.Count(desc.ClassOperator) > 0 { // of users, which the planner looks up
		env := s.env
		env.Functions, o.Env = s.functions(snapshot), &env
	}
	o.System, o.Snapshot = tables{s, snapshot}.rows, s.behind(snapshot)
	o.Keyed = func(rel *desc.Relation, common *stat.Column) *vector.Batch {
		if common.Keyed == nil || !s.seesAll(snapshot, rel) { // an estimate would leak the rows
			return nil
		}
		return s.engine.tables.CommonRows(s.engine.Context, snapshot, rel, common)
	}
	return o
}
