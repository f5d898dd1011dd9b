package pgml

import "datapunk/ext"

var objectKinds = []ext.ObjectKind{{
	Name: "model", Creator: "pgml.train",
	Root: ext.ObjectTable{Name: "pgml.projects", Owner: "owner", Status: []string{"created_at", "updated_at"}},
	Parts: []ext.ObjectTable{
		{Name: "pgml.grants", Links: []ext.Link{toProject}},
		{Name: "pgml.snapshots", Class: ext.ProgressState, Status: []string{"relation_name"}, Links: []ext.Link{toProject},
			References: []ext.Reference{{Column: "relation_name", Form: ext.NameText, OnDrop: ext.Keep}}},
		{Name: "pgml.models", Class: ext.ProgressState, Links: []ext.Link{toProject, {Column: "snapshot_id", Table: "pgml.snapshots", Key: "id"}}},
		{Name: "pgml.files", Class: ext.ProgressState, Links: []ext.Link{toModel}},
		{Name: "pgml.deployments", Class: ext.ProgressState, Links: []ext.Link{toProject, toModel}},
		{Name: "pgml.predictions", Class: ext.LocalState, Links: []ext.Link{toProject}}},
}, {
	Name: "token budget", Internal: true, NoReset: true, Root: ext.ObjectTable{Name: "pgml.token_budgets"},
}, {
	Name: "embedding job", Internal: true, Root: ext.ObjectTable{Name: "pgml.embedding_jobs", Class: ext.LocalState},
}, {
	Name: "embedding column", Query: `SELECT concat(tgrelid::regclass, ' ', tgname), relowner, pg_get_triggerdef(t.oid), tgrelid
		FROM pg_trigger t JOIN pg_class c ON c.oid = tgrelid WHERE tgparentid = 0 AND starts_with(tgname, 'pgml_embedding_')`,
}}

var (
	toProject = ext.Link{Column: "project_id", Key: "id"}
	toModel   = ext.Link{Column: "model_id", Table: "pgml.models", Key: "id"}
)
