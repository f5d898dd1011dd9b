package ddl

import (
	"cmp"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/format"
)

// This file checks who may manage roles. In PostgreSQL 15, CREATEROLE covers every role that is not a superuser. Since
// 16 it covers the roles on which the user has the ADMIN option, and passes on only the attributes that the user has.

func deniedTo(action string, args ...any) *pgerr.Error {
	return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to "+action, args...)
}

func needsAttribute(verb, attribute string) *pgerr.Error {
	return deniedTo("%s role", verb).WithDetail("Only roles with the %s attribute may %s roles with the %[1]s attribute.", attribute, verb)
}

// restricted reports whether the user manages roles by the rules of PostgreSQL 16.
func (x roleDDL) restricted() bool {
	return x.levelHas(compat.RestrictedCreateRole) || x.currentRole().Restricted
}

// restrictsOthers reports whether a role to which the user gives CREATEROLE becomes desc.Role.Restricted. Roles are shared by all
// databases, so the level of a session alone would not hold it.
func (x roleDDL) restrictsOthers() bool {
	me := x.currentRole()
	return x.levelHas(compat.RestrictedCreateRole) || me.Restricted && !me.Superuser
}

// administers reports whether the user has CREATEROLE and the ADMIN option on a role.
func (x roleDDL) administers(r *desc.Role) bool {
	return x.hasCreateRole() && privilege.Admin(x.Writer.Snapshot(), x.User, r.OID)
}

// hintCreateRole adds a hint to a permission error if the user has CREATEROLE. That attribute alone would have sufficed
// in PostgreSQL 15, so the hint points to the setting that selects the emulated version.
func (x roleDDL) hintCreateRole(err *pgerr.Error) error {
	if me := x.currentRole(); !me.CreateRole || me.Restricted {
		return err
	}
	return compat.RestrictedCreateRole.Hint(err, x.Writer.Snapshot().Level())
}

// mayManage checks that the user may alter, rename or drop a role by the rules of PostgreSQL 16 and later. It passes if
// the session emulates an earlier version, whose rules the caller checks.
func (x roleDDL) mayManage(r *desc.Role, verb string) error {
	switch {
	case x.currentRole().Superuser || !x.restricted():
	case r.Superuser:
		return needsAttribute(verb, "SUPERUSER")
	case !x.administers(r):
		return x.hintCreateRole(deniedTo("%s role", verb).
			WithDetail("Only roles with the CREATEROLE attribute and the ADMIN option on role \"%s\" may %s this role.", r.Name, verb))
	}
	return nil
}

// missingAttribute returns the first privileged attribute that wanted has and the user, who is no superuser, lacks.
func (x roleDDL) missingAttribute(wanted *desc.Role) string {
	switch me := x.currentRole(); {
	case wanted.Superuser:
		return "SUPERUSER"
	case wanted.CreateDB && !me.CreateDB:
		return "CREATEDB"
	case wanted.Replication && !me.Replication:
		return "REPLICATION"
	case wanted.BypassRLS && !me.BypassRLS:
		return "BYPASSRLS"
	}
	return ""
}

func (x roleDDL) mayCreateRole(r *desc.Role) error {
	switch me, limited := x.currentRole(), x.restricted(); {
	case me.Superuser:
	case limited && !me.CreateRole:
		return deniedTo("create role").WithDetail("Only roles with the CREATEROLE attribute may create roles.")
	case limited:
		if attribute := x.missingAttribute(r); attribute != "" {
			return needsAttribute("create", attribute)
		}
	case r.Superuser:
		return pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to create superusers")
	case r.Replication:
		return pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to create replication users")
	case r.BypassRLS:
		return pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to create bypassrls users")
	case !me.CreateRole:
		return deniedTo("create role")
	}
	return nil
}

func (x roleDDL) mayAlterRole(r *desc.Role, u *logical.AlterRole) error {
	switch me := x.currentRole(); {
	case me.Superuser:
	case x.restricted():
		return x.mayAlterAsAdmin(r, u)
	case r.Superuser || u.Super:
		return pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to alter superuser roles or change superuser attribute")
	case r.Replication || u.Replication:
		return pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to alter replication roles or change replication attribute")
	case u.BypassRLS:
		return pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to change bypassrls attribute")
	case !me.CreateRole && !(u.OwnOnly && r.OID == me.OID):
		return pgerr.New(pgerr.InsufficientPrivilege, "permission denied")
	}
	return nil
}

// mayAlterAsAdmin checks ALTER ROLE by the rules of PostgreSQL 16, for a user who is no superuser.
func (x roleDDL) mayAlterAsAdmin(r *desc.Role, u *logical.AlterRole) error {
	denied := deniedTo("alter role")
	missing := x.missingAttribute(&desc.Role{Superuser: u.Super, CreateDB: u.CreateDB, Replication: u.Replication, BypassRLS: u.BypassRLS})
	switch {
	case r.Superuser:
	case u.Super || missing != "" && x.administers(r):
		return denied.WithDetail("Only roles with the %s attribute may change the %[1]s attribute.", missing)
	case u.OwnOnly && r.OID == x.User, u.Members != nil && privilege.Admin(x.Writer.Snapshot(), x.User, r.OID) && !u.Attributes:
		return nil
	case u.OwnOnly && !x.administers(r):
		return x.hintCreateRole(denied.WithDetail(
			"To change another role's password, the current user must have the CREATEROLE attribute and the ADMIN option on the role."))
	case u.Members != nil && !u.Attributes:
		return x.hintCreateRole(denied.WithDetail("Only roles with the ADMIN option on role \"%s\" may add or drop members.", r.Name))
	}
	return x.mayManage(r, "alter")
}

