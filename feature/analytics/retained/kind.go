package retained

import "datapunk/ext"

var objectKinds = []ext.ObjectKind{{
	// Package server/incremental follows the renames and drops of the views.
	Name: "contribution of a dropped partition", Internal: true,
	Root: ext.ObjectTable{Name: "datapunk_retained.contributions", References: []ext.Reference{{Column: "view", Form: ext.NameText, OnDrop: ext.Keep}}},
}}
