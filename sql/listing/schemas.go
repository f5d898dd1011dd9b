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
