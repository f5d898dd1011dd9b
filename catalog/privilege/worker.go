package privilege

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
)

// MayRunWorkers returns why no background work may run for a role in a database, or nil. role is nil if it was dropped.
// A group role, which has never had LOGIN, needs no CONNECT either.
func MayRunWorkers(s catalog.Snapshot, role *desc.Role, db *desc.Database) error {
	switch {
	case role == nil:
		return pgerr.New(pgerr.InvalidAuthorizationSpecification, "the owner was dropped")
	case role.Disabled:
		return pgerr.Newf(pgerr.InvalidAuthorizationSpecification, "role \"%s\" is not permitted to log in", role.Name)
	case !role.Login || db == nil:
		return nil
	}
	if held, _ := Held(s, role.OID, db.Owner, 'd', db.Grants); held&desc.Connect == 0 {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for database \"%s\": role \"%s\" does not have CONNECT privilege", db.Name, role.Name)
	}
	return nil
}
