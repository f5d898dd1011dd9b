package iceberg

import (
	"fmt"
	"time"

	"datapunk/ext"
	"datapunk/ext/object"
)

var objectKinds = []ext.ObjectKind{{
	Name: "iceberg table", NameColumns: []string{"source"}, Creator: "datapunk.publish_iceberg", Installation: "installation",
	Work: &ext.ObjectWork{Job: "id", State: object.Unscheduled},
	Root: ext.ObjectTable{Name: "datapunk_iceberg.tables", Rules: tableRules, Owner: "owner", Status: []string{"metadata", "state"},
		References: []ext.Reference{{Column: "source", OnDrop: ext.Automatic, Owned: true}}},
	Copied: func(r ext.Record) { r["installation"] = "" }, // its files may have changed since
}}

var tableRules = ext.ObjectRules{Fixed: []string{"location"},
	Check: func(_ ext.Session, r ext.Record) error { _, err := parseLocation(r["location"]); return err },
	Valid: []string{object.Duration("schedule", time.Second), fmt.Sprint("keep BETWEEN 1 AND ", maxSnapshots)}}