func (x roleDDL) mayCommentOnRole(r *desc.Role) error {
	denied := pgerr.New(pgerr.InsufficientPrivilege, "permission denied")
	switch me := x.currentRole(); {
	case me.Superuser:
	case !x.restricted():
		if !me.CreateRole || r.Superuser {
			return pgerr.Newf(pgerr.InsufficientPrivilege, "must be member of role \"%s\"", r.Name)
		}
	case r.Superuser:
		return denied.WithDetail("The current user must have the SUPERUSER attribute.")
	case !me.CreateRole:
		return denied.WithDetail("The current user must have the CREATEROLE attribute.")
	case !x.administers(r):
		return x.hintCreateRole(denied.WithDetail("The current user must have the ADMIN option on role \"%s\".", r.Name))
	}
	return nil
}

// grantToCreator gives a user who is no superuser the ADMIN option on a new role, and what createrole_self_grant asks
// for.
func (x roleDDL) grantToCreator(r *desc.Role) error {
	if x.currentRole().Superuser {
		return nil
	}
	yes, no, me := true, false, []types.OID{x.User}
	if x.restricted() {
		if err := x.addMembers(r, desc.Superuser, &logical.GrantRole{Members: me, Admin: &yes, Inherit: &no, Set: &no}); err != nil {
			return err
		}
	}
	options := format.SplitNames(setting.CreateroleSelfGrant.In(x.Env.Settings))
	inherit, set := slices.Contains(options, "inherit"), slices.Contains(options, "set")
	if !inherit && !set {
		return nil
	}
	return x.addMembers(r, x.User, &logical.GrantRole{Members: me, Inherit: &inherit, Set: &set})
}

// roleGrantor checks that the user may grant or revoke a role, and returns the grantor to record.
func (x roleDDL) roleGrantor(r *desc.Role, u *logical.GrantRole) (types.OID, error) {
	var implicit error
	if r.OID == privilege.DatabaseOwner && !u.Revoke {
		implicit = pgerr.Newf(pgerr.InternalError, "role \"%s\" cannot have explicit members", r.Name)
	}
	if x.levelHas(compat.MembershipGrantors) {
		grantor, err := x.trackedGrantor(r, u)
		return grantor, cmp.Or(implicit, err)
	}
	grantor := x.User
	if !u.Revoke {
		grantor = cmp.Or(u.Grantor, x.User)
	}
	switch {
	case x.currentRole().Superuser:
	case r.Superuser:
		return 0, pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to alter superusers")
	case (!x.currentRole().CreateRole || x.restricted()) && !privilege.Admin(x.Writer.Snapshot(), grantor, r.OID):
		return 0, pgerr.Newf(pgerr.InsufficientPrivilege, "must have admin option on role \"%s\"", r.Name)
	case grantor != x.User && implicit == nil:
		return 0, pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to set grantor")
	}
	return grantor, implicit
}

// trackedGrantor checks a GRANT or REVOKE of a role by the rules of PostgreSQL 16 and later, and returns the grantor to
// record. That must be the bootstrap superuser, or a role that has the ADMIN option itself.
func (x roleDDL) trackedGrantor(r *desc.Role, u *logical.GrantRole) (types.OID, error) {
	snapshot, verb, as := x.Writer.Snapshot(), "grant", "grant privileges as"
	if u.Revoke {
		verb, as = "revoke", "revoke privileges granted by"
	}
	nearest := desc.Superuser
	if !x.currentRole().Superuser {
		denied := deniedTo("%s role \"%s\"", verb, r.Name)
		if r.Superuser {
			return 0, denied.WithDetail("%s", needsAttribute(verb, "SUPERUSER").Detail)
		}
		if nearest = privilege.NearestAdmin(snapshot, x.User, r.OID); nearest == 0 {
			return 0, x.hintCreateRole(denied.WithDetail("Only roles with the ADMIN option on role \"%s\" may %s this role.", r.Name, verb))
		}
	}
	if u.Grantor == 0 {
		return nearest, nil
	}
	name := x.roleName(u.Grantor)
	switch denied := deniedTo("%s role \"%s\"", as, name); {
	case !privilege.Inherits(snapshot, x.User, u.Grantor):
		return 0, denied.WithDetail("Only roles with privileges of role \"%s\" may %s this role.", name, as)
	case !u.Revoke && u.Grantor != desc.Superuser && privilege.NearestAdmin(snapshot, u.Grantor, r.OID) != u.Grantor:
		return 0, denied.WithDetail("The grantor must have the ADMIN option on role \"%s\".", r.Name)
	}
	return u.Grantor, nil
}
