package ddl

import (
	"cmp"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// grantRole makes roles members of others, or ends it.
func (x *Executor) grantRole(u *logical.GrantRole) error {
	for _, role := range u.Roles {
		var err error
		switch {
		case u.Revoke:
			err = x.dismiss(role, u.Members, u.Admin)
		case u.NoAdmin:
			err = x.grantWithoutAdmin(role, u)
		default:
			err = x.enroll(role, u.Members, u.Grantor, u.Admin)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// grantWithoutAdmin grants a role WITH ADMIN FALSE: members that have the admin option lose it.
func (x *Executor) grantWithoutAdmin(role types.OID, u *logical.GrantRole) error {
	var admins, others []types.OID
	for _, member := range u.Members {
		if slices.ContainsFunc(x.Writer.Snapshot().Role(member).MemberOf, func(m desc.Membership) bool { return m.Role == role && m.Admin }) {
			admins = append(admins, member)
		} else {
			others = append(others, member)
		}
	}
	if err := x.enroll(role, others, u.Grantor, false); err != nil {
		return err
	}
	return x.dismiss(role, admins, true)
}

// mayEnroll checks who changes the members of a role: for a superuser's, that is a superuser.
func (x *Executor) mayEnroll(r *desc.Role, grantor types.OID) error {
	switch {
	case x.me().Superuser:
	case r.Superuser:
		return pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to alter superusers")
	case !x.me().CreateRole && !privilege.Admin(x.Writer.Snapshot(), grantor, r.OID):
		return pgerr.Newf(pgerr.InsufficientPrivilege, "must have admin option on role \"%s\"", r.Name)
	}
	return nil
}

// enroll makes roles members of another.
func (x *Executor) enroll(role types.OID, members []types.OID, grantor types.OID, admin bool) error {
	if len(members) == 0 {
		return nil
	}
	r := x.Writer.Snapshot().Role(role)
	if err := x.mayEnroll(r, grantor); err != nil {
		return err
	}
	switch {
	case role == privilege.DatabaseOwner: // whose only member is who owns the database
		return pgerr.Newf(pgerr.InternalError, "role \"%s\" cannot have explicit members", r.Name)
	case grantor != x.User && !x.me().Superuser:
		return pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to set grantor")
	}
	for _, member := range members {
		c := *x.Writer.Snapshot().Role(member)
		switch {
		case member == privilege.DatabaseOwner:
			return pgerr.Newf(pgerr.InternalError, "role \"%s\" cannot be a member of any role", c.Name)
		case privilege.Reaches(x.Writer.Snapshot(), role, member):
			return pgerr.Newf(pgerr.InvalidGrantOperation, "role \"%s\" is a member of role \"%s\"", r.Name, c.Name)
		}
		c.MemberOf = slices.Clone(c.MemberOf)
		at := slices.IndexFunc(c.MemberOf, func(m desc.Membership) bool { return m.Role == role })
		switch {
		case at < 0:
			c.MemberOf = append(c.MemberOf, desc.Membership{Role: role, Grantor: grantor, Admin: admin})
			slices.SortFunc(c.MemberOf, func(a, b desc.Membership) int { return cmp.Compare(a.Role, b.Role) }) // in which rights are looked for
		case admin && !c.MemberOf[at].Admin:
			c.MemberOf[at].Admin, c.MemberOf[at].Grantor = true, grantor
		default:
			x.notice(pgerr.SuccessfulCompletion, "role \"%s\" is already a member of role \"%s\"", c.Name, r.Name)
			continue
		}
		if err := x.Writer.Put(x.Context, &c); err != nil {
			return err
		}
	}
	return nil
}

// dismiss ends memberships in a role, or takes the option to grant it alone.
func (x *Executor) dismiss(role types.OID, members []types.OID, option bool) error {
	if len(members) == 0 {
		return nil
	}
	r := x.Writer.Snapshot().Role(role)
	if err := x.mayEnroll(r, x.User); err != nil {
		return err
	}
	for _, member := range members {
		c := *x.Writer.Snapshot().Role(member)
		c.MemberOf = slices.Clone(c.MemberOf)
		at := slices.IndexFunc(c.MemberOf, func(m desc.Membership) bool { return m.Role == role })
		switch {
		case at < 0:
			x.warning(pgerr.Warning, "role \"%s\" is not a member of role \"%s\"", c.Name, r.Name)
			continue
		case option:
			c.MemberOf[at].Admin = false
		default:
			c.MemberOf = slices.Delete(c.MemberOf, at, at+1)
		}
		if err := x.Writer.Put(x.Context, &c); err != nil {
			return err
		}
	}
	return nil
}
