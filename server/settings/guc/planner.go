package guc

import (
	"datapunk/internal/setting"
	"datapunk/planner/cost"
	"datapunk/planner/planctx"
	"datapunk/planner/search"
	"datapunk/server/monitor/tablestats"
)

// maxExhaustive caps the number of relations in an exhaustive join search.
const maxExhaustive = 12

// collapseLimit returns the limit of the exhaustive join search from join_collapse_limit, geqo and geqo_threshold; 0 at their
// defaults.
func (g *Values) collapseLimit() int {
	switch {
	case setting.JoinCollapseLimit.In(g) != 8:
		return int(min(setting.JoinCollapseLimit.In(g), maxExhaustive))
	case !setting.Geqo.In(g):
		return maxExhaustive
	case setting.GeqoThreshold.In(g) != 12:
		return int(min(setting.GeqoThreshold.In(g)-1, maxExhaustive))
	}
	return 0
}

// fromLimit returns from_collapse_limit; 0 at its default, which flattens all possible subqueries.
func (g *Values) fromLimit() int {
	if setting.FromCollapseLimit.In(g) == 8 {
		return 0
	}
	return int(setting.FromCollapseLimit.In(g))
}

// PlannerOptions returns the planner options that the settings determine.
func (g *Values) PlannerOptions() search.Options {
	return search.Options{
		NoHashJoin: !setting.EnableHashjoin.In(g), NoMergeJoin: !setting.EnableMergejoin.In(g), NoNestLoop: !setting.EnableNestloop.In(g),
		NoIndexScan: !setting.EnableIndexscan.In(g), NoIndexOnlyScan: !setting.EnableIndexonlyscan.In(g),
		NoBitmapScan: !setting.EnableBitmapscan.In(g), NoSeqScan: !setting.EnableSeqscan.In(g),
		NoSort: !setting.EnableSort.In(g), NoIncrementalSort: !setting.EnableIncrementalSort.In(g),
		NoHashAgg: !setting.EnableHashagg.In(g), NoMaterial: !setting.EnableMaterial.In(g), NoMemoize: !setting.EnableMemoize.In(g), NoTidScan: !setting.EnableTidscan.In(g), NoPruning: !setting.EnablePartitionPruning.In(g),
		NoGatherMerge: !setting.EnableGathermerge.In(g), NoParallelAppend: !setting.EnableParallelAppend.In(g), NoParallelHash: !setting.EnableParallelHash.In(g),
		PartitionJoin: setting.EnablePartitionwiseJoin.In(g), PartitionAggregate: setting.EnablePartitionwiseAggregate.In(g),
		Checks:        map[string]planctx.ConstraintExclusion{"on": planctx.ExcludeAll, "off": planctx.ExcludeNone}[setting.ConstraintExclusion.In(g)],
		CollapseLimit: g.collapseLimit(), FromLimit: g.fromLimit(), Rounds: setting.RecursiveWorktableFactor.In(g),
		Costs: cost.New(cost.Settings{
			SeqPage: setting.SeqPageCost.In(g), RandomPage: setting.RandomPageCost.In(g), Tuple: setting.CPUTupleCost.In(g),
			IndexTuple: setting.CPUIndexTupleCost.In(g), Operator: setting.CPUOperatorCost.In(g), ParallelTuple: setting.ParallelTupleCost.In(g),
			Cache: float64(setting.EffectiveCacheSize.In(g)) * tablestats.PageSize,
		}),
	}
}
