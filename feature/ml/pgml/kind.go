package pgml

import (
	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/internal/pgerr"
	"datapunk/types/safesql"
)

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
	Name: "embedding column", Query: `SELECT concat(tgrelid::regclass, ' ', tgname), relowner, pg_get_triggerdef(t.oid), tgrelid, t.oid::text
		FROM pg_trigger t JOIN pg_class c ON c.oid = tgrelid WHERE tgparentid = 0 AND starts_with(tgname, 'pgml_embedding_')`,
	Drop: func(s ext.Session, r ext.Record) error { return onEmbedding(s, r, "drop_embedding") },
	Work: &ext.ObjectWork{State: embeddingState, Switch: func(s ext.Session, r ext.Record, pause bool) error {
		if pause {
			return onEmbedding(s, r, "pause_embedding")
		}
		return onEmbedding(s, r, "resume_embedding")
	}},
}}

var (
	toProject = ext.Link{Column: "project_id", Key: "id"}
	toModel   = ext.Link{Column: "model_id", Table: "pgml.models", Key: "id"}
)

// onEmbedding calls a function of pgml with the table and the column of an embedding's trigger.
func onEmbedding(s ext.Session, r ext.Record, function string) error {
	found := false
	_, err := s.Run(ext.Query{Args: []any{r["key"]}, Each: func(ext.Row) error { found = true; return nil },
		SQL: safesql.Format("SELECT pgml.%s(relation, column_name) FROM pgml.embeddings WHERE id = $1::oid", safesql.Ident(function)).String()})
	if err == nil && !found {
		return pgerr.New(pgerr.UndefinedObject, "the trigger belongs to no embedding column")
	}
	return err
}

func embeddingState(s ext.Session, r ext.Record) (string, error) {
	if installed, err := ext.Installed(s, "pgml"); !installed { // anybody can give a trigger such a name
		return object.Idle, err
	}
	here, err := ext.Installation(s, "pgml")
	if err != nil {
		return "", err
	}
	rows, err := s.System("SELECT error FROM pgml.embedding_jobs WHERE id = $1::oid AND installation = $2", r["key"], here)
	switch {
	case rows == nil:
		return object.Paused, err
	case rows[0][0] != nil:
		return object.Failing, nil
	}
	return "", nil
}
