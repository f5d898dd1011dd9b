// Package functions serves an application's Edge Functions at /functions/v1. Each runs in a worker: a process of Deno, which the first
// request starts.
//
// Invariants:
//
//	F1  Only superusers deploy, since a function gets a key of service_role.
//	F2  A worker may use only the files of its own temporary directory, and starts no program.
//	F3  It reaches other servers as datapunk.outbound_allow says, and its database's API without the network. So it cannot connect
//	    to the SQL ports, which may trust loopback.
//	F4  It ends with the node, since it exits when its standard input is closed. Linux also kills it.
package functions

import (
	"embed"

	"datapunk/ext"
	"datapunk/feature/app/api"
	"datapunk/types"
)

const (
	extension = "datapunk_functions"
	root      = "/functions/v1"

	denoSetting    = "datapunk.deno"
	workersSetting = "datapunk.function_workers"
	memorySetting  = "datapunk.function_memory"
	cpuSetting     = "datapunk.function_cpu_time"
	timeoutSetting = "datapunk.function_timeout"
)

//go:embed *.control *.sql
var scripts embed.FS

func init() {
	ext.Register(ext.Extension{Name: extension, Files: scripts, Migrations: []string{branchMigration}, ScriptIsCurrent: true,
		Start: start, Views: views, Health: health, Metrics: metrics, BuiltinFunctions: builtins,
		Routes: api.Service{Name: "functions", Root: root, Serve: serve, OwnAccess: true, WriteError: writeError}.Routes(),
		Kinds: []ext.ObjectKind{
			{Name: "edge function", Merge: ext.MergeSkipped, NoReset: true, Drop: dropRecord,
				Root: ext.ObjectTable{Name: "datapunk_functions.functions", Status: []string{"deployed"}}},
			{Name: "secret of functions", Internal: true, NoReset: true, Root: ext.ObjectTable{Name: "datapunk_functions.secrets"}}},
		Settings: []ext.Setting{
			{Name: denoSetting, Kind: "string", Default: "deno", Context: "sighup", About: "Sets the program that runs Edge Functions; empty turns them off."},
			{Name: workersSetting, Kind: "integer", Default: "16", Min: 1, Max: 1000, Context: "sighup", About: "Sets the maximum number of processes of Edge Functions."},
			{Name: memorySetting, Kind: "integer", Default: "262144", Unit: "kB", Min: 1 << 16, Max: 1 << 30, Context: "sighup",
				About: "Sets the maximum memory of an Edge Function's process, including its temporary files."},
			{Name: cpuSetting, Kind: "integer", Default: "2000", Unit: "ms", Min: 500, Max: 1e9, Context: "sighup",
				About: "Sets the maximum CPU time that an Edge Function may use without returning to its event loop."},
			{Name: timeoutSetting, Kind: "integer", Default: "150000", Unit: "ms", Min: 100, Max: 1e9, Context: "sighup",
				About: "Sets the time limit of a request to an Edge Function, and of its background tasks."}}})
}

var nameParameter = ext.Parameter{Name: "name", Type: types.Text, Required: true, Comment: "The function's name, which follows /functions/v1/."}

var builtins = []ext.BuiltinFunction{
	{OID: 15858, Name: "deploy_function", Impl: bySuperuser(deploy), Comment: "Creates or replaces an Edge Function.",
		Parameters: []ext.Parameter{nameParameter,
			{Name: "files", Type: types.JSONB, Required: true, Comment: "An object from relative paths to texts, or to `{\"base64\": …}`."},
			{Name: "entrypoint", Type: types.Text, Comment: "The path of the main module; index.ts by default."},
			{Name: "import_map", Type: types.Text, Comment: "The path of a deno.json, deno.jsonc or import map."},
			{Name: "verify_jwt", Type: types.BoolType, Comment: "Requires a valid token or API key; true by default."}}},
	{OID: 15859, Name: "drop_function", Impl: bySuperuser(drop), Comment: "Removes an Edge Function.", Parameters: []ext.Parameter{nameParameter}},
	{OID: 15860, Name: "set_function_secret", Impl: bySuperuser(setSecret), Comment: "Sets an environment variable of all Edge Functions.",
		Parameters: []ext.Parameter{
			{Name: "name", Type: types.Text, Required: true, Comment: "The variable."},
			{Name: "value", Type: types.Text, Comment: "Its value; null removes it."}}},
}
