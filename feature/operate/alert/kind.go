package alert

import "datapunk/ext"

var objectKinds = []ext.ObjectKind{{
	Name: "alert", Creator: "datapunk.create_alert", Operable: true, Installation: "installation",
	Is: func(r ext.Record) bool { return r["dropped"] != "t" },
	Root: ext.ObjectTable{Name: "datapunk_alert.alerts", Owner: "owner", Status: []string{"paused", "dropped", "status"},
		References: []ext.Reference{{Column: "query", Form: ext.SQLText, Context: "search_path"}}},
	Drop: func(s ext.Session, r ext.Record) error { _, err := drop(s, ext.Row{r["name"]}); return err },
}}
