package system

import (
	"datapunk/catalog/desc"
)

// namespaces is pg_namespace.
func namespaces() Table {
	return globals("pg_namespace", desc.ClassSchema, "nspname", func(r *Rows, s *Source, n *desc.Schema) {
		r.Add(n.OID, n.Name, n.Owner, aclOf(s, n.Grants))
	})
}
