// Package sink sends the changes of tables to Kafka, webhooks and Parquet files, and implements datapunk.changes.
//
// A sink is a row of datapunk_sink.sinks, a replication slot that retains the changes, and a job that runs as its owner. The job stores its
// position after the destination has acknowledged everything before it, and only then advances the slot.
package sink

import (
	"embed"
	"slices"

	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/ingest/files"
	"datapunk/types"
)

const extension = "datapunk_sink"

//go:embed *.control *.sql
var scripts embed.FS

func init() {
	ext.Register(ext.Extension{Name: extension, Files: scripts, Kinds: objectKinds, Health: health, Jobs: listJobs, Metrics: metrics,
		Views: []ext.View{sinksView, errorsView}, BuiltinFunctions: slices.Concat(functions, errorFunctions, divergenceFunctions),
		Migrations: []string{errorsMigration, resyncMigration, divergenceMigration, stopMigration}, ScriptIsCurrent: true, RequiredMigrations: 3,
		DDL: markStale, Settings: []ext.Setting{{Name: resyncSetting, Kind: "enum", Options: []string{"off", "snapshot", "replace"}, Default: "snapshot",
			Context: "user", About: "Sets what sinks send after a statement that changes rows without logging them, such as DETACH PARTITION."}}})
}

const trackFunction types.OID = 15564

var (
	lsnType         = types.BuiltinNamed("pg_lsn")
	nameParameter   = ext.Parameter{Name: "name", Type: types.Text, Required: true, Comment: "The sink."}
	sourceParameter = ext.Parameter{Name: "source", Type: ext.Regclass, Required: true, Comment: "The table."}
)

var functions = []ext.BuiltinFunction{
	{OID: 15560, Name: "create_sink", Impl: ext.Function(create), Comment: "Creates a sink, which starts at commit.",
		Parameters: []ext.Parameter{nameParameter, sourceParameter,
			{Name: "url", Type: types.Text, Required: true, Comment: "`kafka://HOST:PORT/TOPIC`, `https://…` or `s3://BUCKET/PREFIX`."},
			{Name: "format", Type: types.Text, Comment: "`debezium-json` (default) or `debezium-json-schema`; `parquet` for S3."},
			{Name: "server", Type: types.Text, Comment: "A server of kafka_fdw or http_fdw, for its options and user mapping."},
			{Name: "snapshot", Type: types.BoolType, Comment: "Whether the existing rows are sent first; true by default."},
			{Name: "schedule", Type: types.IntervalType, Comment: "How often changes are sent: 100 ms by default, and 10 seconds for S3."}}},
	{OID: 15561, Name: "pause_sink", Grantee: ext.Public, Impl: ext.Function(object.Operation("sink", pause)), Comment: "Stops a sink. Its changes are retained.",
		Parameters: []ext.Parameter{nameParameter}},
	{OID: 15562, Name: "resume_sink", Grantee: ext.Public, Impl: ext.Function(resumeOperation), Comment: "Continues a sink.",
		Parameters: []ext.Parameter{nameParameter, {Name: "restart", Type: types.BoolType, Comment: "Gives up the position and sends a new snapshot."},
			{Name: "url", Type: types.Text, Comment: "Another destination of the same kind."}}},
	{OID: 15563, Name: "drop_sink", Grantee: ext.Public, Impl: ext.Function(drop), Comment: "Removes a sink and its replication slot.",
		Parameters: []ext.Parameter{nameParameter}},
	{OID: trackFunction, Name: "track_changes", Impl: ext.CalendarFunction(track), Comment: "Retains a table's changes for `datapunk.changes`.",
		Parameters: []ext.Parameter{sourceParameter, {Name: "retain", Type: types.IntervalType, Comment: "For how long: 1 day by default; 0 stops."}}},
	{OID: 15565, Name: "changes", Grantee: ext.Public, Impl: ext.SetFunction(changes), Comment: "Returns a table's committed changes in order.",
		Parameters: []ext.Parameter{sourceParameter, {Name: "since", Type: lsnType, Comment: "The last `lsn` that was read; by default all that is retained."},
			{Name: "max_rows", Type: types.Int8, Comment: "Stops after the transaction that reaches this number."}},
		Columns: []ext.Column{
			{Name: "lsn", Type: lsnType, Comment: "The end of the transaction."},
			{Name: "xid", Type: types.Int8, Comment: "The transaction."},
			{Name: "committed_at", Type: types.Timestamptz, Comment: "Its time."},
			{Name: "operation", Type: types.Text, Comment: "INSERT, UPDATE, DELETE or TRUNCATE; or ATTACH, DETACH or TRUNCATE PARTITION."},
			{Name: "before", Type: types.JSONB, Comment: "The old primary key, or with another replica identity the old row."},
			{Name: "after", Type: types.JSONB, Comment: "The new row."}}},
}

