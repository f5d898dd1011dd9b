package pipeline

import (
	"datapunk/ext"
	"datapunk/ingest/files"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

var pipelinesView = ext.View{OID: 15104, Name: "pipelines", Grantee: ext.Public, Rows: pipelineRows,
	Comment: "The pipelines of the current role and of the roles whose privileges it has. pg_read_all_stats sees all, without transform and error text.",
	Columns: []ext.Column{
		{Name: "name", Type: types.Text, Comment: "The pipeline."},
		{Name: "owner", Type: types.Text, Comment: "The role as which it runs."},
		{Name: "source", Type: types.Text, Comment: "The relation or file pattern."},
		{Name: "target", Type: ext.Regclass, Comment: "The table that it loads."},
		{Name: "state", Type: types.Text, Comment: "running, failing (and retried) or paused; datapunk.jobs says why it is paused."},
		{Name: "position", Type: types.Text, Comment: "The committed position in the source."},
		{Name: "rows_loaded", Type: types.Int8, Comment: "Rows written since it was created."},
		{Name: "rows_rejected", Type: types.Int8, Comment: "Rows sent to the error table."},
		{Name: "lag", Type: types.Int8, Comment: "What the source had left at the last transaction, if that is known."},
		{Name: "lag_unit", Type: types.Text, Comment: "files, records, bytes or seconds."},
		{Name: "rows_per_second", Type: types.Float8, Comment: "Records read, over about the last 10 seconds."},
		{Name: "last_commit", Type: types.Timestamptz, Comment: "When it last loaded anything."},
		{Name: "last_error", Type: types.Text, Comment: "The last failure, which may be over."},
		{Name: "last_error_at", Type: types.Timestamptz, Comment: "Its time."},
		{Name: "error_table", Type: ext.Regclass, Comment: "Where rejected rows go."},
		{Name: "definition", Type: types.JSONB, Comment: "The transform and the other properties."},
		{Name: "records_read", Type: types.Int8, Comment: "The sum of records_loaded, rows_rejected and records_filtered."},
		{Name: "records_loaded", Type: types.Int8, Comment: "Records that took effect. A transform may make several rows of one."},
		{Name: "records_filtered", Type: types.Int8, Comment: "Records dropped by the transform or a trigger."},
	}}

func pipelineRows(s ext.Session, _ func(string) bool) ([]ext.Row, error) {
	if installed, err := ext.Installed(s, extension); !installed {
		return nil, err
	}
	here, err := ext.Installation(s, extension)
	if err != nil {
		return nil, err
	}
	rows, err := s.System(`SELECT name, pg_get_userbyid(owner), converted->>'files', target::oid,
			CASE WHEN paused OR installation <> $2 THEN 'paused' WHEN failures > 0 THEN 'failing' ELSE 'running' END,
			position, loaded, rejected, CASE WHEN lag_unit IS NOT NULL THEN lag END, lag_unit,
			CASE WHEN last_commit > clock_timestamp() - $3 THEN round(rate::numeric, 1) ELSE 0 END, last_commit,
			CASE WHEN own THEN last_error END, last_error_at, error_table::oid, CASE WHEN own THEN converted - 'files' END,
			coalesce(records_read, loaded + rejected), coalesce(records_loaded, loaded), records_filtered, source::oid
		FROM (SELECT *, `+currentDefinition+` AS converted FROM datapunk_pipeline.pipelines) p, pg_has_role($1::oid, owner, 'USAGE') own
		WHERE own OR pg_has_role($1::oid, 'pg_read_all_stats', 'USAGE') ORDER BY name`, s.User().OID, here, rateWindow)
	if err != nil {
		return nil, err
	}
	jobs, err := s.Host().Jobs().Status(s.Context(), false)
	held := map[string]string{} // reasons that the table does not have
	for _, j := range jobs {
		if j.Extension == extension && j.Key.Database == uint32(s.Database().OID) && j.Paused != pausedByUser && j.Paused != pausedInCopy {
			held[j.Name] = j.Paused
		}
	}
	for i, r := range rows {
		source := len(r) - 1
		if rows[i] = r[:source]; r[2] == nil {
			r[2] = string(format.AppendText(nil, s.Env().Format, vector.Value(ext.Regclass, r.Int(source)), 0))
		}
		if r[2] = files.Redacted(r.Text(2)); held[r.Text(0)] != "" {
			r[4], r[12] = "paused", held[r.Text(0)]
		}
	}
	return rows, err
}

var filesView = ext.View{OID: 15108, Name: "pipeline_files", Grantee: ext.Public, Rows: fileRows,
	Comment: "The files that the current role's pipelines have read.",
	Columns: []ext.Column{
		{Name: "pipeline", Type: types.Text, Comment: "The pipeline."},
		{Name: "path", Type: types.Text, Comment: "The file."},
		{Name: "size", Type: types.Int8, Comment: "Its bytes when it was read."},
		{Name: "line", Type: types.Int8, Comment: "The last line that is committed."},
		{Name: "done", Type: types.BoolType, Comment: "Whether that is its end, so that the file can be removed."},
		{Name: "loaded_at", Type: types.Timestamptz, Comment: "The time of that transaction."},
		{Name: "records_read", Type: types.Int8, Comment: "The sum of the next three columns."},
		{Name: "records_loaded", Type: types.Int8, Comment: "Records that took effect."},
		{Name: "records_rejected", Type: types.Int8, Comment: "Records sent to the error table."},
		{Name: "records_filtered", Type: types.Int8, Comment: "Records dropped by the transform or a trigger."},
		{Name: "replaced", Type: types.BoolType, Comment: "Whether another file has taken its path. Then done is null."},
		{Name: "renamed_from", Type: types.Text, Comment: "The previous path of an S3 object that was taken for renamed, and not loaded again."},
		{Name: "duplicate_of", Type: types.Text, Comment: "An earlier file with the same content. Both were loaded."},
	}}

func fileRows(s ext.Session, _ func(string) bool) ([]ext.Row, error) {
	return ext.SystemIfInstalled(s, extension, `SELECT name, path, size, line, CASE WHEN NOT replaced THEN done END, loaded_at,
			l.read, l.loaded, l.rejected, l.filtered, replaced, f.state->>'renamed_from',
			CASE WHEN f.state ? 'digest' AND done THEN lag(path) OVER (PARTITION BY pipeline, f.state->'digest' ORDER BY loaded_at, generation) END
		FROM datapunk_pipeline.pipelines p JOIN datapunk_pipeline.files f ON pipeline = p.id, coalesce(f.state ? 'replaced', false) replaced,
			jsonb_to_record(coalesce(f.state->'ledger', '{}')) l (read bigint, loaded bigint, rejected bigint, filtered bigint)
		WHERE pg_has_role($1::oid, owner, 'USAGE') ORDER BY 1, 2, generation`, s.User().OID)
}
