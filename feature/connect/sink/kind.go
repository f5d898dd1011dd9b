package sink

import (
	"datapunk/ext"
	"datapunk/ext/object"
)

var objectKinds = []ext.ObjectKind{{
	Name: "sink", Creator: "datapunk.create_sink", Operable: true, Installation: "installation", Revised: object.NextVersion,
	Work: &ext.ObjectWork{Job: "id", State: object.StoredState, Switch: object.ByName(pause, resumeAsIs)},
	Is:   func(r ext.Record) bool { return r["name"] != "" },
	Root: ext.ObjectTable{Name: "datapunk_sink.sinks", Rules: sinkRules, Owner: "owner",
		Status: []string{"version", "paused", "slot", "position", "round_end", "expired", "needs_snapshot", "sent",
			"rejected", "last_delivery", "failures", "last_error", "last_error_at"},
		References: []ext.Reference{{Column: "source"}, {Column: "server", Form: ext.ServerName}}},
	Parts: []ext.ObjectTable{{Name: "datapunk_sink.errors", Class: ext.LocalState, Links: []ext.Link{{Column: "sink", Key: "id"}}}},
	// A copy has no replication slot, so it has to be restarted.
	Copied: func(r ext.Record) { r["installation"], r["slot"], r["needs_snapshot"] = "", "", "t" },
}, {
	Name: "change feed", NameColumns: []string{"source"}, Revised: object.NextVersion,
	Is:   func(r ext.Record) bool { return r["name"] == "" },
	Root: ext.ObjectTable{Name: "datapunk_sink.sinks", Rules: sinkRules, Owner: "owner", Class: ext.LocalState, References: []ext.Reference{{Column: "source", OnDrop: ext.Automatic}}},
}}

// resumeOperation keeps roles with only USAGE from choosing where the changes go.
func resumeOperation(s ext.Session, args ext.Row) (any, error) {
	if url := args[2]; url != nil {
		return resume(s, args)
	}
	return object.Operation("sink", resume)(s, args)
}

var sinkRules = ext.ObjectRules{Fixed: []string{"source"}, Valid: []string{object.Duration("schedule", 0)}}

func resumeAsIs(s ext.Session, args ext.Row) (any, error) {
	return resume(s, ext.Row{args[0], nil, nil})
}
