package ddl

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/sql/logical"
	"datapunk/types"
)

// roleDDL creates, alters and drops roles, their memberships and their settings.
type roleDDL struct{ authorizer }

// checkRoleName rejects the prefix pg_, which is reserved for predefined roles.
func checkRoleName(name string) error {
	if !strings.HasPrefix(name, "pg_") {
		return nil
	}
	return pgerr.Newf(pgerr.ReservedName, "role name \"%s\" is reserved", name).WithDetail("Role names starting with \"pg_\" are reserved.")
}

func (x roleDDL) createRole(u *logical.CreateRole) error {
	if err := x.mayCreateRole(&u.Role); err != nil {
		return err
	}
	if err := checkRoleName(u.Role.Name); err != nil {
		return err
	}
	taken, err := x.claimName(desc.Lookup{Class: desc.ClassRole, Name: u.Role.Name})
	if err != nil {
		return err
	}
	if taken {
		return pgerr.Newf(pgerr.DuplicateObject, "role \"%s\" already exists", u.Role.Name)
	}
	r := u.Role
	r.Restricted = r.CreateRole && x.restrictsOthers()
	if x.InheritedSettings != nil && !x.currentRole().Superuser {
		r.Config = x.InheritedSettings()
	}
	if r.OID, err = x.Writer.NewOID(x.Context); err != nil {
		return err
	}
	if err := x.setPassword(&r, u.Password); err != nil {
		return err
	}
	if err := x.Writer.Put(x.Context, &r); err != nil {
		return err
	}
	self, admin := []types.OID{r.OID}, true
	if err := x.grantRole(&logical.GrantRole{Roles: u.In, Members: self}); err != nil {
		return err
	}
	if err := x.grantToCreator(&r); err != nil {
		return err
	}
	if err := x.grantRole(&logical.GrantRole{Roles: self, Members: u.Admins, Admin: &admin}); err != nil {
		return err
	}
	return x.grantRole(&logical.GrantRole{Roles: self, Members: u.Members})
}

// setPassword stores the verifier of a password. nil keeps the old password, and an empty string removes it.
func (x roleDDL) setPassword(r *desc.Role, password *string) error {
	if password == nil {
		return nil
	}
	var err error
	if r.Password, err = x.Verifier(r.Name, *password); err == nil && r.Password == "" {
		x.notice(pgerr.SuccessfulCompletion, "empty string is not a valid password, clearing password")
	}
	if strings.HasPrefix(r.Password, "md5") && err == nil && x.levelHas(compat.MD5PasswordWarning) && setting.MD5PasswordWarnings.In(x.Env.Settings) {
		e := pgerr.New(pgerr.WarningDeprecatedFeature, "setting an MD5-encrypted password").
			WithDetail("MD5 password support is deprecated and will be removed in a future release of PostgreSQL.").
			WithHint("Refer to the PostgreSQL documentation for details about migrating to another password type.")
		e.Severity = "WARNING"
		x.Notice(e)
	}
	return err
}

func (x roleDDL) alterRole(u *logical.AlterRole) error {
	r := x.Writer.Snapshot().Role(u.Role)
	if r == nil {
		return pgerr.Internal("role %d is gone", u.Role)
	}
	if err := x.mayAlterRole(r, u); err != nil {
		return err
	}
	c := *r
	u.Change(&c)
	var given desc.Role
	if u.Change(&given); given.CreateRole || !c.CreateRole {
		c.Restricted = c.CreateRole && x.restrictsOthers()
	}
	if r.OID == desc.Superuser && u.Super && !c.Superuser && x.levelHas(compat.MembershipGrantors) {
		return pgerr.New(pgerr.FeatureNotSupported, "permission denied to alter role").
			WithDetail("The bootstrap superuser must have the SUPERUSER attribute.")
	}
	if c.NoInherit != r.NoInherit && x.levelHas(compat.MembershipOptions) {
		c.MemberOf = pinInheritance(r)
	}
	if u.NoPassword {
		c.Password = ""
	}
	if err := x.setPassword(&c, u.Password); err != nil {
		return err
	}
	if err := x.Writer.Put(x.Context, &c); err != nil {
		return err
	}
	return x.grantRole(&logical.GrantRole{Revoke: u.Remove, Roles: []types.OID{u.Role}, Members: u.Members})
}

