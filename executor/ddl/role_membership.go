package ddl

import (
	"cmp"
	"maps"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/logical"
	"datapunk/types"
)

// roleGrant is a membership together with its member.
type roleGrant struct {
	member types.OID
	desc.Membership
}

// roleGrants is a working copy of all memberships in one role.
type roleGrants []roleGrant

// grantsOf returns the memberships in a role.
func (x roleDDL) grantsOf(role types.OID) (list roleGrants) {
	for _, o := range x.Writer.Snapshot().Mentioning(role, desc.ClassRole) {
		for _, m := range o.(*desc.Role).MemberOf {
			if m.Role == role {
				list = append(list, roleGrant{o.ID().OID, m})
			}
		}
	}
	return list
}

// admins returns the roles that validly hold the ADMIN option: those that a chain of grants connects to the bootstrap
// superuser. Chains through the members in avoid do not count, which lets a caller detect circular grants.
func (list roleGrants) admins(avoid ...types.OID) map[types.OID]bool {
	found := map[types.OID]bool{desc.Superuser: true}
	for before := 0; before != len(found); {
		before = len(found)
		for _, g := range list {
			if g.Admin && found[g.Authority()] && !slices.Contains(avoid, g.member) {
				found[g.member] = true
			}
		}
	}
	return found
}

// storeGrants replaces the memberships in a role.
func (x roleDDL) storeGrants(role types.OID, list roleGrants) error {
	byMember := map[types.OID][]desc.Membership{}
	for _, g := range list {
		byMember[g.member] = append(byMember[g.member], g.Membership)
	}
	inRole := func(m desc.Membership) bool { return m.Role == role }
	replaced := func(r *desc.Role) []desc.Membership {
		all := append(slices.DeleteFunc(slices.Clone(r.MemberOf), inRole), byMember[r.OID]...)
		// Keep the memberships sorted by role OID, which is the order in which they are searched.
		slices.SortStableFunc(all, func(a, b desc.Membership) int { return cmp.Compare(a.Role, b.Role) })
		return all
	}
	snapshot, members := x.Writer.Snapshot(), slices.Collect(maps.Keys(byMember))
	for _, g := range x.grantsOf(role) {
		members = append(members, g.member)
	}
	slices.Sort(members)
	for _, member := range slices.Compact(members) {
		// Read it again: it may have changed while an earlier Put waited for a lock.
		old, now := snapshot.Role(member), x.Writer.Snapshot().Role(member)
		if old == nil || now == nil || slices.Equal(replaced(old), old.MemberOf) {
			continue
		}
		c := *now
		c.MemberOf = replaced(now)
		if err := x.Writer.Put(x.Context, &c); err != nil {
			return err
		}
	}
	return nil
}

