package ddl

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/table"
	"datapunk/kv"
	"datapunk/types"
)

// SuspectForeignKey reports whether an earlier release may have admitted rows that violate a declared foreign key. Up to 0.3 its check
// ignored a user's cast. Up to 0.2 a detached partition got no guards, and ATTACH adopted a key that was NOT VALID.
func SuspectForeignKey(c catalog.Snapshot, r *desc.Relation, f *desc.ForeignKey) bool {
	if f.Parent != 0 || f.NotEnforced {
		return false
	}
	target := c.Relation(f.Target)
	for i, n := range f.Columns {
		if table.UserCast(c, c.Type(target.Columns[f.Keys[i]-1].Type), c.Type(r.Columns[n-1].Type)) != "" {
			return true
		}
	}
	for _, partition := range target.Children {
		guards := func(g desc.ForeignKey) bool { return g.Guard && g.Parent == f.OID && g.Target == partition }
		if target.Partition != nil && !slices.ContainsFunc(r.ForeignKeys, guards) {
			return true
		}
	}
	return !f.NotValid && slices.ContainsFunc(keyParts(c, r, f.OID), func(p keyPart) bool { return p.key.NotValid })
}

// keyPart is a foreign key in one table.
type keyPart struct {
	table *desc.Relation
	key   *desc.ForeignKey
}

// keyParts returns a foreign key of a table, and its copies in the table's partitions.
func keyParts(c catalog.Snapshot, r *desc.Relation, key types.OID) (parts []keyPart) {
	for i := range r.ForeignKeys {
		if f := &r.ForeignKeys[i]; !f.Guard && (f.OID == key || f.Parent == key) {
			parts = append(parts, keyPart{r, f})
			for _, child := range r.Children {
				parts = append(parts, keyParts(c, c.Relation(child), f.OID)...)
			}
		}
	}
	return parts
}

// guardedKeyParts extends a foreign key to the partitions of its target that it does not cover, and returns its keyParts: none if it
// has been dropped.
func (x foreignKeyDDL) guardedKeyParts(oid, key types.OID) ([]keyPart, error) {
	if err := x.lock(oid, kv.ShareRowExclusive); err != nil {
		return nil, err
	}
	if r := x.Writer.Snapshot().Relation(oid); r == nil || keyParts(x.Writer.Snapshot(), r, key) == nil {
		return nil, nil
	}
	if err := x.addGuards(oid, key); err != nil {
		return nil, err
	}
	return keyParts(x.Writer.Snapshot(), x.Writer.Snapshot().Relation(oid), key), nil
}

// RepairForeignKey gives a suspect foreign key its guards. It fails if the key counts as valid, and a row violates it.
func (x *Executor) RepairForeignKey(table, key types.OID) error {
	keys := x.authorizer().foreignKeys()
	parts, err := keys.guardedKeyParts(table, key)
	for _, p := range parts {
		if err == nil && !parts[0].key.NotValid && p.table.Partition == nil {
			err = keys.validateForeign(p.table, x.Writer.Snapshot().Relation(p.key.Target), p.key)
		}
	}
	return err
}

// InvalidateForeignKey gives a violated foreign key its guards, and marks it as NOT VALID with all its parts.
func (x *Executor) InvalidateForeignKey(table, key types.OID) error {
	keys := x.authorizer().foreignKeys()
	parts, err := keys.guardedKeyParts(table, key)
	for _, p := range parts {
		if err == nil {
			err = keys.changeRelation(p.table.OID, func(r *desc.Relation) {
				for i := range r.ForeignKeys {
					if f := &r.ForeignKeys[i]; rootForeignKey(r, f) == p.key.OID {
						f.NotValid = true
					}
				}
			})
		}
	}
	return err
}
