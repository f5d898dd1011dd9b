// Package hints is the extension pg_hint_plan: its settings and its table. The planner obeys hints (planner/hint).
package hints

import (
	"embed"

	"datapunk/ext"
	"datapunk/sql/function"
)

//go:embed *.control *.sql
var files embed.FS

func init() {
	levels := []string{"debug5", "debug4", "debug3", "debug2", "debug1", "debug", "log", "info", "notice", "warning", "error"}
	ext.Register(ext.Extension{Name: "pg_hint_plan", Files: files, Functions: function.Table{}, Settings: []ext.Setting{
		{Name: "pg_hint_plan.enable_hint", Kind: "bool", Default: "on", About: "Lets hints steer the planner."},
		{Name: "pg_hint_plan.enable_hint_table", Kind: "bool", Default: "off", About: "Looks statements up in the table of hints."},
		{Name: "pg_hint_plan.parse_messages", Kind: "enum", Default: "info", Options: levels, About: "Sets the level of messages about wrong hints."},
		{Name: "pg_hint_plan.debug_print", Kind: "enum", Default: "off", Options: []string{"off", "on", "detailed", "verbose"}, About: "Reports which hints were used."},
		{Name: "pg_hint_plan.message_level", Kind: "enum", Default: "log", Options: levels, About: "Sets the level of that report."},
	}})
}
