package logical

import (
	"datapunk/catalog/desc"
	"datapunk/types"
)

// MapUser makes, changes or drops the mapping of a role to a foreign server.
type MapUser struct {
	Do      string // CREATE, ALTER or DROP
	Server  types.OID
	Role    types.OID // 0 is PUBLIC
	Named   string    // the role's name, for error messages
	Missing string    // describes the object that IF EXISTS skipped
	// IfExists applies to DROP, and IfNotExists to CREATE.
	IfExists, IfNotExists bool
	Change                func(*desc.UserMapping) error
}

// Tag implements Utility.
func (m *MapUser) Tag() string { return m.Do + " USER MAPPING" }
