package logical

import (
	"datapunk/catalog/desc"
	"datapunk/types"
)

type (
	// CreatePublication creates a publication.
	CreatePublication struct {
		Publication desc.Publication
		Tables      []desc.PublicationTable
		Schemas     []types.OID
	}

	// AlterPublication changes its options, or what it publishes.
	AlterPublication struct {
		Publication types.OID
		Options     func(*desc.Publication) // nil if the statement changes the tables and schemas instead
		How         byte                    // 'a' adds, 'd' drops, 's' sets
		Tables      []desc.PublicationTable
		Schemas     []types.OID
	}
)

// Tag implements Utility.
func (*CreatePublication) Tag() string { return "CREATE PUBLICATION" }

// Tag implements Utility.
func (*AlterPublication) Tag() string { return "ALTER PUBLICATION" }