// grantRole runs GRANT or REVOKE of roles.
func (x roleDDL) grantRole(u *logical.GrantRole) error {
	if len(u.Members) == 0 {
		return nil
	}
	for _, oid := range u.Roles {
		role, err := x.lockMembers(oid)
		if err != nil {
			return err
		}
		grantor, err := x.roleGrantor(role, u)
		if err != nil {
			return err
		}
		if u.Revoke {
			err = x.removeMembers(role, grantor, u)
		} else {
			err = x.addMembers(role, grantor, u)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// lockMembers locks a role against DROP before its members are changed, and returns it. Under the rules of PostgreSQL
// 16, where one grant can depend on another, it also locks out concurrent changes to the members.
func (x roleDDL) lockMembers(oid types.OID) (*desc.Role, error) {
	id := desc.ID{Class: desc.ClassRole, OID: oid}
	err := x.lockObject(id, kv.AccessShare) // take this lock first, in the same order as DROP ROLE
	if err == nil && x.levelHas(compat.MembershipGrantors) {
		err = x.Writer.Lock(x.Context, id)
	}
	if err != nil {
		return nil, err
	}
	if role := x.Writer.Snapshot().Role(oid); role != nil {
		return role, nil
	}
	return nil, x.droppedError(id)
}

// addMembers grants a role, or changes the options of existing grants. The caller has checked the user's rights.
func (x roleDDL) addMembers(role *desc.Role, grantor types.OID, u *logical.GrantRole) (err error) {
	snapshot, list, tracked := x.Writer.Snapshot(), x.grantsOf(role.OID), x.levelHas(compat.MembershipGrantors)
	if tracked && u.Admin != nil && *u.Admin && grantor != desc.Superuser &&
		(slices.Contains(u.Members, desc.Superuser) || !list.admins(u.Members...)[grantor]) {
		return pgerr.New(pgerr.InvalidGrantOperation, "ADMIN option cannot be granted back to your own grantor")
	}
	for _, oid := range u.Members {
		member := snapshot.Role(oid)
		switch {
		case member == nil:
			return x.droppedError(desc.ID{Class: desc.ClassRole, OID: oid})
		case oid == privilege.DatabaseOwner:
			return pgerr.Newf(pgerr.InternalError, "role \"%s\" cannot be a member of any role", member.Name)
		case privilege.Reaches(snapshot, role.OID, oid):
			return pgerr.Newf(pgerr.InvalidGrantOperation, "role \"%s\" is a member of role \"%s\"", role.Name, member.Name)
		}
		found, changed := false, false
		for i := range list {
			if g := &list[i]; g.member == oid && (!tracked || g.Authority() == grantor) {
				found, changed = true, g.setOptions(member, grantor, u) || changed
			}
		}
		switch {
		case !found:
			g := roleGrant{oid, desc.Membership{Role: role.OID, Grantor: grantor}}
			if g.setOptions(member, grantor, u); tracked {
				if g.OID, err = x.Writer.NewOID(x.Context); err != nil {
					return err
				}
			}
			list = append(list, g)
		case changed:
		case tracked:
			x.notice(pgerr.SuccessfulCompletion, "role \"%s\" has already been granted membership in role \"%s\" by role \"%s\"",
				member.Name, role.Name, x.roleName(grantor))
		default:
			x.notice(pgerr.SuccessfulCompletion, "role \"%s\" is already a member of role \"%s\"", member.Name, role.Name)
		}
	}
	return x.storeGrants(role.OID, list.untrackOrphans())
}

// setOptions applies the options that a statement names, and reports whether one of them had another value.
func (g *roleGrant) setOptions(member *desc.Role, grantor types.OID, u *logical.GrantRole) bool {
	old := g.Membership
	if u.Admin != nil {
		g.Admin = *u.Admin
	}
	if u.Set != nil {
		g.NoSet = !*u.Set
	}
	g.Inherit = cmp.Or(u.Inherit, g.Inherit)
	if g.Admin && !old.Admin && !g.Tracked() {
		g.Grantor = grantor
	}
	return g.Admin != old.Admin || g.NoSet != old.NoSet || member.Inherits(g.Membership) != member.Inherits(old)
}

// untrackOrphans finds the grants whose grantor has lost the ADMIN option, and stops treating them as dependent on that
// grantor, as in PostgreSQL 15. Otherwise a dump could not restore them.
func (list roleGrants) untrackOrphans() roleGrants {
	admins := list.admins()
	for i := range list {
		if !admins[list[i].Authority()] {
			list[i].OID = 0
		}
	}
	return list
}

// removeMembers runs REVOKE of a role, or of one option of the membership. A membership that does not depend on its
// grantor (see desc.Membership.Tracked) may be revoked by any role that has the ADMIN option.
func (x roleDDL) removeMembers(role *desc.Role, grantor types.OID, u *logical.GrantRole) error {
	list, tracked := x.grantsOf(role.OID).untrackOrphans(), x.levelHas(compat.MembershipGrantors)
	for _, oid := range u.Members {
		revoked := func(g roleGrant) bool {
			return g.member == oid && (!tracked || g.Authority() == grantor || g.Grantor == grantor || !g.Tracked() && u.Grantor == 0)
		}
		switch found := slices.ContainsFunc(list, revoked); {
		case !found && tracked:
			x.warning(pgerr.Warning, "role \"%s\" has not been granted membership in role \"%s\" by role \"%s\"",
				x.roleName(oid), role.Name, x.roleName(grantor))
		case !found:
			x.warning(pgerr.Warning, "role \"%s\" is not a member of role \"%s\"", x.roleName(oid), role.Name)
		case cmp.Or(u.Admin, u.Inherit, u.Set) == nil:
			list = slices.DeleteFunc(list, revoked)
		default:
			for i := range list {
				if revoked(list[i]) {
					list[i].setOptions(x.Writer.Snapshot().Role(oid), grantor, u)
				}
			}
		}
	}
	admins := list.admins()
	dependent := func(g roleGrant) bool { return !admins[g.Authority()] }
	if u.Cascade {
		list = slices.DeleteFunc(list, dependent)
	} else if tracked && slices.ContainsFunc(list, dependent) {
		return pgerr.New(pgerr.DependentObjectsStillExist, "dependent privileges exist").WithHint("Use CASCADE to revoke them too.")
	}
	return x.storeGrants(role.OID, list.untrackOrphans())
}

// grantsBy returns the memberships that depend on a grantor.
func (x roleDDL) grantsBy(grantor types.OID) (list []roleGrant) {
	for _, o := range x.Writer.Snapshot().Mentioning(grantor, desc.ClassRole) {
		for _, m := range o.(*desc.Role).MemberOf {
			if m.Authority() == grantor {
				list = append(list, roleGrant{o.ID().OID, m})
			}
		}
	}
	return list
}

// revokeGrantsBy removes the memberships that depend on a grantor, for DROP OWNED.
func (x roleDDL) revokeGrantsBy(grantor types.OID) error {
	for _, g := range x.grantsBy(grantor) {
		if _, err := x.lockMembers(g.Role); err != nil {
			return err
		}
		list := slices.DeleteFunc(x.grantsOf(g.Role), func(g roleGrant) bool { return g.Authority() == grantor })
		if err := x.storeGrants(g.Role, list.untrackOrphans()); err != nil {
			return err
		}
	}
	return nil
}

// pinInheritance returns the memberships of a role, made independent of later changes to its INHERIT attribute.
func pinInheritance(r *desc.Role) []desc.Membership {
	list, inherit := slices.Clone(r.MemberOf), !r.NoInherit
	for i := range list {
		list[i].Inherit = cmp.Or(list[i].Inherit, &inherit)
	}
	return list
}
