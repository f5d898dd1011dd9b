package ddl

import (
	"slices"

	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/sql/logical"
	"datapunk/types"
)

// revokeDerived extends a REVOKE on a table to the tables that hold its data on its behalf. It repeats the REVOKE on
// the table's chunks (the partitions of a hypertable). A role that can no longer read the table also loses SELECT on
// its error tables, which hold rejected input rows, if the current role owns them. before is the table's descriptor
// before the REVOKE.
func (x grantDDL) revokeDerived(before *desc.Relation, u *logical.Grant) error {
	c := x.Writer.Snapshot()
	for _, chunk := range InLockOrder(c, derived.Chunks(c, before)) {
		if chunk.Partition != nil || directPrivileges(chunk, u.Grantees) != 0 {
			if err := x.grantOn(chunk.ID(), u); err != nil {
				return err
			}
		}
	}
	for _, role := range u.Grantees {
		reading := &logical.Grant{Revoke: true, Privileges: desc.Select, Grantees: []types.OID{role}, Cascade: u.Cascade}
		if directPrivileges(before, reading.Grantees)&^directPrivileges(c.Relation(before.OID), reading.Grantees)&desc.Select == 0 {
			continue
		}
		for _, table := range derived.ErrorTables(c, before) {
			if x.isOwner(table.Owner) && directPrivileges(table, reading.Grantees)&desc.Select != 0 {
				if err := x.grantOn(table.ID(), reading); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// directPrivileges returns the privileges granted directly to some roles on a relation or any of its columns.
func directPrivileges(r *desc.Relation, roles []types.OID) (held desc.Privilege) {
	grants := slices.Clone(r.Grants)
	for n := range r.Numbers() {
		grants = append(grants, r.ColumnGrants(n)...)
	}
	for _, g := range grants {
		if g.Grantee != r.Owner && slices.Contains(roles, g.Grantee) {
			held |= g.Privileges
		}
	}
	return held
}
