// Package iceberg publishes tables as Apache Iceberg tables (format version 2), and serves a read-only REST catalog of them.
//
// A refresh writes the whole table as a new snapshot: Parquet files, a manifest, a manifest list and a metadata file, all under new
// names. The row of datapunk_iceberg.tables is the catalog's pointer, so a snapshot appears when its transaction commits. Files of
// expired snapshots are deleted after that.
package iceberg

import (
	"embed"

	"datapunk/ext"
	"datapunk/feature/internal/extsql"
	"datapunk/types"
)

const extension = "datapunk_iceberg"

//go:embed *.control *.sql
var scripts embed.FS

func init() {
	ext.Register(ext.Extension{Name: extension, Files: scripts, Kinds: objectKinds, Jobs: listJobs, Views: []ext.View{tablesView}, BuiltinFunctions: functions,
		Routes: routes, Metrics: metrics})
}

var sourceParameter = ext.Parameter{Name: "source", Type: ext.Regclass, Required: true, Comment: "The table or materialized view."}

var functions = []ext.BuiltinFunction{
	{OID: 15954, Name: "publish_iceberg", Returns: types.Int8, Impl: ext.Function(publish),
		Comment: "Publishes a table, or changes its schedule and history. Writes a snapshot and returns its id.",
		Parameters: []ext.Parameter{sourceParameter,
			{Name: "location", Type: types.Text, Required: true, Comment: "An absolute directory, or `s3://BUCKET/PREFIX`."},
			{Name: "schedule", Type: types.IntervalType, Comment: "How often to refresh; by default only on request."},
			{Name: "keep_snapshots", Type: types.Int4, Comment: "From 1 to 1000; 5 by default."}}},
	{OID: 15955, Name: "refresh_iceberg", Grantee: ext.Public, Returns: types.Int8, Impl: ext.Function(refresh),
		Comment: "Writes a new snapshot of a published table and returns its id.", Parameters: []ext.Parameter{sourceParameter}},
	{OID: 15956, Name: "unpublish_iceberg", Grantee: ext.Public, Impl: ext.Function(unpublish), Comment: "Removes a table from the catalog, and deletes its files.",
		Parameters: []ext.Parameter{sourceParameter, {Name: "keep_files", Type: types.BoolType, Comment: "Leaves the files."}}},
}

var tablesView = ext.View{OID: 15950, Name: "iceberg_tables", Grantee: ext.Public, Rows: tableRows,
	Comment: "The published tables that the current role may read in full.",
	Columns: []ext.Column{
		{Name: "schema_name", Type: types.Text, Comment: "The Iceberg namespace."},
		{Name: "table_name", Type: types.Text, Comment: "The table."},
		{Name: "owner", Type: types.Text, Comment: "The role as which it is refreshed."},
		{Name: "location", Type: types.Text, Comment: "Where its files are."},
		{Name: "schedule", Type: types.IntervalType, Comment: "How often it is refreshed."},
		{Name: "snapshot_id", Type: types.Int8, Comment: "The current snapshot."},
		{Name: "snapshots", Type: types.Int4, Comment: "How many are kept now."},
		{Name: "row_count", Type: types.Int8, Comment: "Of the current snapshot."},
		{Name: "refreshed_at", Type: types.Timestamptz, Comment: "Its time."},
		{Name: "metadata_location", Type: types.Text, Comment: "The metadata file, for readers without a catalog. Null from an erasure until the next refresh."},
		{Name: "metadata", Type: types.JSON, Comment: "Its content."},
	}}

// tableRows leaves out tables of which privileges or row policies hide anything from the role, since the files have it all.
func tableRows(s ext.Session, _ func(string) bool) ([]ext.Row, error) {
	rows, err := extsql.Stored(s, extension, `SELECT nspname::text, relname::text, pg_get_userbyid(owner), location, schedule, (metadata->>'current-snapshot-id')::bigint,
			json_array_length(metadata->'snapshots'), (metadata->'snapshots'->-1->'summary'->>'total-records')::bigint,
			to_timestamp((metadata->>'last-updated-ms')::bigint / 1000.0), CASE WHEN state->>'erased' IS NULL THEN state->>'metadata_file' END,
			CASE WHEN state->>'erased' IS NULL THEN metadata END, c.oid
		FROM datapunk_iceberg.tables JOIN pg_class c ON c.oid = source JOIN pg_namespace n ON n.oid = relnamespace
		WHERE metadata IS NOT NULL AND has_schema_privilege($1::oid, n.oid, 'USAGE') AND has_table_privilege($1::oid, c.oid, 'SELECT') ORDER BY 1, 2`, s.User().OID)
	var visible []ext.Row
	for _, r := range rows {
		last := len(r) - 1
		if table := types.OID(r.Int(last)); !s.Env().Names.Secured(table) && s.Env().Names.Readable(table, 0) {
			visible = append(visible, r[:last])
		}
	}
	return visible, err
}

var metrics = []ext.MetricSet{{Name: "datapunk_iceberg", Labels: []string{"schemaname", "relname"}, PerDatabase: true, Ranked: true,
	Metrics: []ext.Metric{
		ext.Gauge.Named("rows", "Rows of the current snapshot."),
		ext.MaxGauge.Named("age_seconds", "Time since the last refresh.")},
	Query: "SELECT schema_name, table_name, row_count, now() - refreshed_at, row_count FROM pg_datapunk.iceberg_tables"}}
