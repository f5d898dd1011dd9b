// Package privilege checks role memberships and the privileges of roles on objects. It only reads descriptors.
//
// Invariants:
//
//	R1  A superuser has every privilege, and is a member of every role.
//	R2  An owner's privileges come from the object's ACL if it has one, and otherwise from the default for its
//	    class. An owner may always grant privileges.
package privilege

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/sliceutil"
	"datapunk/types"
)

// The predefined roles that count here (manual, 22.5).
const (
	DatabaseOwner types.OID = 6171
	ReadAllData   types.OID = 6181
	WriteAllData  types.OID = 6182
)

// ServerLog is the view datapunk.log. It shows all databases, past policies and masks, so pg_read_all_data does not cover it.
const ServerLog types.OID = 15280

// Defaults are the privileges that PUBLIC and the owner have where nothing was
// granted or revoked, by pg_default_acl's letters of the classes: r relation, s
// sequence, d database, f function, n schema, T type, l language, t tablespace,
// L large object, F foreign-data wrapper, S server, p parameter.
var Defaults = map[byte]struct{ Public, Owner desc.Privilege }{
	'c': {}, // column
	'r': {0, desc.ClassicTablePrivileges | desc.Maintain},
	's': {0, desc.Select | desc.Update | desc.Usage},
	'd': {desc.Temporary | desc.Connect, desc.Create | desc.Temporary | desc.Connect},
	'f': {desc.Execute, desc.Execute},
	'n': {0, desc.Usage | desc.Create},
	'T': {desc.Usage, desc.Usage},
	'l': {desc.Usage, desc.Usage},
	't': {0, desc.Create},
	'L': {0, desc.Select | desc.Update},
	'F': {0, desc.Usage},
	'S': {0, desc.Usage},
	'p': {0, desc.SetParameter | desc.AlterSystem},
}

// Superuser reports whether a role is a superuser.
func Superuser(s catalog.Snapshot, role types.OID) bool {
	r := s.Role(role)
	return r != nil && r.Superuser
}

func reaches(s catalog.Snapshot, role, of types.OID, by path) bool {
	return role == of || memberships(s, role, by).has[of]
}

// Member reports whether a role is a direct or indirect member of another, or is a superuser.
func Member(s catalog.Snapshot, role, of types.OID) bool {
	return Superuser(s, role) || reaches(s, role, of, anyGrant)
}

// Reaches is like Member, but gives superusers no special treatment.
func Reaches(s catalog.Snapshot, role, of types.OID) bool { return reaches(s, role, of, anyGrant) }

// Inherits reports whether a role has the privileges of another without SET ROLE.
func Inherits(s catalog.Snapshot, role, of types.OID) bool {
	return Superuser(s, role) || reaches(s, role, of, withInherit)
}

// CanSet reports whether a role may SET ROLE to another. A masked role cannot become an unmasked one.
func CanSet(s catalog.Snapshot, role, to types.OID) bool {
	return Superuser(s, role) || reaches(s, role, to, withSet) && (!Masked(s, role) || Masked(s, to))
}

// Admin reports whether a role may grant another.
func Admin(s catalog.Snapshot, role, of types.OID) bool {
	return Superuser(s, role) || findAdmin(s, role, of, anyGrant) != 0
}

// NearestAdmin returns the nearest role that has the ADMIN option on another and whose privileges role inherits, or 0.
func NearestAdmin(s catalog.Snapshot, role, of types.OID) types.OID {
	return findAdmin(s, role, of, withInherit)
}

func findAdmin(s catalog.Snapshot, role, of types.OID, by path) types.OID {
	return sliceutil.First(memberships(s, role, by).list, func(x types.OID) bool {
		r := s.Role(x)
		return r != nil && slices.ContainsFunc(r.MemberOf, func(m desc.Membership) bool { return m.Role == of && m.Admin })
	})
}

// Held returns a role's privileges on an object, and those of them that it may grant. class is a letter of Defaults. grants is
// nil for an object with the default privileges.
func Held(s catalog.Snapshot, role, owner types.OID, class byte, grants []desc.Grant) (held, grantable desc.Privilege) {
	return HeldOn(s, role, owner, class, grants, 0)
}

// HeldOn is Held for an object that may be an internal relation.
func HeldOn(s catalog.Snapshot, role, owner types.OID, class byte, grants []desc.Grant, object types.OID) (held, grantable desc.Privilege) {
	const all = ^desc.Privilege(0)
	if Superuser(s, role) {
		return all, all
	}
	if grants == nil { // the result of Usual, without building the list
		d := Defaults[class]
		grants = []desc.Grant{{Grantee: owner, Privileges: d.Owner}, {Privileges: d.Public}}
	}
	roles := memberships(s, role, withInherit).has
	for _, g := range grants {
		if g.Grantee == 0 || roles[g.Grantee] {
			if g.ImpliesMaintain() && g.Grantee != owner { // a grant to oneself confers nothing new
				g.Privileges &^= desc.Maintain
			}
			held |= g.Privileges
			if g.Grantee != 0 {
				grantable |= g.Options
			}
		}
	}
	if roles[owner] {
		grantable = all
	}
	if class == 'r' || class == 's' {
		if roles[ReadAllData] && object != ServerLog {
			held |= desc.Select
		}
		if roles[WriteAllData] && !Internal(s, object) {
			held |= desc.Insert | desc.Update | desc.Delete
		}
		if held&desc.Trigger != 0 && !roles[owner] && Internal(s, object) { // the server's own statements would fire it
			held &^= desc.Trigger
		}
	}
	if class == 'r' && object >= desc.FirstUser && !roles[owner] {
		held &^= withheld(s, role, object)
	}
	if class == 'r' && roles[desc.MaintainRole] {
		held |= desc.Maintain
	}
	if class == 'n' && (roles[ReadAllData] || roles[WriteAllData]) {
		held |= desc.Usage
	}
	return held, grantable
}

// Uses reports whether a role may look up names in a schema.
func Uses(s catalog.Snapshot, role types.OID, schema *desc.Schema) bool {
	if schema.Owner == role && schema.Grants == nil {
		return true
	}
	held, _ := Held(s, role, schema.Owner, 'n', schema.Grants)
	return held&desc.Usage != 0
}

// Secured reports whether a table's row security applies to a role. It does not apply to superusers and roles with BYPASSRLS.
// It applies to the owner only if it is forced, and unforced is not set.
func Secured(s catalog.Snapshot, role types.OID, rel *desc.Relation, unforced bool) bool {
	if r := s.Role(role); !rel.Secured || r == nil || r.Superuser || r.BypassRLS {
		return false
	}
	return rel.Forced && !unforced || !Inherits(s, role, rel.Owner)
}
