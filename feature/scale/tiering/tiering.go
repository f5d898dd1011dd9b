// Package tiering moves old partitions to tablespaces by policy, and reports where data is stored.
//
// A policy only runs ALTER … SET TABLESPACE. Each node then moves its own files (kv/store, kv/tier).
package tiering

import (
	"context"
	"embed"
	"math"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/kv"
	"datapunk/kv/store"
)

const extension = "datapunk_tiering"

// The names of the settings.
const (
	CacheSize = "datapunk.tablespace_cache_size"
	Timeout   = "datapunk.tablespace_timeout"
	Retention = "datapunk.tablespace_retention"
)

//go:embed *.control *.sql
var scripts embed.FS

func init() {
	ext.Register(ext.Extension{Name: extension, Files: scripts, Jobs: listJobs, BuiltinFunctions: functions,
		Views: []ext.View{reportView, tablespacesView, policiesView}, Metrics: []ext.MetricSet{metrics},
		Procedures: []ext.Procedure{{OID: 15672, Name: "sync_tablespaces",
			Comment: "Waits until this node has moved all committed data to its tablespaces, and deletes expired objects.",
			Run:     func(s ext.Session, _ ext.Row) error { return nodeOf(s).Sync(s.Context()) }}},
		Settings: []ext.Setting{
			{Name: CacheSize, Kind: "integer", Default: "1048576", Unit: "kB", Max: math.MaxInt32, Context: "sighup",
				About: "The disk space for cached parts of S3 tablespaces."},
			{Name: Timeout, Kind: "integer", Default: "10000", Unit: "ms", Min: 100, Max: 600000, Context: "sighup",
				About: "The deadline of a read from an S3 tablespace, retries included."},
			{Name: Retention, Kind: "integer", Default: "3600", Unit: "s", Max: math.MaxInt32, Context: "sighup",
				About: "How long an obsolete file stays in its tablespace, for copies of the data directory."},
		}})
}

// Monitor is implemented by the server's ext.Monitor.
type Monitor interface{ Tiering() Node }

// Node is the storage of one node.
type Node interface {
	DB() kv.DB
	Tiers() *store.Tiers
	Storages(*desc.Relation) Storages
	// Sync moves all files now.
	Sync(context.Context) error
}

func nodeOf(s ext.Session) Node { return s.Host().Monitor().(Monitor).Tiering() }

// Storages are the key ranges that move with a relation.
type Storages struct {
	Main     kv.StorageID   // rows or index entries
	Segments []kv.StorageID // column segments
}

// All lists them, with that of the large values.
func (s Storages) All() []kv.StorageID {
	return slices.Concat([]kv.StorageID{s.Main, s.Main.Overflow()}, s.Segments)
}

// Movable reports whether a relation has files of its own that follow its tablespace. A primary key is part of its table.
func Movable(snapshot catalog.Snapshot, r *desc.Relation) bool {
	if r.OID < desc.FirstUser || r.Storage == 0 || r.Persistence == desc.Temp {
		return false
	}
	if r.Index != nil {
		table := snapshot.Relation(r.Index.Table)
		return table != nil && table.Primary != r.OID && table.Partition == nil
	}
	return r.HasRows() && r.Source == nil && r.Partition == nil
}
