// Package auto_explain declares the settings of PostgreSQL's library of that name, which logs the plans of slow queries.
// It has no SQL objects. server/command/explaincmd reads the settings and formats the message.
package auto_explain

import (
	"math"

	"datapunk/ext"
)

func init() {
	settings := []ext.Setting{
		{Name: "log_min_duration", Kind: "integer", Unit: "ms", Default: "-1", Min: -1, Max: math.MaxInt32,
			About: "The execution time from which plans are logged; -1 logs none."},
		{Name: "log_parameter_max_length", Kind: "integer", Unit: "B", Default: "-1", Min: -1, Max: math.MaxInt32,
			About: "How much of each parameter is logged; -1 is all. Level 15 logs parameters only if this is set."},
		{Name: "log_analyze", Kind: "bool", Default: "off", About: "Adds actual rows and times to logged plans."},
		{Name: "log_timing", Kind: "bool", Default: "on", About: "Times each plan node, with log_analyze."},
		{Name: "log_buffers", Kind: "bool", Default: "off", About: "As EXPLAIN's option BUFFERS, with log_analyze."},
		{Name: "log_wal", Kind: "bool", Default: "off", About: "As EXPLAIN's option WAL, with log_analyze."},
		{Name: "log_triggers", Kind: "bool", Default: "off", About: "Adds the calls and times of triggers, with log_analyze."},
		{Name: "log_verbose", Kind: "bool", Default: "off", About: "As EXPLAIN's option VERBOSE."},
		{Name: "log_settings", Kind: "bool", Default: "off", About: "As EXPLAIN's option SETTINGS."},
		{Name: "log_nested_statements", Kind: "bool", Default: "off", About: "Also logs queries that run within another query."},
		{Name: "log_format", Kind: "enum", Default: "text", Options: []string{"text", "xml", "json", "yaml"}, About: "The format of logged plans."},
		{Name: "log_level", Kind: "enum", Default: "log", About: "The severity of logged plans.",
			Options: []string{"debug5", "debug4", "debug3", "debug2", "debug1", "info", "notice", "warning", "log"}},
		{Name: "sample_rate", Kind: "real", Default: "1", Max: 1, About: "The fraction of queries whose plans may be logged."},
	}
	for i := range settings {
		settings[i].Name, settings[i].Context = "auto_explain."+settings[i].Name, "superuser"
	}
	ext.Register(ext.Extension{Name: "auto_explain", NeedsLoad: true, Settings: settings})
}