var sinksView = ext.View{OID: 15180, Name: "sinks", Grantee: ext.Public, Rows: sinkRows,
	Comment: "The current role's sinks and tracked tables. pg_read_all_stats sees all, without URL and error text.",
	Columns: []ext.Column{
		{Name: "name", Type: types.Text, Comment: "Null for a tracked table."},
		{Name: "owner", Type: types.Text, Comment: "The role as which it runs."},
		{Name: "source", Type: ext.Regclass, Comment: "The table."},
		{Name: "url", Type: types.Text, Comment: "Without user information and query."},
		{Name: "format", Type: types.Text, Comment: "Of its messages or files."},
		{Name: "state", Type: types.Text, Comment: "snapshot, running, failing (and retried), paused or tracking."},
		{Name: "position", Type: lsnType, Comment: "Everything before it is delivered."},
		{Name: "lag_bytes", Type: types.Int8, Comment: "The node's commits since then, which are retained."},
		{Name: "rows_sent", Type: types.Int8, Comment: "Without repetitions."},
		{Name: "last_delivery", Type: types.Timestamptz, Comment: "When it last sent anything."},
		{Name: "last_error", Type: types.Text, Comment: "The last failure, which may be over."},
		{Name: "last_error_at", Type: types.Timestamptz, Comment: "Its time."},
		{Name: "slot_name", Type: types.Text, Comment: "As in pg_replication_slots."},
		{Name: "rows_rejected", Type: types.Int8, Comment: "The changes that went to `datapunk.sink_errors` instead."},
		{Name: "max_errors", Type: types.Int8, Comment: "How many events that holds before the sink stops."},
		{Name: "diverged", Type: types.Text, Comment: "Why its receiver may differ from the table, or null. See `datapunk.resync_sink`."},
	}}

func sinkRows(s ext.Session, _ func(string) bool) ([]ext.Row, error) {
	if installed, err := ext.Installed(s, extension); !installed {
		return nil, err
	}
	here, err := ext.Installation(s, extension)
	if err != nil {
		return nil, err
	}
	rows, err := s.System(`SELECT name, pg_get_userbyid(owner), source::oid, CASE WHEN own THEN url END, format,
			CASE WHEN paused OR installation <> $2 THEN 'paused' WHEN failures > 0 THEN 'failing' WHEN name IS NULL THEN 'tracking'
				WHEN needs_snapshot OR position IS NULL OR resync <> 0 THEN 'snapshot' ELSE 'running' END, pg_lsn(position),
			CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END - pg_lsn(position),
			sent, last_delivery, CASE WHEN own THEN last_error END, last_error_at, slot,
			rejected, max_errors::bigint, (SELECT cause FROM datapunk_sink.divergences WHERE sink = id), owner::oid
		FROM datapunk_sink.sinks, pg_has_role($1::oid, owner, 'USAGE') own
		WHERE own OR pg_has_role($1::oid, 'pg_read_all_stats', 'USAGE') ORDER BY name`, s.User().OID, here)
	for i, r := range rows {
		if refusal := ext.CheckOwner(s.Host(), s.Database().Name, types.OID(r.Int(16))); refusal != nil {
			r[5], r[10] = "paused", ext.ErrorText(refusal)
		}
		rows[i] = r[:16]
		r[3] = ext.NullIf(files.Redacted(r.Text(3)), "")
	}
	return rows, err
}
