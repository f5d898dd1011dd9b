package catalog

import (
	"strings"

	"datapunk/types"
)

// The built-in schema holds the views and procedures that PostgreSQL does not have (decision 029).
const (
	// BuiltinSchema is its OID. Its objects have the OIDs from there up to types.FirstUser.
	BuiltinSchema types.OID = 15000
	// BuiltinName is the schema's name, unless a user's schema has taken it.
	BuiltinName = "datapunk"
	// BuiltinAlias always resolves to the schema, and is its name while a user's schema has taken BuiltinName.
	BuiltinAlias = "pg_datapunk"
)

// IsBuiltin reports whether an OID is that of the built-in schema or of one of its objects.
func IsBuiltin(oid types.OID) bool { return oid >= BuiltinSchema && oid < types.FirstUser }

// FoundUnqualified reports whether an object of the built-in schema is found without its schema, provided that nothing in the
// search path has its name. That holds for the names that other systems have established.
func FoundUnqualified(name string) bool {
	return strings.HasPrefix(name, "dolt_") || strings.HasPrefix(name, "pg_") || name == "active_branch"
}
