package timescaledb

import (
	"datapunk/ext"
	"datapunk/ext/object"
)

var objectKinds = []ext.ObjectKind{{
	Name: "timescaledb policy", NameColumns: []string{"relation", "proc_name"}, Creator: ".add_retention_policy", Pause: pauseUserCode,
	Work: jobWork,
	Is:   func(r ext.Record) bool { return r["relation"] != "" },
	Root: ext.ObjectTable{Name: "_timescaledb_config.bgw_job", Owner: "owner", References: []ext.Reference{{Column: "relation", OnDrop: ext.Automatic, Owned: true, Readable: true}, checkRoutine}},
}, {
	Name: "timescaledb job", NameColumns: []string{"application_name", "id"}, Creator: ".add_job", Pause: pauseUserCode,
	Work: jobWork,
	Is:   func(r ext.Record) bool { return r["relation"] == "" },
	Root: ext.ObjectTable{Name: "_timescaledb_config.bgw_job", Owner: "owner", References: []ext.Reference{{Column: "proc_name", Form: ext.RoutineName, Context: "proc_schema"}, checkRoutine}},
}}

var checkRoutine = ext.Reference{Column: "check_name", Form: ext.RoutineName, Context: "check_schema"}

func pauseUserCode(r ext.Record) {
	if r["proc_schema"] != "_timescaledb_functions" {
		r["scheduled"] = "f"
	}
}

var jobWork = object.ColumnSwitch("_timescaledb_config.bgw_job", "id", "scheduled")
