package ddl

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/privilege"
	"datapunk/types"
)

// CopyGrants gives a partition the privileges that other roles have on its table and on the table's columns, or with revoke
// takes them away. It checks no privilege, and skips a partition that has another owner.
func (x *Executor) CopyGrants(table *desc.Relation, chunk types.OID, revoke bool) error {
	apply := func(r *desc.Relation) (changed bool) {
		if r.Owner != table.Owner {
			return false
		}
		have := r.Grants
		if have == nil {
			have = privilege.Usual('r', r.Owner)
		}
		if list := mergeGrants(have, table.Grants, r.Owner, revoke); !slices.Equal(list, have) {
			r.Grants, changed = list, true
		}
		for n := range table.Numbers() {
			if own := r.Number(table.ColumnName(n)); own != 0 {
				if list := mergeGrants(r.ColumnGrants(own), table.ColumnGrants(n), r.Owner, revoke); !slices.Equal(list, r.ColumnGrants(own)) {
					r.SetColumnGrants(own, list)
					changed = true
				}
			}
		}
		return changed
	}
	if r := x.Writer.Snapshot().Relation(chunk); r == nil || !apply(r.Clone()) {
		return nil
	}
	return x.editor().changeRelation(chunk, func(r *desc.Relation) { apply(r) })
}

// InLockOrder returns partitions in the order of their bounds, in which all statements lock them.
func InLockOrder(c catalog.Snapshot, partitions []*desc.Relation) []*desc.Relation {
	return slices.SortedStableFunc(slices.Values(partitions), func(a, b *desc.Relation) int {
		return slices.Compare(partition.Position(c, a), partition.Position(c, b))
	})
}

// mergeGrants returns a copy of an ACL with the entries of another added or removed, except the owner's.
func mergeGrants(list, other []desc.Grant, owner types.OID, revoke bool) []desc.Grant {
	list = append([]desc.Grant{}, list...)
	for _, g := range other {
		switch at := slices.IndexFunc(list, func(have desc.Grant) bool { return have.Grantee == g.Grantee && have.Grantor == g.Grantor }); {
		case g.Grantee == owner || revoke && at < 0:
		case revoke:
			list[at].Privileges &^= g.Privileges
			list[at].Options &^= g.Privileges
		case at < 0:
			list = append(list, g)
		default:
			list[at].Privileges |= g.Privileges
			list[at].Options |= g.Options
		}
	}
	return slices.DeleteFunc(list, func(g desc.Grant) bool { return g.Privileges == 0 })
}
