// Package sqlcheck validates statements before they run (docs/guide/query-validation.md): datapunk.check_sql reports on a dry run of a
// script, and a planner hook enforces datapunk.safe_updates and datapunk.max_plan_cost.
package sqlcheck

import (
	"math"

	"datapunk/ext"
	"datapunk/types"
)

const (
	name               = "sqlcheck"
	safeUpdatesSetting = "datapunk.safe_updates"
	maxCostSetting     = "datapunk.max_plan_cost"
)

func init() {
	ext.Register(ext.Extension{Name: name, BuiltinFunctions: []ext.BuiltinFunction{checkFunction}, Metrics: []ext.MetricSet{metrics},
		Start:   func(ext.Host) (any, error) { return new(refusals), nil },
		Planner: &ext.PlannerHook{Wants: wantsGuard, Plan: guard},
		Settings: []ext.Setting{
			{Name: safeUpdatesSetting, Kind: "bool", Default: "off", About: "Refuses UPDATE and DELETE without a WHERE clause."},
			{Name: maxCostSetting, Kind: "real", Default: "0", Max: math.MaxFloat64, Context: "superuser",
				About: "Refuses queries whose estimated cost is higher; 0 is no limit."},
		}})
}

var checkFunction = ext.BuiltinFunction{OID: 15800, Name: "check_sql", Grantee: ext.Public, Impl: ext.SetFunction(checkSQL),
	Comment:    "Reports the errors, risks and locks of a script without running it.",
	Parameters: []ext.Parameter{{Name: "script", Type: types.Text, Required: true, Comment: "Statements separated by semicolons."}},
	Columns: []ext.Column{
		{Name: "statement", Type: types.Int4, Comment: "Its number, from 1."},
		{Name: "position", Type: types.Int4, Comment: "Of the error, or else of the statement, in characters of the script from 1."},
		{Name: "level", Type: types.Text, Comment: "error, warning or info."},
		{Name: "rule", Type: types.Text, Comment: "The kind of finding."},
		{Name: "sqlstate", Type: types.Text, Comment: "Of an error or notice."},
		{Name: "message", Type: types.Text, Comment: "The finding."},
		{Name: "hint", Type: types.Text, Comment: "Details and advice."},
	}}
