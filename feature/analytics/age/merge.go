package age

import (
	"datapunk/catalog"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

// checkMergedLabels refuses a merge that gives two labels of a graph one number, and so their vertices or edges the same ids.
func checkMergedLabels(s ext.Session, before, _ catalog.Snapshot) error {
	rows, err := s.System(`SELECT a.relation::oid, a.relation::text, b.relation::text
		FROM ag_catalog.ag_label a JOIN ag_catalog.ag_label b ON a.graph = b.graph AND a.id = b.id AND a.name <> b.name`)
	for _, row := range rows {
		if before.Relation(types.OID(row.Int(0))) == nil {
			return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "cannot merge because labels %s and %s have the same number", row.Text(1), row.Text(2)).
				WithHint("Drop one of them, and create it again.")
		}
	}
	return err
}
