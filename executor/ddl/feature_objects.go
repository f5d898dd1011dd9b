package ddl

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/types"
)

// FeatureObjects gives DDL access to the objects that built-in extensions keep as rows of their own tables rather than
// in the catalog (package ext/object). Roles can own them, so DROP ROLE and similar statements must know about them.
type FeatureObjects interface {
	// OwnedBy describes a role's objects in the database of a catalog.
	OwnedBy(c catalog.Snapshot, role types.OID) ([]string, error)
	// HasKinds reports whether an extension keeps such objects.
	HasKinds(*desc.Extension) bool
	// Reassign and DropOwned do their part of REASSIGN OWNED and DROP OWNED.
	Reassign(from []types.OID, to types.OID) error
	DropOwned(roles []types.OID) error
	// Controls reports whether the current role may drop or comment on an extension that it does not own. It may if the
	// server has installed the extension automatically, and the role owns both the database and all objects in the
	// extension.
	Controls(*desc.Extension) bool
}

func (x ownerDDL) ownedObjects(c catalog.Snapshot, role types.OID) ([]string, error) {
	if x.Objects == nil {
		return nil, nil
	}
	return x.Objects.OwnedBy(c, role)
}