func (x roleDDL) renameRole(r *desc.Role, name string) error {
	switch {
	case r.OID == x.SessionUser:
		return pgerr.New(pgerr.FeatureNotSupported, "session user cannot be renamed")
	case r.OID == x.OuterUser:
		return pgerr.New(pgerr.FeatureNotSupported, "current user cannot be renamed")
	}
	for _, name := range []string{r.Name, name} {
		if err := checkRoleName(name); err != nil {
			return err
		}
	}
	taken, err := x.claimName(desc.Lookup{Class: desc.ClassRole, Name: name})
	switch denied := x.mayManage(r, "rename"); {
	case err != nil:
		return err
	case taken:
		return pgerr.Newf(pgerr.DuplicateObject, "role \"%s\" already exists", name)
	case denied != nil:
		return denied
	case r.Superuser && !x.currentRole().Superuser:
		return pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to rename superusers")
	case !x.hasCreateRole():
		return pgerr.New(pgerr.InsufficientPrivilege, "permission denied to rename role")
	}
	c := *r
	if c.Name = name; strings.HasPrefix(c.Password, "md5") {
		c.Password = "" // the name is the hash's salt
		x.notice(pgerr.SuccessfulCompletion, "MD5 password cleared because of role rename")
	}
	return x.Writer.Put(x.Context, &c)
}

// dropRole runs DROP ROLE. It removes the memberships of all named roles first, since one of them may be the grantor of
// another's.
func (x roleDDL) dropRole(u *logical.DropRole) error {
	if denied := deniedTo("drop role"); !x.hasCreateRole() {
		if x.levelHas(compat.RestrictedCreateRole) {
			return denied.WithDetail("Only roles with the CREATEROLE attribute and the ADMIN option on the target roles may drop roles.")
		}
		return denied
	}
	var pending []*desc.Role
	for _, name := range u.Names {
		r, _ := x.Writer.Snapshot().Find(desc.Lookup{Class: desc.ClassRole, Name: name}).(*desc.Role)
		switch {
		case r == nil && !u.IfExists:
			return pgerr.Newf(pgerr.UndefinedObject, "role \"%s\" does not exist", name)
		case r == nil:
			x.notice(pgerr.SuccessfulCompletion, "role \"%s\" does not exist, skipping", name)
			continue
		case slices.ContainsFunc(pending, func(p *desc.Role) bool { return p.OID == r.OID }):
			continue
		}
		if err := x.mayDropRole(r); err != nil {
			return err
		}
		if err := x.dropMemberships(r); err != nil {
			return err
		}
		if x.levelHas(compat.MembershipGrantors) {
			pending = append(pending, r)
		} else if err := x.deleteRole(r); err != nil {
			return err
		}
	}
	for _, r := range pending {
		if err := x.deleteRole(r); err != nil {
			return err
		}
	}
	return nil
}

func (x roleDDL) mayDropRole(r *desc.Role) error {
	switch denied := x.mayManage(r, "drop"); {
	case r.OID == x.User, r.OID == x.OuterUser:
		return pgerr.New(pgerr.ObjectInUse, "current user cannot be dropped")
	case r.OID == x.SessionUser:
		return pgerr.New(pgerr.ObjectInUse, "session user cannot be dropped")
	case denied != nil:
		return denied
	case r.Superuser && !x.currentRole().Superuser:
		return pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to drop superusers")
	case r.OID < desc.FirstUser:
		return pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot drop role %s because it is required by the database system", r.Name)
	}
	return nil
}

// dropMemberships locks a role that is to be dropped, and removes the memberships in it and of it.
func (x roleDDL) dropMemberships(r *desc.Role) error {
	if err := x.lockObject(r.ID(), kv.AccessExclusive); err != nil {
		return err
	}
	if x.object(r.ID()) == nil {
		return x.droppedError(r.ID())
	}
	if err := x.storeGrants(r.OID, nil); err != nil {
		return err
	}
	c := *x.Writer.Snapshot().Role(r.OID)
	c.MemberOf = nil
	return x.Writer.Put(x.Context, &c)
}

func (x roleDDL) deleteRole(r *desc.Role) error {
	uses, err := x.owners().roleDependencies(r.OID)
	if err != nil {
		return err
	}
	if uses != nil {
		return pgerr.Newf(pgerr.DependentObjectsStillExist, "role \"%s\" cannot be dropped because some objects depend on it", r.Name).
			WithDetail("%s", strings.Join(uses, "\n"))
	}
	if err := x.deleteComment(r.ID()); err != nil {
		return err
	}
	return x.Writer.Delete(x.Context, r.ID())
}
