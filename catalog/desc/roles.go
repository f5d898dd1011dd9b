package desc

import (
	"iter"
	"slices"

	"datapunk/types"
)

// RolesOf iterates over the roles that an object references: its owner, its grantees and, for a role, the roles that it is a
// member of. As in pg_shdepend, a role appears once for the object, once for each column and once for each policy.
func RolesOf(o Object) iter.Seq[types.OID] { return slices.Values(rolesOf(o, false)) }

// MentionedRoles lists the roles of RolesOf, and also grantors and the owner of an index. o may be nil.
func MentionedRoles(o Object) []types.OID { return rolesOf(o, true) }

func rolesOf(o Object, all bool) (roles []types.OID) {
	add := func(owner types.OID, grants []Grant) {
		first := len(roles)
		roles = append(roles, owner)
		for _, g := range grants {
			if all {
				roles = append(roles, g.Grantee, g.Grantor)
			} else if g.Grantee != g.Grantor { // equal only in the owner's entry
				roles = append(roles, g.Grantee)
			}
		}
		slices.Sort(roles[first:])
		roles = roles[:first+len(slices.Compact(roles[first:]))]
	}
	switch o := o.(type) {
	case *Relation:
		if o.Kind == Index && !all {
			break
		}
		add(o.Owner, o.Grants)
		o = o.WithAllColumns()
		for n := range o.Numbers() {
			if grants := o.ColumnGrants(n); grants != nil {
				add(0, grants)
			}
		}
		for i := range o.Policies {
			roles = append(roles, o.Policies[i].Roles...)
		}
	case *Role:
		for _, m := range o.MemberOf {
			add(m.Role, nil)
			if m.Tracked() {
				add(m.Grantor, nil)
			}
		}
	case *Type:
		add(o.Owner, nil)
	case *Function:
		add(o.Owner, nil)
	case *Operator:
		add(o.Owner, nil)
	case *OperatorFamily:
		add(o.Owner, nil)
	case *OperatorClass:
		add(o.Owner, nil)
	case *Extension:
		add(o.Owner, nil)
	case *UserMapping:
		add(o.Role, nil)
	case *Schema:
		add(o.Owner, o.Grants)
	case *Database:
		add(o.Owner, o.Grants)
	case *DefaultGrants:
		add(o.Role, o.Grants)
	case *ObjectGrants:
		add(o.Owner, o.Grants)
	case *Parameter:
		add(0, o.Grants)
	case PlacedObject:
		add(o.Place().Owner, nil)
	case PlainObject:
		add(o.Common().Owner, o.Common().Grants)
	}
	return slices.DeleteFunc(roles, func(role types.OID) bool { return role == 0 })
}
