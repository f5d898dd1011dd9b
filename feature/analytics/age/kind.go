package age

import (
	"strings"

	"datapunk/ext"
	"datapunk/internal/pgerr"
)

var objectKinds = []ext.ObjectKind{{
	Name: "graph", Query: `SELECT nspname, nspowner, format('SELECT ag_catalog.create_graph(%L)', nspname), c.oid
		FROM pg_namespace n JOIN pg_class c ON c.relnamespace = n.oid AND relname = '_ag_label_vertex'`,
}}

// keepLabels refuses to move a label's table out of the schema of its graph, where Cypher would not find it.
func keepLabels(_ ext.Session, c *ext.DDLCommand) error {
	for _, id := range c.Changed {
		before, after := c.Before.Relation(id.OID), c.After.Relation(id.OID)
		if before == nil || after == nil || before.Schema == after.Schema || len(after.Parents) == 0 {
			continue
		}
		if root := c.After.Relation(after.Parents[0]); root.Schema == before.Schema && strings.HasPrefix(root.Name, "_ag_label_") {
			return pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot move label \"%s\" out of its graph", after.Name)
		}
	}
	return nil
}
