package partition

import (
	"cmp"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/types"
)

// Tree is a table with its descendants. It is immutable, since all statements share it.
type Tree struct {
	// All are the table and the others, parents before their children.
	All []*desc.Relation
	// Leaves hold the rows: partitions in the order of their bounds.
	Leaves []*desc.Relation
}

type treeKey struct{ types.OID }

// Under is the tree of a table, as the catalog has it (see Of).
func Under(c catalog.Snapshot, table *desc.Relation) *Tree {
	return c.MemoLocal(treeKey{table.OID}, func() any {
		table := cmp.Or(c.Relation(table.OID), table)
		return &Tree{All: table.InheritanceTree(c), Leaves: leaves(c, table)}
	}).(*Tree)
}

func leaves(c catalog.Snapshot, t *desc.Relation) []*desc.Relation {
	if t.Partition == nil {
		return t.Partitions(c)
	}
	var out []*desc.Relation
	for _, oid := range Of(c, t).Order() {
		if p := c.Relation(oid); p.Partition != nil {
			out = append(out, leaves(c, p)...)
		} else {
			out = append(out, p)
		}
	}
	return out
}

// More reports whether a table has more than some number of leaves.
func More(c catalog.Snapshot, table *desc.Relation, number int) bool {
	return count(c, table, number+1) > number
}

// count returns the number of a table's leaf partitions, but stops counting at enough.
func count(c catalog.Snapshot, table *desc.Relation, enough int) int {
	if table == nil || table.Partition == nil {
		return 1
	}
	n := 0
	for _, oid := range table.Children {
		if n += count(c, c.Relation(oid), enough-n); n >= enough {
			return enough
		}
	}
	return n
}

// Root returns the topmost table above a partition, and any other relation itself.
func Root(c catalog.Snapshot, r *desc.Relation) *desc.Relation {
	for r.Bound != nil && len(r.Parents) > 0 {
		r = c.Relation(r.Parents[0])
	}
	return r
}

// Inherits reports whether a relation, which may be nil, is another or inherits from it at any depth.
func Inherits(c catalog.Snapshot, r *desc.Relation, ancestor types.OID) bool {
	return r != nil && (r.OID == ancestor ||
		slices.ContainsFunc(r.Parents, func(p types.OID) bool { return Inherits(c, c.Relation(p), ancestor) }))
}
