package console

import (
	"datapunk/ext"
	"datapunk/feature/internal/extsql"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

// Limits of a role's saved queries in one database.
const (
	maxSaved      = 500
	maxSavedBytes = 100 << 10 // each
	maxNameBytes  = 200
)

var nameParameter = ext.Parameter{Name: "name", Type: types.Text, Required: true, Comment: "The name, among the role's saved queries."}

var saveFunction = ext.BuiltinFunction{OID: 15601, Name: "save_query", Grantee: ext.Public, Impl: ext.Function(save),
	Comment: "Saves or replaces a query of the current role.",
	Parameters: []ext.Parameter{nameParameter,
		{Name: "query", Type: types.Text, Required: true, Comment: "Its text."},
		{Name: "chart", Type: types.JSONB, Comment: "Such as `{\"kind\": \"bar\", \"x\": \"day\", \"y\": [\"total\"], \"aggregate\": \"sum\"}`; null for a table."},
		{Name: "dashboard", Type: types.Text, Comment: "The dashboard that it is pinned to."}}}

var dropFunction = ext.BuiltinFunction{OID: 15602, Name: "drop_saved_query", Grantee: ext.Public, Impl: ext.Function(drop),
	Comment: "Removes a saved query of the current role.", Parameters: []ext.Parameter{nameParameter}}

var savedQueries = ext.View{OID: 15240, Name: "saved_queries", Grantee: ext.Public, Comment: "The current role's saved queries in this database.",
	Columns: []ext.Column{
		{Name: "name", Type: types.Text, Comment: "The name."},
		{Name: "query", Type: types.Text, Comment: "The text."},
		{Name: "chart", Type: types.JSONB, Comment: "How the console draws the result."},
		{Name: "dashboard", Type: types.Text, Comment: "The dashboard that it is pinned to."},
		{Name: "saved_at", Type: types.Timestamptz, Comment: "When it was last saved."}},
	Rows: func(s ext.Session, _ func(string) bool) ([]ext.Row, error) {
		return extsql.Stored(s, extension, "SELECT name, query, chart, dashboard, saved_at FROM datapunk_console.queries WHERE owner = $1", s.User().OID)
	}}

func save(s ext.Session, args ext.Row) (any, error) {
	name, query, chart, dashboard := args.Text(0), args.Text(1), args.Text(2), args.Text(3)
	if name == "" || max(len(name), len(dashboard)) > maxNameBytes || len(query)+len(chart) > maxSavedBytes {
		return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "a saved query has a name of 1 to %d bytes, and a text of at most %d", maxNameBytes, maxSavedBytes)
	}
	if err := s.Install(extension); err != nil {
		return nil, err
	}
	// A new row is not inherited from an earlier owner.
	if _, err := s.System("DELETE FROM datapunk_console.queries WHERE owner = $1 AND name = $2", s.User().OID, name); err != nil {
		return nil, err
	}
	saved, err := s.System(`INSERT INTO datapunk_console.queries SELECT $1, $2, $3, nullif($4, '')::jsonb, nullif($5, '')
		WHERE (SELECT count(*) FROM datapunk_console.queries WHERE owner = $1 AND name <> $2) < $6
		ON CONFLICT (owner, name) DO UPDATE SET query = $3, chart = excluded.chart, dashboard = excluded.dashboard, saved_at = now() RETURNING 1`,
		s.User().OID, name, query, chart, dashboard, maxSaved)
	if err == nil && saved == nil {
		err = pgerr.Newf(pgerr.ProgramLimitExceeded, "a role has at most %d saved queries in a database", maxSaved)
	}
	return nil, err
}

func drop(s ext.Session, args ext.Row) (any, error) {
	dropped, err := extsql.Stored(s, extension, "DELETE FROM datapunk_console.queries WHERE owner = $1 AND name = $2 RETURNING 1", s.User().OID, args.Text(0))
	if err == nil && dropped == nil {
		err = pgerr.Newf(pgerr.UndefinedObject, "saved query \"%s\" does not exist", args.Text(0))
	}
	return nil, err
}
