package pipeline

import (
	"fmt"
	"strconv"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

var objectKinds = []ext.ObjectKind{{
	Name: "pipeline", Creator: "datapunk.create_pipeline", Operable: true, Installation: "installation", Revised: object.NextVersion,
	Work: &ext.ObjectWork{Job: "id", State: object.StoredState, Switch: object.ByName(pause, resume)},
	Root: ext.ObjectTable{Name: "datapunk_pipeline.pipelines", Rules: pipelineRules, Owner: "owner",
		Progress: []string{"position", "loaded", "rejected", "records_read", "records_loaded", "records_filtered", "batch_types"},
		Status:   []string{"version", "paused", "lag", "lag_unit", "rate", "last_commit", "failures", "last_error", "last_error_at"},
		References: []ext.Reference{
			{Column: "target", Writes: true, Altered: keepColumns}, {Column: "source", Altered: keepColumns}, {Column: "error_table", Writes: true},
			{Column: "definition.transform", Form: ext.SQLText, Context: "definition.settings.search_path"},
			{Column: "definition.cursor_column", Form: ext.ColumnName, Context: "source"}}},
	Parts: []ext.ObjectTable{{Name: "datapunk_pipeline.files", Class: ext.ProgressState, Links: []ext.Link{{Column: "pipeline", Key: "id"}}},
		{Name: "datapunk_pipeline.tables", Links: []ext.Link{{Column: "pipeline", Key: "id"}}, References: []ext.Reference{
			{Column: "target", Writes: true}, {Column: "source"}, {Column: "transform", Form: ext.SQLText, Context: "search_path"}}},
		{Name: "datapunk_pipeline.cursors", Class: ext.ProgressState, Links: []ext.Link{{Column: "pipeline", Key: "id"}}},
		{Name: "datapunk_pipeline.table_states", Class: ext.ProgressState, Links: []ext.Link{{Column: "pipeline", Key: "id"}}}},
	Drop: func(s ext.Session, r ext.Record) error { _, err := drop(s, ext.Row{r["name"], true}); return err },
}, {
	Name: "ingest request", Internal: true, Creator: "datapunk.ingest", Root: ext.ObjectTable{Name: "datapunk_pipeline.requests"},
}}

// keepColumns protects a running pipeline, which matches the fields of its source with columns by name.
func keepColumns(r ext.Record, c catalog.Snapshot, before, after *desc.Relation) error {
	for i, old := range before.Columns {
		verb := "rename"
		switch dropped := i >= len(after.Columns) || after.Columns[i].Dropped; {
		case old.Dropped || r["paused"] != "f":
			continue
		case dropped && after.Number(old.Name) <= 0 && mayLoad(r, c, after, old.Name):
			verb = "drop"
		case dropped || after.Columns[i].Name == old.Name:
			continue
		}
		return pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot %s column %s of %s because pipeline %s matches columns by name", verb, old.Name, after.Name, r["name"]).
			WithHint("Pause the pipeline, and adapt its source or its transform before you resume it.")
	}
	return nil
}

// mayLoad reports whether a pipeline may copy a column of table, which is its source or its target. The fields of files and of a
// transform are not known in advance. What a transform reads is a dependency of its own.
func mayLoad(r ext.Record, c catalog.Snapshot, table *desc.Relation, column string) bool {
	other, isTarget := r["target"], r["target"] == fmt.Sprint(table.OID)
	if isTarget {
		other = r["source"]
	}
	oid, _ := strconv.ParseUint(other, 10, 32)
	counterpart := c.Relation(types.OID(oid))
	if counterpart == nil || isTarget && object.Field(r, "definition.transform") != "" {
		return isTarget
	}
	return counterpart.Number(column) > 0
}

var pipelineRules = ext.ObjectRules{
	Fixed: []string{"source", "target", "definition.files", "definition.cursor_column"},
	Valid: []string{"octet_length(name) BETWEEN 1 AND 63"}, Check: checkDefinition}

func checkDefinition(_ ext.Session, r ext.Record) error {
	var d definition
	if err := object.Decode(r, "definition", &d); err != nil {
		return err
	} else if d.Schedule < minSchedule || d.RateLimit < 0 || d.Settings == nil || (d.Files == "") == (r["source"] == "") {
		return invalid("a pipeline needs one source, settings, a schedule of at least %s, and no negative rate_limit", minSchedule)
	}
	return nil
}
