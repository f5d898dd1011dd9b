package pgroll

import (
	"maps"
	"slices"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
)

// withoutGrouping removes what a dump and restore may rearrange in an expression: nested ANDs, and the casts of a list of varchars.
var withoutGrouping = strings.NewReplacer("(", "", ")", "", "::text[]", "", "::text", "")

// definitions describes the original columns, and those of their constraints and indexes that have duplicates.
func (w swap) definitions(r *runner) map[string]string {
	found := map[string]string{}
	originals, _ := w.names()
	r.withSettings(func() {
		for _, c := range loadColumns(r, w.Table) {
			if slices.Contains(originals, c.name) {
				found["column "+quote(c.name)] = c.typ + textutil.When(c.notNull, " NOT NULL") + " DEFAULT " + withoutGrouping.Replace(c.deflt)
			}
		}
		for _, d := range loadDependents(r, w.Table, originals) {
			switch {
			case d.incoming || !slices.Contains(w.Replaced, d.name):
			case d.kind == "i":
				found["index "+quote(d.name)] = withoutGrouping.Replace(d.indexDefinition) + textutil.JSON(d.attributes())
			default:
				found["constraint "+quote(d.name)] = withoutGrouping.Replace(d.definition) + textutil.JSON(d.attributes())
			}
		}
	}, "TimeZone", "UTC", "bytea_output", "hex", "quote_all_identifiers", "off")
	return found
}

// checkDrift fails if other DDL has changed what start copied, since the swap would undo that change.
func (w swap) checkDrift(r *runner) {
	if w.Copied == nil {
		return
	}
	now := w.definitions(r)
	for _, object := range slices.Sorted(maps.Keys(w.Copied)) {
		if now[object] != w.Copied[object] {
			r.fail(pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "%s of table %s has been changed or dropped during the migration", object, w.Table).
				WithHint("Undo that change, or roll the migration back and start it again."))
		}
	}
}
