package sqlcheck

import (
	"strconv"
	"sync/atomic"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/planner/plan"
)

func wantsGuard(setting func(string) string) bool {
	return setting(safeUpdatesSetting) == "on" || setting(maxCostSetting) != "0"
}

func guard(s ext.Session, p ext.Planning, next ext.Planner) (*plan.Plan, error) {
	if !p.ByRole || p.ExplainOnly {
		return next(p)
	}
	if s.Setting(safeUpdatesSetting) == "on" {
		if err := requireWhere(s, p); err != nil {
			return nil, err
		}
	}
	made, err := next(p)
	limit, _ := strconv.ParseFloat(s.Setting(maxCostSetting), 64) // the server has validated it
	if err != nil || limit == 0 {
		return made, err
	}
	estimate, err := comparableCost(s, p, made)
	if err != nil || estimate <= limit {
		return made, err
	}
	refusalsOf(s).costly.Add(1)
	return nil, pgerr.Newf(pgerr.ConfigurationLimitExceeded, "plan cost %.2f exceeds %s (%s)", estimate, maxCostSetting, s.Setting(maxCostSetting)).
		WithHint("EXPLAIN shows the plan.")
}

func requireWhere(s ext.Session, p ext.Planning) error {
	command := unfilteredQuery(s, p)
	if command == "" {
		return nil
	}
	refusalsOf(s).unfiltered.Add(1)
	return errNoWhere(command)
}

// refusals is the extension's state.
type refusals struct{ unfiltered, costly atomic.Int64 }

func refusalsOf(s ext.Session) *refusals {
	if state, err := s.Host().State(name); err == nil {
		return state.(*refusals)
	}
	return new(refusals) // the node is stopping
}

var metrics = ext.MetricSet{Name: "datapunk_refused",
	Metrics: []ext.Metric{
		ext.Counter.Named("unsafe_updates_total", "Statements refused by datapunk.safe_updates."),
		ext.Counter.Named("costly_plans_total", "Plans refused by datapunk.max_plan_cost.")},
	Rows: func(s ext.Session) ([]ext.Row, error) {
		r := refusalsOf(s)
		return []ext.Row{{r.unfiltered.Load(), r.costly.Load()}}, nil
	}}
