// Package tiering moves old partitions to tablespaces by policy, and reports where data is stored.
//
// A policy only runs ALTER … SET TABLESPACE. Each node then moves its own files (kv/store, kv/tier).
package tiering

import (
	"embed"

	"datapunk/ext"
	"datapunk/ext/engine"
)

const extension = "datapunk_tiering"

//go:embed *.control *.sql
var scripts embed.FS

func init() {
	ext.Register(ext.Extension{Name: extension, Files: scripts, Kinds: objectKinds, Jobs: listJobs, BuiltinFunctions: functions,
		Views: []ext.View{reportView, tablespacesView, policiesView}, Metrics: []ext.MetricSet{metrics},
		Procedures: []ext.Procedure{{OID: 15672, Name: "sync_tablespaces",
			Comment: "Waits until this node has moved all committed data to its tablespaces, and deletes expired objects.",
			Run:     func(s ext.Session, _ ext.Row) error { return nodeOf(s).Sync(s.Context()) }}},
	})
}

func nodeOf(s ext.Session) engine.Tablespaces { return engine.MonitorOf(s.Host()).Tablespaces() }
