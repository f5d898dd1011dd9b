package console

import "datapunk/ext"

const dashboardKind = "dashboard"

var objectKinds = []ext.ObjectKind{{
	Name: "saved query", NameColumns: []string{"owner", "name"}, Creator: "datapunk.save_query", NoReset: true,
	Root:  ext.ObjectTable{Name: "datapunk_console.queries", Owner: "owner", Status: []string{"saved_at", "inherited"}},
	Pause: func(r ext.Record) { delete(r, "dashboard") },
}, {
	Name: dashboardKind, NameColumns: []string{"name", "owner"}, Creator: "datapunk.save_dashboard", NoReset: true,
	Root: ext.ObjectTable{Name: "datapunk_console.dashboards", Owner: "owner",
		Rules: ext.ObjectRules{Valid: []string{"name <> ''", "jsonb_typeof(settings) = 'object'"}}},
	Drop: func(s ext.Session, r ext.Record) error {
		_, err := removeDashboard(s, r["owner"], r["name"])
		return err
	},
}}
