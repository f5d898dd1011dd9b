package privilege

import (
	"math/bits"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

// Every privilege derives from the owner, through a chain of grant options. A grant is revoked together with the option under
// which it was made. An option cannot be granted back to its grantor, since two roles could then keep each other's alive.

// Usual are the grants on an object where nothing was ever granted or revoked.
func Usual(class byte, owner types.OID) []desc.Grant {
	var list []desc.Grant
	d := Defaults[class]
	if d.Public != 0 {
		list = append(list, desc.Grant{Grantor: owner, Privileges: d.Public})
	}
	if d.Owner != 0 {
		list = append(list, desc.Grant{Grantee: owner, Grantor: owner, Privileges: d.Owner})
	}
	return list
}

// Give adds a grant to an ACL.
func Give(s catalog.Snapshot, list []desc.Grant, g desc.Grant, owner types.OID) ([]desc.Grant, error) {
	if g.Options != 0 && g.Grantor != owner {
		// Compute what the grantor holds independently of the grantee.
		own := slices.Clone(list)
		for {
			i := slices.IndexFunc(own, func(o desc.Grant) bool { return o.Grantee == g.Grantee && o.Options != 0 })
			if i < 0 {
				break
			}
			own, _ = Take(s, own, own[i], owner, true)
		}
		if _, grantable := granted(s, own, g.Grantor, owner); g.Options&^grantable != 0 {
			return nil, pgerr.New(pgerr.InvalidGrantOperation, "grant options cannot be granted back to your own grantor")
		}
	}
	return join(list, g), nil
}

// join puts a grant into a list, which has one for each grantee and grantor.
func join(list []desc.Grant, g desc.Grant) []desc.Grant {
	for i := range list {
		if list[i].Grantee == g.Grantee && list[i].Grantor == g.Grantor {
			list[i].Privileges |= g.Privileges
			list[i].Options |= g.Options
			return list
		}
	}
	if g.Privileges == 0 {
		return list
	}
	return append(list, g)
}

// Take revokes a grant from an ACL. With cascade it also revokes what the grantee has granted under the options that it loses.
// Without cascade, such dependent grants are an error.
func Take(s catalog.Snapshot, list []desc.Grant, g desc.Grant, owner types.OID, cascade bool) ([]desc.Grant, error) {
	i := slices.IndexFunc(list, func(o desc.Grant) bool { return o.Grantee == g.Grantee && o.Grantor == g.Grantor })
	if i < 0 {
		return list, nil
	}
	lost := list[i].Options & g.Options
	list[i].Privileges &^= g.Privileges
	list[i].Options &^= g.Options
	if list[i].Privileges == 0 {
		list = slices.Delete(list, i, i+1)
	}
	if lost == 0 || g.Grantee == owner {
		return list, nil
	}
	_, still := granted(s, list, g.Grantee, owner) // by another grantor
	lost &^= still
	for lost != 0 {
		i := slices.IndexFunc(list, func(o desc.Grant) bool { return o.Grantor == g.Grantee && o.Privileges&lost != 0 })
		if i < 0 {
			break
		}
		if !cascade {
			return nil, pgerr.New(pgerr.DependentObjectsStillExist, "dependent privileges exist").WithHint("Use CASCADE to revoke them too.")
		}
		list, _ = Take(s, list, desc.Grant{Grantee: list[i].Grantee, Grantor: g.Grantee, Privileges: lost, Options: lost}, owner, true)
	}
	return list, nil
}

// Reowned rewrites an ACL for a change of owner. Grants from the old owner to the new one are merged into the new owner's
// entry.
func Reowned(list []desc.Grant, from, to types.OID) []desc.Grant {
	if list == nil {
		return nil
	}
	out := []desc.Grant{}
	for _, g := range list {
		if g.Grantee == from {
			g.Grantee = to
		}
		if g.Grantor == from {
			g.Grantor = to
		}
		out = join(out, g)
	}
	return out
}

// Grantor returns the role in whose name a role grants, and which of the wanted privileges that may grant, like PostgreSQL's
// select_best_grantor. The owner and superusers grant as the owner. Others grant as the nearest inherited role that may grant
// all of the privileges, or else the most.
func Grantor(s catalog.Snapshot, role, owner types.OID, grants []desc.Grant, wanted desc.Privilege) (grantor types.OID, may desc.Privilege) {
	if role == owner || Superuser(s, role) {
		return owner, wanted
	}
	grantor = role
	for _, r := range memberships(s, role, withInherit).list {
		options := desc.Privilege(0)
		if r == owner {
			options = wanted
		}
		for _, g := range grants {
			if g.Grantee == r {
				options |= g.Options & wanted
			}
		}
		if bits.OnesCount32(uint32(options)) > bits.OnesCount32(uint32(may)) {
			grantor, may = r, options
		}
		if may == wanted {
			break
		}
	}
	return grantor, may
}

// granted returns the privileges that an ACL gives a role, and those of them that it may grant.
func granted(s catalog.Snapshot, list []desc.Grant, role, owner types.OID) (held, grantable desc.Privilege) {
	if Inherits(s, role, owner) {
		grantable = ^desc.Privilege(0)
	}
	for _, g := range list {
		if g.Grantee == 0 || Inherits(s, role, g.Grantee) {
			held |= g.Privileges
			grantable |= g.Options
		}
	}
	return held, grantable
}
