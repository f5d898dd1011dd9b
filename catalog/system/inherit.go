package system

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/types"
)

// inherits is pg_inherits: of tables, and of the parts of partitioned indexes.
func inherits() Table {
	t := relations("pg_inherits", "inhrelid", func(r *Rows, s *Source, c *desc.Relation) {
		for i, parent := range c.Parents {
			r.Add(c.OID, parent, i+1, c.DetachPending(s))
		}
		if c.Index != nil && c.Index.Parent != 0 {
			r.Add(c.OID, c.Index.Parent, 1, false)
		}
	})
	t.Find["inhparent"] = func(r *Rows, s *Source, key Key) {
		p := s.Relation(key.OID())
		if p == nil {
			return
		}
		for _, oid := range p.ChildrenWithDetaching() {
			if c := s.Relation(oid); c != nil {
				r.Add(oid, p.OID, slices.Index(c.Parents, p.OID)+1, oid == p.Leaving)
			}
		}
		if p.Index != nil {
			for _, c := range IndexParts(s, p) {
				r.Add(c.OID, p.OID, 1, false)
			}
		}
	}
	return t
}

// partitioned is pg_partitioned_table.
func partitioned() Table {
	return relations("pg_partitioned_table", "partrelid", func(r *Rows, s *Source, c *desc.Relation) {
		p := c.Partition
		if p == nil {
			return
		}
		var columns []int16
		var classes, collations []types.OID
		exprs := ""
		for _, k := range p.Keys {
			columns, classes, collations = append(columns, k.Column), append(classes, k.OpClass), append(collations, keyCollation(s, k.Type, k.Collation))
			if k.Column == 0 {
				if exprs != "" {
					exprs += ", "
				}
				exprs += k.Expr
			}
		}
		r.Add(c.OID, p.Strategy, len(p.Keys), partition.Of(s, c).Default, columns, classes, collations, orNull(exprs))
	})
}

// IndexParts are the parts that an index of a partitioned table has, one for each partition.
func IndexParts(c catalog.Snapshot, index *desc.Relation) []*desc.Relation {
	t := c.Relation(index.Index.Table)
	if t == nil || t.Partition == nil {
		return nil
	}
	var out []*desc.Relation
	for _, oid := range partition.Of(c, t).Order() {
		for _, i := range c.Relation(oid).Indexes {
			if part := c.Relation(i); part != nil && part.Index.Parent == index.OID {
				out = append(out, part)
			}
		}
	}
	return out
}

// PartitionParent returns the parent of a partition or of a partition's index, or nil.
func PartitionParent(c catalog.Snapshot, r *desc.Relation) *desc.Relation {
	switch {
	case r.Bound != nil && !r.DetachPending(c):
		return c.Relation(r.Parents[0])
	case r.Index != nil && r.Index.Parent != 0:
		return c.Relation(r.Index.Parent)
	}
	return nil
}

// PartitionFamily is a partitioned table or index with all below it, level by level.
func PartitionFamily(c catalog.Snapshot, root *desc.Relation) []*desc.Relation {
	list := []*desc.Relation{root}
	for i := 0; i < len(list); i++ {
		switch r := list[i]; {
		case r.Partition != nil:
			for _, oid := range partition.Of(c, r).Order() {
				list = append(list, c.Relation(oid))
			}
		case r.Index != nil:
			list = append(list, IndexParts(c, r)...)
		}
	}
	return list
}
