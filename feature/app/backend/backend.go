// Package backend prepares a database as the back end of an application that was written for Supabase, and applies its migrations.
package backend

import (
	_ "embed"

	"datapunk/ext"
	"datapunk/feature/app/api"
	"datapunk/feature/app/auth"
	"datapunk/feature/app/realtime"
	"datapunk/feature/app/storage"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

var (
	//go:embed base.sql
	baseScript string
	//go:embed first.sql
	firstScript string
)

func init() {
	ext.Register(ext.Extension{Name: "datapunk_backend", BuiltinFunctions: []ext.BuiltinFunction{
		{OID: 15775, Name: "prepare_app", Impl: ext.SetFunction(prepare),
			Comment: "Creates the roles, schemas and keys that applications for Supabase expect, and exposes the schema public.",
			Parameters: []ext.Parameter{
				{Name: "site_url", Type: types.Text, Comment: "The application's address; `http://localhost:3000` at first."},
				{Name: "api_url", Type: types.Text, Comment: "The address at which browsers reach this database's API, for links in mails."}},
			Columns: []ext.Column{
				{Name: "anon_key", Type: types.Text, Comment: "The API key for browsers, or null if it exists already."},
				{Name: "service_key", Type: types.Text, Comment: "The API key that bypasses row security, or null if it exists already."}}}}})
}

func prepare(s ext.Session, args ext.Row) ([]ext.Row, error) {
	if !s.Superuser() {
		return nil, pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to prepare a database for an application")
	}
	if err := api.RunScript(s, baseScript+firstScript+`SELECT datapunk.expose_schema('public');
		SELECT datapunk.configure_api(jwt_roles => '{anon,authenticated,service_role}', extra_search_path => '{public,extensions}', max_rows => 1000,
			origins => '{http://localhost:3000}')`); err != nil {
		return nil, err
	}
	if err := auth.Prepare(s, args.Text(0), args.Text(1)); err != nil {
		return nil, err
	}
	if err := storage.Prepare(s); err != nil {
		return nil, err
	}
	if err := realtime.Prepare(s); err != nil {
		return nil, err
	}
	return s.System("SELECT datapunk.create_api_key('anon', 'anon'), datapunk.create_api_key('service_role', 'service_role')")
}
