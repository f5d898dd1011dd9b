package sink

import (
	"fmt"

	"datapunk/ext"
	"datapunk/ext/object"
)

var objectKinds = []ext.ObjectKind{{
	Name: "sink", Creator: "datapunk.create_sink", Operable: true, Installation: "installation", Revised: object.NextVersion,
	Work: &ext.ObjectWork{Job: "id", State: object.StoredState, Switch: object.ByName(pause, resumeAsIs)},
	Is:   func(r ext.Record) bool { return r["name"] != "" },
	Root: ext.ObjectTable{Name: "datapunk_sink.sinks", Rules: sinkRules, Owner: "owner",
		Status: []string{"version", "paused", "slot", "position", "round_end", "expired", "needs_snapshot", "resync", "sent",
			"rejected", "last_delivery", "failures", "last_error", "last_error_at"},
		References: []ext.Reference{{Column: "source"}, {Column: "server", Form: ext.ServerName}}},
	Parts: []ext.ObjectTable{{Name: "datapunk_sink.errors", Class: ext.LocalState, Links: []ext.Link{{Column: "sink", Key: "id"}}},
		{Name: "datapunk_sink.divergences", Class: ext.LocalState, Links: []ext.Link{{Column: "sink", Key: "id"}}}},
	Copied: startOver,
}, {
	Name: "change feed", NameColumns: []string{"source"}, Revised: object.NextVersion,
	Is:   func(r ext.Record) bool { return r["name"] == "" },
	Root: ext.ObjectTable{Name: "datapunk_sink.sinks", Rules: sinkRules, Owner: "owner", Class: ext.LocalState, References: []ext.Reference{{Column: "source", OnDrop: ext.Automatic}}},
}}

// startOver prepares a copy, which has no replication slot, for a new snapshot. Outside a dump, as after undrop or a reset, it starts
// by itself, and its receiver may have rows of another time.
func startOver(r ext.Record) {
	if _, migrated := r["resync"]; !migrated {
		r["installation"] = ""
	} else if r["installation"] != "" {
		r["resync"] = fmt.Sprint(int64(restarted))
	}
	r["slot"], r["needs_snapshot"] = "", "t"
	delete(r, "position")
}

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
