package privilege

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/types"
)

// MayMaintain checks that a role may run maintenance commands on a table or index. Before PostgreSQL 17 the owner always may.
func MayMaintain(s catalog.Snapshot, role types.OID, r *desc.Relation) error {
	table := r
	if r.Index != nil {
		table = s.Relation(r.Index.Table)
	}
	switch held, _ := Relation(table).Held(s, role); {
	case held&desc.Maintain != 0:
		return nil
	case compat.MaintainPrivilege.In(s.Level()):
		return Relation(r).Denied()
	}
	return Relation(r).Owned(s, role)
}

// All returns what ALL PRIVILEGES means for a class in GRANT or REVOKE.
func All(s catalog.Snapshot, class byte, revoke bool) desc.Privilege {
	if revoke || compat.MaintainPrivilege.In(s.Level()) {
		return Defaults[class].Owner
	}
	return Defaults[class].Owner &^ desc.Maintain
}

// AlignMaintain makes the owner's MAINTAIN follow its other privileges, after these were changed at a level that does not show it.
func AlignMaintain(list []desc.Grant, owner types.OID) []desc.Grant {
	switch i := slices.IndexFunc(list, func(g desc.Grant) bool { return g.Grantee == owner && g.Grantor == owner }); {
	case i < 0:
	case list[i].ImpliesMaintain():
		list[i].Privileges |= desc.Maintain
	case list[i].Privileges == desc.Maintain:
		return slices.Delete(list, i, i+1)
	}
	return list
}
