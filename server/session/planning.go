package session

import (
	"strconv"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/stat"
	"datapunk/planner/cost"
	"datapunk/planner/search"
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
	if s.plans.epoch == s.epoch+1 {
		return &s.plans
	}
	s.plans = planning{epoch: s.epoch + 1, generic: s.get("plan_cache_mode") == "force_generic_plan", fraction: s.real("cursor_tuple_fraction"),
		setup: max(1, dear*s.real("parallel_setup_cost")/1000),
		options: search.Options{Columnar: s.engine.columnar(s.current().columnar),
			NoHashJoin: s.get("enable_hashjoin") == "off", NoMergeJoin: s.get("enable_mergejoin") == "off", NoNestLoop: s.get("enable_nestloop") == "off",
			NoIndexScan: s.get("enable_indexscan") == "off", NoIndexOnlyScan: s.get("enable_indexonlyscan") == "off",
			NoBitmapScan: s.get("enable_bitmapscan") == "off", NoSeqScan: s.get("enable_seqscan") == "off",
			NoSort: s.get("enable_sort") == "off", NoIncrementalSort: s.get("enable_incremental_sort") == "off",
			NoHashAgg: s.get("enable_hashagg") == "off", NoMaterial: s.get("enable_material") == "off", NoMemoize: s.get("enable_memoize") == "off", NoTidScan: s.get("enable_tidscan") == "off", NoPruning: s.get("enable_partition_pruning") == "off",
			NoGatherMerge: s.get("enable_gathermerge") == "off", NoParallelAppend: s.get("enable_parallel_append") == "off", NoParallelHash: s.get("enable_parallel_hash") == "off",
			PartitionJoin: s.get("enable_partitionwise_join") == "on", PartitionAggregate: s.get("enable_partitionwise_aggregate") == "on",
			Checks:        map[string]search.Checks{"on": search.ChecksOfAll, "off": search.ChecksOfNone}[s.get("constraint_exclusion")],
			CollapseLimit: s.collapseLimit(), FromLimit: s.fromLimit(), Rounds: s.real("recursive_worktable_factor"),
			Costs: cost.New(cost.Settings{
				SeqPage: s.real("seq_page_cost"), RandomPage: s.real("random_page_cost"), Tuple: s.real("cpu_tuple_cost"),
				IndexTuple: s.real("cpu_index_tuple_cost"), Operator: s.real("cpu_operator_cost"), Handed: s.real("parallel_tuple_cost"),
				Cache: s.real("effective_cache_size") * blockBytes,
			}),
		}}
	return &s.plans
}

// real reads a number with a fraction.
func (s *Session) real(name string) float64 {
	x, _ := strconv.ParseFloat(s.get(name), 64)
	return x
}

// mostOrdered is how many relations can be ordered by looking at all their orders, whatever the settings ask for.
const mostOrdered = 12

// collapseLimit is up to how many relations all orders are looked at: join_collapse_limit, or what geqo and geqo_threshold ask for.
// At their defaults the planner has a limit of its own.
func (s *Session) collapseLimit() int {
	switch {
	case s.get("join_collapse_limit") != "8":
		return int(min(s.integer("join_collapse_limit"), mostOrdered))
	case s.get("geqo") == "off":
		return mostOrdered
	case s.get("geqo_threshold") != "12":
		return int(min(s.integer("geqo_threshold")-1, mostOrdered))
	}
	return 0
}

// fromLimit is from_collapse_limit, 0 at its default: then all subqueries that can be are taken apart.
func (s *Session) fromLimit() int {
	if s.get("from_collapse_limit") == "8" {
		return 0
	}
	return int(s.integer("from_collapse_limit"))
}

// planner makes a planner over a snapshot, as the session's settings say. It estimates by the
// values that parameters have now; a plan that is fixed is for these alone.
func (s *Session) planner(snapshot catalog.Snapshot, params []*vector.Vector, fixed bool) *search.Search {
	now := s.planning()
	o := now.options
	if o.Generic = now.generic; !now.generic {
		o.Params, o.Fixed = params, fixed
	}
	if s.cursored {
		o.Fraction, s.cursored = now.fraction, false
	}
	o.Stored = func(text string, cols []logical.Col) (expr.Expr, error) {
		b := s.binder(text, snapshot, nil, false)
		b.Inline, b.AskLater = true, true
		return b.Stored(text, cols)
	}
	s.env.Functions = s.functions(snapshot) // estimates go by what operators say, users' too
	o.TempSchema, o.Rewritten, o.Env = s.temporary(snapshot.Schema), s.rewriting(snapshot), &s.env
	if snapshot.Count(desc.ClassOperator) > 0 { // of users, which the planner looks up
		env := s.env
		env.Functions, o.Env = s.functions(snapshot), &env
	}
	o.System, o.Snapshot = tables{s, snapshot}.rows, s.behind(snapshot)
	o.Keyed = func(rel *desc.Relation, common *stat.Column) *vector.Batch { return s.keyed(snapshot, rel, common) }
	return search.New(snapshot, s.statistics(snapshot), o)
}
