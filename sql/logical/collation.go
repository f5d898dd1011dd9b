package logical

import (
	"datapunk/catalog/desc"
	"datapunk/types"
)

// CreateCollation creates a collation.
type CreateCollation struct {
	Collation   desc.Collation
	IfNotExists bool
}

// Tag implements Utility.
func (*CreateCollation) Tag() string { return "CREATE COLLATION" }

// RefreshCollation notes the version of a collation's order.
type RefreshCollation struct{ Collation types.OID }

// Tag implements Utility.
func (*RefreshCollation) Tag() string { return "ALTER COLLATION" }
