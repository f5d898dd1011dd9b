package volume

import (
	"fmt"

	"datapunk/ext"
)

var objectKinds = []ext.ObjectKind{{
	Name: "volume", NameColumns: []string{"volume"}, Creator: "datapunk.create_volume",
	Root: ext.ObjectTable{Name: "datapunk_volume.volumes", Rules: volumeRules, Progress: []string{"generation"},
		References: []ext.Reference{{Column: "volume", OnDrop: ext.Automatic, FixedColumns: []string{"block", "generation", "data"}}}},
	Parts: []ext.ObjectTable{
		{Name: "datapunk_volume.snapshots", Class: ext.ProgressState, Links: []ext.Link{{Column: "volume", Key: "volume"}}},
		{Name: "datapunk_volume.keys", Class: ext.LocalState, Links: []ext.Link{{Column: "volume", Key: "volume"}}}},
}}

var volumeRules = ext.ObjectRules{Valid: []string{"size % 512 = 0", fmt.Sprint("size BETWEEN 512 AND ", int64(maxSize))}}
