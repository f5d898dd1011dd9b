package listing

import (
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/label"
	"datapunk/catalog/privilege"
	"datapunk/types"
)

// Internal reports whether a schema is the built-in one, or one in which a built-in feature keeps its state. The schemas of
// extensions that PostgreSQL has too, such as cron, are not.
func Internal(c catalog.Snapshot, schema types.OID) bool {
	if schema < desc.FirstUser {
		return schema == catalog.BuiltinSchema
	}
	s := c.Schema(schema)
	return s != nil && strings.HasPrefix(s.Name, catalog.BuiltinName+"_") && (s.Name == label.PolicySchema || privilege.Provided(c, desc.ClassSchema, schema))
}

type columnTypeSchemas struct{}

// HasColumnType reports whether a column of a user's relation has a type of the schema. Such a schema must stay in pg_namespace,
// or joins from the column to its type's schema would lose the column.
func HasColumnType(c catalog.Snapshot, schema types.OID) bool {
	return c.Memo(columnTypeSchemas{}, func() any {
		used := map[types.OID]bool{}
		for o := range c.All(desc.ClassRelation) {
			if r := o.(*desc.Relation); !Internal(c, r.Schema) {
				for _, column := range r.Columns {
					if t := c.Type(column.Type); t != nil && !column.Dropped {
						used[t.Schema] = true
					}
				}
			}
		}
		return used
	}).(map[types.OID]bool)[schema]
}
