package api

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/types"
)

// What a client may see is decided here for all services. Which rows and values of a served relation it gets is left to a query of its role.

// ServedAs returns the relation through which clients reach the rows of r, or nil if that is not in one of the schemas. For a partition
// it is the root, since a partition lacks the root's row policies and privileges.
func ServedAs(c catalog.Snapshot, schemas []string, r *desc.Relation) *desc.Relation {
	if r == nil || r.Kind != desc.Table && r.Kind != desc.ForeignTable && r.View == nil {
		return nil
	}
	r = r.Root(c)
	if schema := c.Schema(r.Schema); schema == nil || !slices.Contains(schemas, schema.Name) {
		return nil
	}
	return r
}

// Serves reports whether a request may name a relation, which may be nil.
func Serves(c catalog.Snapshot, schemas []string, r *desc.Relation) bool {
	return r != nil && ServedAs(c, schemas, r) == r
}

// ReadableColumns returns the numbers of the columns that a role may read. It returns nil for a relation that is not served.
func ReadableColumns(c catalog.Snapshot, schemas []string, role types.OID, r *desc.Relation) (numbers []int16) {
	if !Serves(c, schemas, r) || !privilege.Uses(c, role, c.Schema(r.Schema)) {
		return nil
	}
	for i, column := range r.Columns {
		if number := int16(i + 1); !column.Dropped && privilege.Reads(c, role, r, number) {
			numbers = append(numbers, number)
		}
	}
	return numbers
}
