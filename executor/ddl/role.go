package ddl

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/logical"
	"datapunk/types"
)

// CREATEROLE makes, changes and drops roles, but none that is more than an ordinary one: superusers are
// superusers' to change, and so are the attributes that let a role see or copy everything.

func (x *Executor) me() *desc.Role {
	if r := x.Writer.Snapshot().Role(x.User); r != nil {
		return r
	}
	return &desc.Role{}
}

// makesRoles tells whether the user may do what CREATEROLE allows.
func (x *Executor) makesRoles() bool {
	me := x.me()
	return me.Superuser || me.CreateRole
}

// unreserved refuses the names of the predefined roles.
func unreserved(name string) error {
	if !strings.HasPrefix(name, "pg_") {
		return nil
	}
	return pgerr.Newf(pgerr.ReservedName, "role name \"%s\" is reserved", name).WithDetail("Role names starting with \"pg_\" are reserved.")
}

func (x *Executor) createRole(u *logical.CreateRole) error {
	me := x.me()
	switch r := &u.Role; {
	case me.Superuser:
	case r.Superuser:
		return pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to create superusers")
	case r.Replication:
		return pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to create replication users")
	case r.BypassRLS:
		return pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to create bypassrls users")
	case !me.CreateRole:
		return pgerr.New(pgerr.InsufficientPrivilege, "permission denied to create role")
	}
	if err := unreserved(u.Role.Name); err != nil {
		return err
	}
	taken, err := x.claim(desc.Lookup{Class: desc.ClassRole, Name: u.Role.Name})
	if err != nil {
		return err
	}
	if taken {
		return pgerr.Newf(pgerr.DuplicateObject, "role \"%s\" already exists", u.Role.Name)
	}
	r := u.Role
	if r.OID, err = x.Writer.NewOID(x.Context); err != nil {
		return err
	}
	if err := x.setPassword(&r, u.Password); err != nil {
		return err
	}
	if err := x.Writer.Put(x.Context, &r); err != nil {
		return err
	}
	for _, of := range u.In {
		if err := x.enroll(of, []types.OID{r.OID}, x.User, false); err != nil {
			return err
		}
	}
	if err := x.enroll(r.OID, u.Admins, x.User, true); err != nil {
		return err
	}
	return x.enroll(r.OID, u.Members, x.User, false)
}

// setPassword keeps the verifier of a password; nil leaves the old one, an empty one removes it.
func (x *Executor) setPassword(r *desc.Role, password *string) error {
	if password == nil {
		return nil
	}
	var err error
	if r.Password, err = x.Verifier(r.Name, *password); err == nil && r.Password == "" {
		x.notice(pgerr.SuccessfulCompletion, "empty string is not a valid password, clearing password")
	}
	return err
}

func (x *Executor) alterRole(u *logical.AlterRole) error {
	me, r := x.me(), x.Writer.Snapshot().Role(u.Role)
	switch {
	case r == nil:
		return pgerr.Internal("role %d is gone", u.Role)
	case me.Superuser:
	case r.Superuser || u.Super:
		return pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to alter superuser roles or change superuser attribute")
	case r.Replication || u.Replication:
		return pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to alter replication roles or change replication attribute")
	case u.BypassRLS:
		return pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to change bypassrls attribute")
	case !me.CreateRole && !(u.OwnOnly && r.OID == me.OID):
		return pgerr.New(pgerr.InsufficientPrivilege, "permission denied")
	}
	c := *r
	u.Change(&c)
	if u.NoPassword {
		c.Password = ""
	}
	if err := x.setPassword(&c, u.Password); err != nil {
		return err
	}
	if err := x.Writer.Put(x.Context, &c); err != nil {
		return err
	}
	if u.Remove {
		return x.dismiss(u.Role, u.Members, false)
	}
	return x.enroll(u.Role, u.Members, x.User, false)
}

func (x *Executor) renameRole(r *desc.Role, name string) error {
	switch {
	case r.OID == x.SessionUser:
		return pgerr.New(pgerr.FeatureNotSupported, "session user cannot be renamed")
	case r.OID == x.OuterUser:
		return pgerr.New(pgerr.FeatureNotSupported, "current user cannot be renamed")
	}
	for _, name := range []string{r.Name, name} {
		if err := unreserved(name); err != nil {
			return err
		}
	}
	taken, err := x.claim(desc.Lookup{Class: desc.ClassRole, Name: name})
	switch {
	case err != nil:
		return err
	case taken:
		return pgerr.Newf(pgerr.DuplicateObject, "role \"%s\" already exists", name)
	case r.Superuser && !x.me().Superuser:
		return pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to rename superusers")
	case !x.makesRoles():
		return pgerr.New(pgerr.InsufficientPrivilege, "permission denied to rename role")
	}
	c := *r
	if c.Name = name; strings.HasPrefix(c.Password, "md5") {
		c.Password = "" // the name is in it
		x.notice(pgerr.SuccessfulCompletion, "MD5 password cleared because of role rename")
	}
	return x.Writer.Put(x.Context, &c)
}

// dropRole drops roles that own nothing and hold no privileges.
func (x *Executor) dropRole(u *logical.DropRole) error {
	if !x.makesRoles() {
		return pgerr.New(pgerr.InsufficientPrivilege, "permission denied to drop role")
	}
	for _, name := range u.Names {
		r, _ := x.Writer.Snapshot().Find(desc.Lookup{Class: desc.ClassRole, Name: name}).(*desc.Role)
		switch {
		case r == nil && !u.IfExists:
			return pgerr.Newf(pgerr.UndefinedObject, "role \"%s\" does not exist", name)
		case r == nil:
			x.notice(pgerr.SuccessfulCompletion, "role \"%s\" does not exist, skipping", name)
			continue
		case r.OID == x.User, r.OID == x.OuterUser:
			return pgerr.New(pgerr.ObjectInUse, "current user cannot be dropped")
		case r.OID == x.SessionUser:
			return pgerr.New(pgerr.ObjectInUse, "session user cannot be dropped")
		case r.Superuser && !x.me().Superuser:
			return pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to drop superusers")
		case r.OID < desc.FirstUser:
			return pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot drop role %s because it is required by the database system", r.Name)
		}
		if err := x.lockObject(r.ID(), kv.AccessExclusive); err != nil {
			return err
		}
		if x.object(r.ID()) == nil {
			return x.gone(r.ID())
		}
		uses, err := x.usesOf(r.OID)
		if err != nil {
			return err
		}
		if uses != nil {
			return pgerr.Newf(pgerr.DependentObjectsStillExist, "role \"%s\" cannot be dropped because some objects depend on it", r.Name).
				WithDetail("%s", strings.Join(uses, "\n"))
		}
		for o := range x.Writer.Snapshot().All(desc.ClassRole) {
			if m := o.(*desc.Role); slices.ContainsFunc(m.MemberOf, func(m desc.Membership) bool { return m.Role == r.OID }) {
				c := *m
				c.MemberOf = slices.DeleteFunc(slices.Clone(c.MemberOf), func(m desc.Membership) bool { return m.Role == r.OID })
				if err := x.Writer.Put(x.Context, &c); err != nil {
					return err
				}
			}
		}
		if err := x.forget(r.ID()); err != nil {
			return err
		}
		if err := x.Writer.Delete(x.Context, r.ID()); err != nil {
			return err
		}
	}
	return nil
}
