// Package advice finds redundant and missing indexes in the catalog, and advises settings (docs/guide/advice.md). It changes nothing.
package advice

import (
	"context"
	"math"
	"time"

	"datapunk/ext"
	"datapunk/types"
)

const unusedSetting = "datapunk.unused_index_age"

func init() {
	ext.Register(ext.Extension{Name: "advice", Views: []ext.View{indexView}, BuiltinFunctions: []ext.BuiltinFunction{autotune},
		Settings: []ext.Setting{{Name: unusedSetting, Kind: "integer", Unit: "s", Default: "604800", Max: math.MaxInt32,
			About: "How long all nodes must have counted no scan before datapunk.index_advice calls an index unused."}}})
}

// Monitor is implemented by the server's ext.Monitor.
type Monitor interface {
	// IndexUsage asks all nodes, and fails if one does not answer.
	IndexUsage(ctx context.Context, database types.OID) (IndexUsage, error)
	// Machine returns what the machine and the control group allow. bytes is 0 if that is unknown.
	Machine() (cores int, bytes int64)
}

// IndexUsage counts the index scans of a database. It travels between nodes as JSON.
type IndexUsage struct {
	Nodes  int
	Period time.Duration // for which all of them have counted
	Scans  map[types.OID]int64
}

// Add includes the counts of further nodes.
func (u *IndexUsage) Add(other IndexUsage) {
	if u.Nodes == 0 {
		u.Period, u.Scans = other.Period, map[types.OID]int64{}
	}
	u.Nodes, u.Period = u.Nodes+other.Nodes, min(u.Period, other.Period)
	for index, scans := range other.Scans {
		u.Scans[index] += scans
	}
}
