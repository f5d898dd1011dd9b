package pipeline

import "encoding/json"

var migrations = []string{addLedger, addTables, addCursors}

// addLedger stores the ledgers of pipelines and files, and lets several files have had one path. Where a pipeline's records_read and
// records_loaded are null, each row that it has loaded counts as a record.
const addLedger = `
ALTER TABLE datapunk_pipeline.pipelines ADD records_read bigint, ADD records_loaded bigint,
  ADD records_filtered bigint NOT NULL DEFAULT 0, ADD batch_types jsonb;
ALTER TABLE datapunk_pipeline.files ADD generation bigint NOT NULL DEFAULT 0, ADD state jsonb, DROP CONSTRAINT files_pkey;
ALTER TABLE datapunk_pipeline.files ADD PRIMARY KEY (pipeline, path, generation);`

// addTables adds the tables after a pipeline's first, and what a pipeline remembers of each.
const addTables = `
CREATE TABLE datapunk_pipeline.tables (pipeline bigint, source regclass, target regclass NOT NULL, transform text, scope text, search_path text NOT NULL,
  PRIMARY KEY (pipeline, source));
CREATE TABLE datapunk_pipeline.table_states (pipeline bigint, source regclass, state jsonb NOT NULL, PRIMARY KEY (pipeline, source));
ALTER TABLE datapunk_pipeline.tables ENABLE ROW LEVEL SECURITY;
ALTER TABLE datapunk_pipeline.table_states ENABLE ROW LEVEL SECURITY`

// addCursors adds the rows that a pipeline with a cursor column reads again; see storedWindow.
const addCursors = `
CREATE TABLE datapunk_pipeline.cursors (pipeline bigint, chunk bigint, state jsonb NOT NULL, PRIMARY KEY (pipeline, chunk));
ALTER TABLE datapunk_pipeline.cursors ENABLE ROW LEVEL SECURITY`

// currentDefinition is the column definition in today's form. It converts when a pipeline is read, so that it covers dumps
// and branches too. A folder from before release 0.5 had no subfolders, and an older stream kept the versions of a row.
const currentDefinition = `(definition
	|| CASE WHEN right(definition->>'files', 1) = '/' AND NOT definition ? 'reads_as_import'
		THEN jsonb_build_object('files', (definition->>'files') || '*') ELSE '{}' END
	|| CASE WHEN source IS NOT NULL AND NOT definition ?| '{cursor_column,upsert,replaces_versions}'
		THEN '{"keep_versions": true}'::jsonb ELSE '{}' END)`

// encode returns a definition with the keys by which currentDefinition and release 0.5 know that it is in today's form.
func (d definition) encode() ([]byte, error) {
	return json.Marshal(struct {
		definition
		Subfolders       bool `json:"reads_as_import"`
		ReplacesVersions bool `json:"replaces_versions,omitempty"`
	}{d, true, !d.KeepVersions})
}
