// Package pipeline loads files, streams and tables continuously, and serves POST /ingest.
//
// A pipeline is a row of datapunk_pipeline.pipelines and a job that runs as its owner.
//
// Invariants:
//
//	P1  Rows, rejected rows and the source's position commit in one transaction, so each record takes effect once. A mirror instead
//	    replaces all rows in that transaction.
//	P2  That transaction checks the definition's version, so nothing is loaded after a pause, replay or drop has committed.
//	P3  A source is acknowledged only after the commit is durable, and read only as fast as rows commit.
//	P4  A transaction commits only if its ledger balances: records read = loaded + rejected + filtered.
package pipeline

import (
	"embed"
	"slices"

	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/types"
)

const extension = "datapunk_pipeline"

//go:embed *.control *.sql
var scripts embed.FS

func init() {
	ext.Register(ext.Extension{Name: extension, Files: scripts, Migrations: migrations, ScriptIsCurrent: true, RequiredMigrations: 3,
		Kinds: objectKinds, Health: withDiverged(health), Jobs: listJobs,
		Metrics: metrics, Views: []ext.View{pipelinesView, filesView, tablesView}, Start: start,
		BuiltinFunctions: slices.Concat(functions, tableFunctions, []ext.BuiltinFunction{previewFunction}), Routes: []ext.Route{{Pattern: "POST /ingest/{table}", Serve: serveIngest}}})
}

var (
	nameParameter   = ext.Parameter{Name: "name", Type: types.Text, Required: true, Comment: "The pipeline."}
	targetParameter = ext.Parameter{Name: "target", Type: ext.Regclass, Required: true, Comment: "The table to load."}
	errorsParameter = ext.Parameter{Name: "error_table", Type: types.Text, Comment: "For rejected rows; by default the target's name with `_errors`."}
	columnsPolicy   = ext.Parameter{Name: "new_columns", Type: types.Text, Comment: "`refuse`, `add`, `quarantine` or `ignore`. The default is `add` for the changes of a SQL database, and else `refuse`."}
	formatParameter = ext.Parameter{Name: "format", Type: types.Text, Comment: "Of files, as in `read_FORMAT`; detected by default."}
	formatOptions   = ext.Parameter{Name: "options", Type: types.JSONB, Comment: "Options of `read_FORMAT`."}
)

// alterable are the parameters that create_pipeline and alter_pipeline share.
var alterable = []ext.Parameter{
	{Name: "transform", Type: types.Text, Comment: "A query over the relation `batch`."},
	{Name: "schedule", Type: types.IntervalType, Comment: "How often files or a table are polled; 1 second by default."},
	{Name: "on_error", Type: types.Text, Comment: "`quarantine` (also `dlq`) or `stop`. The latter is the default only for the changes of a database, and for a mirror."},
	errorsParameter, columnsPolicy,
	{Name: "rate_limit", Type: types.Int8, Comment: "Records per second; 0 (default) is unlimited."},
	{Name: "upsert", Type: types.BoolType, Comment: "A row replaces the one with its primary key."},
	formatParameter,
	{Name: "options", Type: types.JSONB, Comment: "Options of `read_FORMAT`; for a cursor column, `lookback` and `lookback_rows`; for the changes of a database, `keep_versions`."},
}

var functions = []ext.BuiltinFunction{
	{OID: 15520, Name: "create_pipeline", Grantee: ext.Public, Impl: ext.Function(create), Comment: "Creates a pipeline, which starts at commit.",
		Parameters: slices.Concat([]ext.Parameter{nameParameter,
			{Name: "source", Type: types.Text, Required: true, Comment: "A relation, or a path, pattern or URL with a slash in it."}, targetParameter},
			alterable, []ext.Parameter{{Name: "cursor_column", Type: types.Text, Comment: "An ascending column by which a relation is polled."}, modeParameter})},
	{OID: 15521, Name: "alter_pipeline", Grantee: ext.Public, Impl: ext.Function(alter), Comment: "Changes the given properties of a pipeline.",
		Parameters: slices.Concat([]ext.Parameter{nameParameter}, alterable, []ext.Parameter{modeParameter})},
	{OID: 15522, Name: "pause_pipeline", Grantee: ext.Public, Impl: ext.Function(object.Operation("pipeline", pause)), Comment: "Stops a pipeline at its position.",
		Parameters: []ext.Parameter{nameParameter}},
	{OID: 15523, Name: "resume_pipeline", Grantee: ext.Public, Impl: ext.Function(object.Operation("pipeline", resume)), Comment: "Continues a paused, failing or restored pipeline.",
		Parameters: []ext.Parameter{nameParameter}},
	{OID: 15524, Name: "replay_pipeline", Grantee: ext.Public, Impl: ext.Function(replay), Comment: "Reads a pipeline's source again.",
		Parameters: []ext.Parameter{nameParameter,
			{Name: "since", Type: types.Text, Comment: "An earlier position, or the path of one file; by default the beginning."}}},
	{OID: 15525, Name: "drop_pipeline", Grantee: ext.Public, Impl: ext.Function(drop), Comment: "Removes a pipeline. Its tables stay.",
		Parameters: []ext.Parameter{nameParameter, {Name: "if_exists", Type: types.BoolType, Comment: "A missing pipeline is no error."}}},
	{OID: 15526, Name: "retry_errors", Grantee: ext.Public, Impl: ext.SetFunction(retryErrors), Comment: "Loads rejected rows again.",
		Parameters: []ext.Parameter{targetParameter, errorsParameter, {Name: "run_id", Type: types.Int8, Comment: "Only the rows of this load."},
			{Name: "id", Type: types.Int8, Comment: "Only this row of the error table."}},
		Columns: []ext.Column{{Name: "loaded", Type: types.Int8, Comment: "Rows written."},
			{Name: "rejected", Type: types.Int8, Comment: "Rows that failed again."}}},
	{OID: 15527, Name: "ingest", Grantee: ext.Public, Impl: ext.Function(ingest), Returns: types.JSONB, Comment: "Loads a file's content, as `POST /ingest` does.",
		Parameters: []ext.Parameter{targetParameter, {Name: "data", Type: types.Builtin(types.OIDBytea), Required: true, Comment: "The content."},
			formatParameter, formatOptions, columnsPolicy,
			{Name: "on_error", Type: types.Text, Comment: "`stop` (default), `quarantine`, or `report`, which skips bad rows and only lists them."}, errorsParameter,
			{Name: "idempotency_key", Type: types.Text, Comment: "A repeated call with this key loads nothing."}}},
}
