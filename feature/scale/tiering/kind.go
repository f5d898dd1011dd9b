package tiering

import (
	"time"

	"datapunk/ext"
	"datapunk/ext/object"
)

var objectKinds = []ext.ObjectKind{{
	Name: "tiering policy", NameColumns: []string{"relation"}, Creator: "datapunk.add_tiering_policy",
	Work: &ext.ObjectWork{Job: "id"},
	Root: ext.ObjectTable{Name: "datapunk_tiering.policies", Rules: policyRules, Owner: "owner",
		References: []ext.Reference{{Column: "relation", OnDrop: ext.Automatic, Owned: true}, {Column: "tablespace", Form: ext.TablespaceName}}},
}}

var policyRules = ext.ObjectRules{Valid: []string{object.Duration("schedule", time.Second), "after >= '0'"}}
