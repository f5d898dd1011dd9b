package iceberg

import "datapunk/ext"

var objectKinds = []ext.ObjectKind{{
	Name: "iceberg table", NameColumns: []string{"source"}, Creator: "datapunk.publish_iceberg", Installation: "installation",
	Root: ext.ObjectTable{Name: "datapunk_iceberg.tables", Owner: "owner", Status: []string{"metadata", "state"},
		References: []ext.Reference{{Column: "source", OnDrop: ext.Automatic, Owned: true}}},
	Copied: func(r ext.Record) { r["installation"] = "" }, // its files may have changed since
}}
