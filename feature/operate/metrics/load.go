package metrics

import (
	"context"
	"time"

	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/types"
)

const loadWindow, loadTimeout = 30 * time.Second, 3 * time.Second

var nodeLoad = ext.View{OID: 15780, Name: "node_load", Grantee: ext.ReadAllStats, Rows: loadRows,
	Comment: "The CPU, memory and disk of each node that answers. A read-only session on a follower sees only that node.",
	Columns: []ext.Column{
		{Name: "id", Type: types.Int8, Comment: "As in `datapunk.nodes`; null outside a cluster."},
		{Name: "cores", Type: types.Int4, Comment: "The processors that it may use."},
		{Name: "cpu_share", Type: types.Float8, Comment: "The part of those that it has used in the last 30 seconds."},
		{Name: "memory_bytes", Type: types.Int8, Comment: "Its resident memory."},
		{Name: "data_bytes", Type: types.Int8, Comment: "The size of its store."},
		{Name: "disk_free_bytes", Type: types.Int8, Comment: "What is free on that volume."},
		{Name: "disk_bytes", Type: types.Int8, Comment: "The size of that volume."}}}

func loadRows(s ext.Session, _ func(string) bool) (rows []ext.Row, _ error) {
	if s.Host() == nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(s.Context(), loadTimeout)
	defer cancel()
	loads, err := engine.MonitorOf(s.Host()).Loads(ctx, loadWindow)
	if len(loads) == 0 {
		return nil, err
	}
	for _, l := range loads {
		if l.Cores > 0 {
			rows = append(rows, ext.Row{ext.NullIf(int64(l.Node), 0), l.Cores, l.Total, l.MemoryBytes, l.DiskUsed, l.DiskFree, l.DiskCapacity})
		}
	}
	return rows, nil
}
