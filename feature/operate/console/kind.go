package console

import "datapunk/ext"

var objectKinds = []ext.ObjectKind{{
	Name: "saved query", NameColumns: []string{"owner", "name"}, Creator: "datapunk.save_query", NoReset: true,
	Root:  ext.ObjectTable{Name: "datapunk_console.queries", Owner: "owner", Status: []string{"saved_at"}},
	Pause: func(r ext.Record) { delete(r, "dashboard") },
}}
