package ddl

import (
	"cmp"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/compat"
	"datapunk/sql/logical"
	"datapunk/types"
)

// sortGrants sorts an ACL in place by grantee and grantor.
func sortGrants(list []desc.Grant) []desc.Grant {
	slices.SortFunc(list, func(x, y desc.Grant) int {
		return cmp.Or(cmp.Compare(x.Grantee, y.Grantee), cmp.Compare(x.Grantor, y.Grantor))
	})
	return list
}

// sameGrants reports whether two ACLs have the same entries. It sorts both.
func sameGrants(a, b []desc.Grant) bool { return slices.Equal(sortGrants(a), sortGrants(b)) }

// defaultGrants runs ALTER DEFAULT PRIVILEGES.
func (x grantDDL) defaultGrants(u *logical.DefaultGrants) error {
	schemas := u.Schemas
	if schemas == nil {
		schemas = []types.OID{0}
	}
	for _, role := range u.Roles {
		if !x.isOwner(role) {
			if x.levelHas(compat.MembershipOptions) {
				return deniedTo("change default privileges")
			}
			if err := x.maySetRole(role); err != nil {
				return err
			}
		}
		for _, schema := range schemas {
			if err := x.defaultGrantsOf(role, schema, &u.Grant); err != nil {
				return err
			}
		}
	}
	return nil
}

func (x grantDDL) defaultGrantsOf(role, schema types.OID, u *logical.Grant) error {
	g := &desc.DefaultGrants{Role: role, Schema: schema, Class: u.Class}
	if old, ok := x.Writer.Snapshot().Find(g.Lookup()).(*desc.DefaultGrants); ok {
		*g = *old
		g.Grants = slices.Clone(old.Grants)
	} else if schema == 0 {
		g.Grants = privilege.Usual(u.Class, role)
	}
	bits := u.Privileges
	if u.All {
		bits = privilege.All(x.Writer.Snapshot(), u.Class, u.Revoke)
	}
	var err error
	if g.Grants, err = x.mergeACL(u, g.Grants, bits, role, role); err != nil {
		return err
	}
	return x.putDefaultGrants(g)
}

// putDefaultGrants stores an entry of pg_default_acl, or deletes it if it equals the built-in defaults.
func (x grantDDL) putDefaultGrants(g *desc.DefaultGrants) error {
	g.Grants = sortGrants(g.Grants)
	if g.Schema == 0 && sameGrants(g.Grants, privilege.Usual(g.Class, g.Role)) || g.Schema != 0 && len(g.Grants) == 0 {
		if g.OID == 0 {
			return nil
		}
		return x.Writer.Delete(x.Context, g.ID())
	}
	if g.OID == 0 {
		var err error
		if g.OID, err = x.Writer.NewOID(x.Context); err != nil {
			return err
		}
	}
	return x.Writer.Put(x.Context, g)
}

// initialGrants returns the ACL of a new object according to ALTER DEFAULT PRIVILEGES, or nil for the built-in
// defaults.
func (x grantDDL) initialGrants(owner, schema types.OID, class byte) []desc.Grant {
	snapshot := x.Writer.Snapshot()
	anywhere, _ := snapshot.Find(desc.DefaultGrantsOf(owner, 0, class)).(*desc.DefaultGrants)
	here, _ := snapshot.Find(desc.DefaultGrantsOf(owner, schema, class)).(*desc.DefaultGrants)
	if schema == 0 {
		here = nil
	}
	if anywhere == nil && here == nil {
		return nil
	}
	list := privilege.Usual(class, owner)
	if anywhere != nil {
		list = slices.Clone(anywhere.Grants)
	}
	if here != nil {
		for _, g := range here.Grants {
			list, _ = privilege.Give(snapshot, list, g, owner) // cannot fail, since the owner is the grantor
		}
	}
	if x.createsInternal(schema) {
		// On a bundled extension's internal objects, default privileges may only restrict access.
		list = withoutPrivileges(list, func(g desc.Grant) desc.Privilege { return ^grantedTo(privilege.Usual(class, owner), g.Grantee) })
	}
	if len(list) == 0 || sameGrants(list, privilege.Usual(class, owner)) {
		return nil
	}
	return list
}
