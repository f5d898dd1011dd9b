// Package metrics serves the metrics of all extensions to Prometheus, with a dashboard and alert rules, and keeps a week of the
// node's load for the console.
package metrics

import (
	"slices"

	"datapunk/ext"
	"datapunk/types"
)

const (
	extension     = "datapunk_metrics"
	publicSetting = "datapunk.metrics_public"
	topSetting    = "datapunk.metrics_top"
)

func init() {
	ext.Register(ext.Extension{Name: extension, Start: start, Background: sampleLoop, BuiltinFunctions: functions, Views: []ext.View{nodeLoad},
		Metrics: slices.Concat(postgresSets, nodeSets),
		Routes:  []ext.Route{{Pattern: "GET /metrics", Public: serveMetrics}, {Pattern: "GET /dashboards/{file}", Public: serveDashboard}},
		Settings: []ext.Setting{
			{Name: publicSetting, Kind: "bool", Default: "off", Context: "sighup", About: "Serves GET /metrics without authentication."},
			{Name: topSetting, Kind: "integer", Default: "100", Max: 100000, Context: "sighup",
				About: "Sets how many tables, indexes, statements and other objects have series of their own in GET /metrics."},
		}})
}

var sinceParameter = ext.Parameter{Name: "since", Type: types.IntervalType, Comment: "How far back: 1 hour by default. A week is kept."}

var functions = []ext.BuiltinFunction{
	{OID: 15610, Name: "metric_history", Grantee: ext.ReadAllStats, Impl: ext.SetFunction(metricHistory),
		Comment:    "Returns this node's load over time.",
		Parameters: []ext.Parameter{sinceParameter, {Name: "points", Type: types.Int4, Comment: "The most times to return: 120 by default."}},
		Columns: []ext.Column{
			{Name: "at", Type: types.Timestamptz, Comment: "The end of a period."},
			{Name: "name", Type: types.Text, Comment: "Such as `commits_per_second` or `latency_p99_ms`."},
			{Name: "value", Type: types.Float8, Comment: "The period's average or percentile; null if the node was down."}}},
	{OID: 15611, Name: "top_statements", Grantee: ext.Public, Impl: ext.SetFunction(topStatements),
		Comment:    "Returns the statements that took the most time on this node: the current role's, or all for pg_read_all_stats.",
		Parameters: []ext.Parameter{sinceParameter},
		Columns: []ext.Column{
			{Name: "datname", Type: types.Text, Comment: "The database; null if it was dropped."},
			{Name: "rolname", Type: types.Text, Comment: "The role that logged in; null if it was dropped."},
			{Name: "query", Type: types.Text, Comment: "Without constants and comments."},
			{Name: "calls", Type: types.Int8, Comment: "Including failed ones."},
			{Name: "total_ms", Type: types.Float8, Comment: "Including lock waits and the implicit commit."},
			{Name: "rows", Type: types.Int8, Comment: "Returned or changed."},
			{Name: "trend", Type: types.Float8Array, Comment: "`total_ms` in 30 equal periods, the oldest first."}}},
}

// state is the extension's state on one node.
type state struct {
	*sampler
	exporter *exporter
}

func start(h ext.Host) (any, error) { return &state{newSampler(h), newExporter(h)}, nil }

func stateOf(h ext.Host) *state {
	s, _ := h.State(extension) // start does not fail
	return s.(*state)
}
