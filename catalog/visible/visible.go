// Package visible decides which objects a role sees in the data catalog, in lineage and under datapunk.catalog_visibility.
// As in information_schema, it needs some privilege on an object. It also needs USAGE on the schema.
package visible

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/types"
)

// To is the catalog as one role sees it.
type To struct {
	Catalog catalog.Snapshot
	Role    types.OID
}

func (v To) holds(owner types.OID, class byte, grants []desc.Grant) bool {
	held, _ := privilege.Held(v.Catalog, v.Role, owner, class, grants)
	return held != 0 || privilege.Inherits(v.Catalog, v.Role, owner)
}

// Schema reports whether the role may look up names in a schema.
func (v To) Schema(oid types.OID) bool {
	s := v.Catalog.Schema(oid)
	if s == nil {
		return false
	}
	held, _ := privilege.Held(v.Catalog, v.Role, s.Owner, 'n', s.Grants)
	return held&desc.Usage != 0
}

// Column reports whether the role sees a column, or with 0 any part of the relation. r may be nil.
func (v To) Column(r *desc.Relation, column int16) bool {
	if r == nil || column < 0 || int(column) > len(r.Columns) || column > 0 && r.Columns[column-1].Dropped || !v.Schema(r.Schema) {
		return false
	}
	if held, _ := privilege.Relation(r).Held(v.Catalog, v.Role); held != 0 || privilege.Inherits(v.Catalog, v.Role, r.Owner) {
		return true
	}
	for i := range r.Columns {
		if n := int16(i + 1); (column == 0 || column == n) && !r.Columns[i].Dropped && privilege.HasColumn(v.Catalog, v.Role, r, n) != 0 {
			return true
		}
	}
	return false
}

// Routine reports whether the role sees a user's function or procedure.
func (v To) Routine(oid types.OID) bool {
	f, ok := v.Catalog.Get(desc.ClassProc, oid).(*desc.Function)
	if !ok || !v.Schema(f.Schema) {
		return false
	}
	var grants []desc.Grant
	if g, ok := v.Catalog.Get(desc.GrantsClass(desc.ClassProc), oid).(*desc.ObjectGrants); ok {
		grants = g.Grants
	}
	return v.holds(f.Owner, 'f', grants)
}
