// Package scaling forecasts a cluster's load, and tells an orchestrator how many nodes it needs.
//
// A job on the leader collects each node's load (load.go) in a replicated table, forecasts it (forecast.go), applies the policy
// (policy.go) and calls the webhook (job.go). Further nodes only serve readers, so only the followers' read load asks for them.
package scaling

import (
	"embed"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

const extension = "datapunk_scaling"

//go:embed *.control *.sql
var scripts embed.FS

func init() {
	ext.Register(ext.Extension{Name: extension, Files: scripts, Kinds: objectKinds, BuiltinFunctions: functions, Views: views, Jobs: listJobs,
		Metrics: []ext.MetricSet{{Name: "datapunk_desired", PerDatabase: true,
			Metrics: []ext.Metric{ext.MaxGauge.Named("nodes", "The number of nodes that the scaling policy asks for.")},
			Query:   "SELECT desired_nodes FROM pg_datapunk.scaling_status"}}})
}

var horizonParameter = ext.Parameter{Name: "horizon", Type: types.IntervalType, Comment: "How far ahead: 1 hour by default, and at most 7 days."}

var functions = []ext.BuiltinFunction{
	{OID: 15990, Name: "enable_scaling", Impl: ext.Function(enable),
		Comment: "Sets or replaces the scaling policy, and starts recording the cluster's load.",
		Parameters: []ext.Parameter{
			{Name: "min_nodes", Type: types.Int4, Required: true, Comment: "The fewest nodes to ask for; in a cluster at least `datapunk.voters`."},
			{Name: "max_nodes", Type: types.Int4, Required: true, Comment: "The most."},
			{Name: "target_utilization", Type: types.Float8, Comment: "The share of a follower's processors for readers: 0.6 by default."},
			{Name: "lead_time", Type: types.IntervalType, Comment: "How early to ask for a node: 30 minutes by default."},
			{Name: "scale_down_after", Type: types.IntervalType, Comment: "The wait before each step down: 30 minutes by default."},
			{Name: "schedule", Type: types.IntervalType, Comment: "The time between checks: 1 minute by default."},
			{Name: "webhook", Type: types.Text, Comment: "A URL that gets a POST when the desired number changes."}}},
	{OID: 15991, Name: "disable_scaling", Impl: ext.Function(disable), Comment: "Removes the scaling policy. The recorded load stays."},
	{OID: 15992, Name: "scaling_forecast", Grantee: ext.ReadAllStats, Impl: ext.SetFunction(forecastRows),
		Comment: "Forecasts the cluster's load.", Parameters: []ext.Parameter{horizonParameter},
		Columns: []ext.Column{
			{Name: "at", Type: types.Timestamptz, Comment: "The start of a period of 15 minutes."},
			{Name: "read_load", Type: types.Float8, Comment: "The work of readers on followers, in fully used nodes."},
			{Name: "leader_load", Type: types.Float8, Comment: "The used share of the leader's processors."},
			{Name: "needed_nodes", Type: types.Int4, Comment: "The nodes for that read load, within the policy's limits."}}},
	{OID: 15993, Name: "scaling_backtest", Grantee: ext.ReadAllStats, Impl: ext.SetFunction(backtestRows),
		Comment: "Measures the error of forecasts made at up to 100 past times, each from the load before it.",
		Parameters: []ext.Parameter{horizonParameter,
			{Name: "trace", Type: types.Float8Array, Comment: "Loads to use instead of the recorded read load, with nulls for gaps."},
			{Name: "step", Type: types.IntervalType, Comment: "The time between the values of `trace`: 15 minutes by default."}},
		Columns: []ext.Column{
			{Name: "method", Type: types.Text, Comment: "`holt-winters`, or the baselines `last value` and `previous day`."},
			{Name: "mape", Type: types.Float8, Comment: "The mean absolute error in percent, over the times with a load above zero."},
			{Name: "mae", Type: types.Float8, Comment: "The mean absolute error."},
			{Name: "forecasts", Type: types.Int4, Comment: "How many were compared."}}},
}

var views = []ext.View{{OID: 15994, Name: "scaling_status", Grantee: ext.ReadAllStats, Rows: statusRows,
	Comment: "The scaling policy and its last decision. Empty while scaling is off.",
	Columns: []ext.Column{
		{Name: "desired_nodes", Type: types.Int4, Comment: "Null before the first check."},
		{Name: "notified_nodes", Type: types.Int4, Comment: "The last number that the webhook accepted."},
		{Name: "checked_at", Type: types.Timestamptz, Comment: "The time of the last check."},
		{Name: "read_load", Type: types.Float8, Comment: "The work of readers on followers, in fully used nodes."},
		{Name: "leader_load", Type: types.Float8, Comment: "The used share of the leader's processors."},
		{Name: "advice", Type: types.Text, Comment: "What the desired number does not solve."},
		{Name: "min_nodes", Type: types.Int4, Comment: "As in `enable_scaling`."},
		{Name: "max_nodes", Type: types.Int4, Comment: "As in `enable_scaling`."},
		{Name: "target_utilization", Type: types.Float8, Comment: "As in `enable_scaling`."},
		{Name: "lead_time", Type: types.IntervalType, Comment: "As in `enable_scaling`."},
		{Name: "scale_down_after", Type: types.IntervalType, Comment: "As in `enable_scaling`."}}}}

func invalid(format string, args ...any) error {
	return pgerr.Newf(pgerr.InvalidParameterValue, format, args...)
}

// valueOr returns a value of a Row, or fallback for null.
func valueOr[T any](value any, fallback T) T {
	if x, ok := value.(T); ok {
		return x
	}
	return fallback
}
