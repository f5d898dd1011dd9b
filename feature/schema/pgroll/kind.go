package pgroll

import "datapunk/ext"

var objectKinds = []ext.ObjectKind{{
	Name: "migration", NameColumns: []string{"schema", "name"}, Creator: "pgroll.start",
	Root: ext.ObjectTable{Name: "pgroll.migrations", Owner: "owner", Progress: []string{"plan", "last_key"},
		Status: []string{"step", "rows_backfilled", "started_at", "ended_at", "error"}},
}}
