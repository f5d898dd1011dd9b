package ddl

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

// removeFromPolicies removes roles from a table's policies, and drops the policies that have no role left.
func (x ownerDDL) removeFromPolicies(r *desc.Relation, roles []types.OID) error {
	for _, p := range r.Policies {
		rest := slices.DeleteFunc(slices.Clone(p.Roles), func(oid types.OID) bool { return slices.Contains(roles, oid) })
		if len(rest) == len(p.Roles) {
			continue
		}
		if !x.isOwner(r.Owner) {
			for _, role := range roles {
				x.warning(pgerr.WarningPrivilegeNotRevoked, "role \"%s\" could not be removed from policy \"%s\" for table \"%s\"", x.Writer.Snapshot().Role(role).Name, p.Name, r.Name)
			}
			continue
		}
		var err error
		if len(rest) == 0 {
			err = x.views().removePart(r.OID, desc.ID{Class: desc.ClassPolicy, OID: p.OID})
		} else {
			err = x.changeRelation(r.OID, func(r *desc.Relation) { r.Policy(p.Name).Roles = rest })
		}
		if err != nil {
			return err
		}
	}
	return nil
}
