package cron

import "datapunk/ext"

var objectKinds = []ext.ObjectKind{{
	Name: "cron job", NameColumns: []string{"jobname"}, Creator: "cron.schedule", PlainDump: true, Database: "database",
	// As in pg_cron, a command means what its names mean when it runs.
	Root: ext.ObjectTable{Name: "cron.job", Owner: "username", Status: []string{"nodename", "nodeport"},
		References: []ext.Reference{{Column: "command", Form: ext.SQLText, OnDrop: ext.Warn}}},
}}
