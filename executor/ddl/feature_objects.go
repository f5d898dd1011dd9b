package ddl

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/types"
)

// FeatureObjects are the objects that extensions store as rows (package ext/object).
type FeatureObjects interface {
	// OwnedBy describes a role's objects in the database of a catalog.
	OwnedBy(c catalog.Snapshot, role types.OID) ([]string, error)
	// Reassign and DropOwned do their part of REASSIGN OWNED and DROP OWNED.
	Reassign(from []types.OID, to types.OID) error
	DropOwned(roles []types.OID) error
	// Controls reports whether the server has installed an extension by itself, and the current role owns the database and all
	// objects in that extension.
	Controls(*desc.Extension) bool
}

// ownedOrControlled is the privilege check of DROP and COMMENT, which a restore runs on extensions that the server has installed.
func (x *Executor) ownedOrControlled(id desc.ID) error {
	err := x.owned(id)
	if e, ok := x.object(id).(*desc.Extension); ok && err != nil && x.Objects.Controls(e) {
		return nil
	}
	return err
}
