package tiering

import (
	"time"

	"datapunk/ext"
	"datapunk/ext/object"
)

var objectKinds = []ext.ObjectKind{{
	Name: "tiering policy", NameColumns: []string{"relation"}, Creator: "datapunk.add_tiering_policy",
	Root: ext.ObjectTable{Name: "datapunk_tiering.policies", Owner: "owner",
		References: []ext.Reference{{Column: "relation", OnDrop: ext.Automatic, Owned: true}, {Column: "tablespace", Form: ext.TablespaceName}}},
}}

func init() {
	object.SetRules("datapunk_tiering.policies", object.Rules{Valid: []string{object.Duration("schedule", time.Second), "after >= '0'"}})
}
