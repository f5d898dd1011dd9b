package scaling

import "datapunk/ext"

var objectKinds = []ext.ObjectKind{{
	Name: "scaling policy", NameColumns: []string{"id"}, Root: ext.ObjectTable{Name: "datapunk_scaling.policy", Owner: "owner", Class: ext.LocalState},
	Work: &ext.ObjectWork{Job: "id"},
}}
