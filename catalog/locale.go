package catalog

import (
	"datapunk/catalog/desc"
	"datapunk/internal/ctype"
	"datapunk/types"
)

// DefaultCollation returns desc.Database.Collation of a snapshot's database.
func DefaultCollation(s Snapshot) types.OID {
	if d, ok := s.Get(desc.ClassDatabase, s.Database()).(*desc.Database); ok {
		return d.Collation
	}
	return 0
}

// Ctype returns desc.Database.CtypeKinds of a snapshot's database.
func Ctype(s Snapshot) ctype.Database {
	if d, ok := s.Get(desc.ClassDatabase, s.Database()).(*desc.Database); ok {
		return d.CtypeKinds()
	}
	return ctype.Database{}
}
