package ddl

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/executor/largeobject"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
	"datapunk/types"
)

func (x ownerDDL) ownsLargeObject(oid types.OID, head *largeobject.Head) error {
	if !x.isOwner(head.Owner) {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of large object %d", oid)
	}
	return nil
}

func (x ownerDDL) setLargeObjectOwner(u *logical.ChangeOwner) error {
	return x.grants().changeLargeObject(u.Object.OID, func(head *largeobject.Head) error {
		if err := x.ownsLargeObject(u.Object.OID, head); err != nil {
			return err
		}
		head.Grants, head.Owner = privilege.Reowned(head.Grants, head.Owner, u.Owner), u.Owner
		return x.maySetRole(u.Owner)
	})
}

// largeObjectsOf calls fn for the large objects that some roles own, or in whose ACLs they appear.
func (x ownerDDL) largeObjectsOf(roles []types.OID, database types.OID,
	fn func(oid types.OID, head *largeobject.Head) error) error {
	all := x.largeObjects(database)
	return all.Each(x.Context, largeobject.Newest{Txn: x.Txn}, func(oid types.OID, head *largeobject.Head) error {
		if !slices.Contains(roles, head.Owner) && !slices.ContainsFunc(head.Grants, func(g desc.Grant) bool {
			return slices.Contains(roles, g.Grantee) || slices.Contains(roles, g.Grantor)
		}) {
			return nil
		}
		return fn(oid, head)
	})
}

// reassignLargeObjects is the part of REASSIGN OWNED for large objects.
func (x ownerDDL) reassignLargeObjects(u *logical.ReassignOwned) error {
	return x.largeObjectsOf(u.Roles, x.Database, func(oid types.OID, head *largeobject.Head) error {
		if !slices.Contains(u.Roles, head.Owner) {
			return nil
		}
		return x.grants().changeLargeObject(oid, func(head *largeobject.Head) error {
			head.Grants, head.Owner = privilege.Reowned(head.Grants, head.Owner, u.To), u.To
			return nil
		})
	})
}

// dropLargeObjects drops the large objects of a role, and revokes its privileges on the others.
func (x ownerDDL) dropLargeObjects(role types.OID) error {
	all := x.largeObjects(x.Database)
	return x.largeObjectsOf([]types.OID{role}, x.Database, func(oid types.OID, head *largeobject.Head) error {
		if head.Owner != role {
			return x.grants().grantLargeObject(oid, &logical.Grant{Revoke: true, Class: 'L', All: true, Grantees: []types.OID{role}, Cascade: true})
		}
		if _, err := all.Lock(x.Context, oid); err != nil {
			return err
		}
		if err := x.deleteComment(desc.ID{Class: desc.ClassLargeObject, OID: oid}); err != nil {
			return err
		}
		return all.Remove(x.Context, oid)
	})
}
