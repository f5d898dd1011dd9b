// Package advice finds redundant and missing indexes in the catalog, and advises settings (docs/guide/slow-queries.md). It changes nothing.
package advice

import (
	"math"

	"datapunk/ext"
)

const unusedSetting = "datapunk.unused_index_age"

func init() {
	ext.Register(ext.Extension{Name: "advice", Views: []ext.View{indexView}, BuiltinFunctions: []ext.BuiltinFunction{autotune},
		Settings: []ext.Setting{{Name: unusedSetting, Kind: "integer", Unit: "s", Default: "604800", Max: math.MaxInt32,
			About: "How long all nodes must have counted no scan before datapunk.index_advice calls an index unused."}}})
}
