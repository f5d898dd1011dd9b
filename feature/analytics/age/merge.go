package age

import (
	"datapunk/catalog"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/safesql"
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

// danglingEdges lists the edges of a graph that lack one of their vertices.
func danglingEdges(s ext.Session, graph string) (edges []string, err error) {
	schema := safesql.Ident(graph)
	sql := safesql.Format(`SELECT e.id::text FROM (SELECT id, start_id FROM %s._ag_label_edge UNION ALL SELECT id, end_id FROM %s._ag_label_edge) e (id, vertex)
		WHERE NOT EXISTS (SELECT FROM %s._ag_label_vertex v WHERE v.id OPERATOR(ag_catalog.=) e.vertex)`, schema, schema, schema)
	_, err = s.Run(ext.Query{SQL: sql.String(), Each: func(r ext.Row) error {
		edges = append(edges, "edge "+r.Text(0))
		return nil
	}})
	return edges, err
}
