package ddl

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// exclusionConstraint makes the index of EXCLUDE.
func (x *Executor) exclusionConstraint(r *desc.Relation, c *logical.Constraint, oid types.OID, fresh bool) error {
	def := *c.Excludes
	def.Table = r.OID
	u := &desc.Unique{OID: oid, Name: c.Name, Deferrable: c.Deferrable, Deferred: c.Deferred, Operators: c.Operators}
	var parts []string
	for i := range def.Keys {
		u.Columns, parts = append(u.Columns, def.Keys[i].Column), append(parts, def.Keys[i].Name)
	}
	if u.Name == "" {
		u.Name = x.freeName(r.Schema, r.Name, joined(append(parts, c.Include...)), "excl", x.constraintTaken(r))
	} else if x.Writer.Snapshot().RelationNamed(r.Schema, u.Name) != nil {
		return pgerr.Newf(pgerr.DuplicateTable, "relation \"%s\" already exists", u.Name)
	}
	space, err := x.spaceFor(c.Space, r.Persistence, r.Partition != nil)
	if err != nil {
		return err
	}
	index, err := x.addIndex(r, u.Name, def, c.Options, space, fresh, u)
	if err != nil {
		return err
	}
	return x.copiedComment(desc.ID{Class: desc.ClassRelation, OID: index}, c.Comment)
}

// excludes is the constraint that an index keeps, and their table, or nil: who needs the index gone
// needs the constraint gone.
func (d *dropping) excludes(id desc.ID) (*desc.Relation, *desc.Unique) {
	if id.Class != desc.ClassRelation || id.Sub != 0 {
		return nil, nil
	}
	snapshot := d.x.Writer.Snapshot()
	if r := snapshot.Relation(id.OID); r != nil && r.Index != nil {
		if t := snapshot.Relation(r.Index.Table); t != nil {
			return t, t.Excluding(r.OID)
		}
	}
	return nil, nil
}

// excludedBy are the exclusion constraints with expressions over a column, which do not go with it as
// those do that have it for a key.
func (d *dropping) excludedBy(r *desc.Relation, column desc.ID) []doomed {
	var list []doomed
	for i := range r.Uniques {
		u := &r.Uniques[i]
		if u.Operators == nil || slices.Contains(u.Columns, column.Sub) {
			continue
		}
		if x := d.x.Writer.Snapshot().Relation(u.Index); x != nil && indexMentions(x.Index, column.Sub) && !slices.Contains(x.Index.Include, column.Sub) {
			list = append(list, doomed{id: desc.ID{Class: desc.ClassConstraint, OID: u.OID}, table: r, by: column})
		}
	}
	return list
}
