package partition

import (
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/types/collate"
)

// A global index is a unique index of a partitioned table that lacks part of the partition key. Its entries lie in the partitions'
// indexes like any others, and writers search all of those (decision 052).

// AllowsGlobal reports whether a table may have global indexes.
func AllowsGlobal(r *desc.Relation) bool {
	return slices.Contains([]string{"on", "true", "yes", "1"}, strings.ToLower(Parameter(r.Options, GlobalParameter)))
}

// IsGlobal reports whether an index of a table is global.
func IsGlobal(r *desc.Relation, def *desc.IndexDef) bool {
	return r.Partition != nil && def.Unique && slices.ContainsFunc(r.Partition.Keys, func(k desc.PartitionKey) bool {
		return !Covers(def, k)
	})
}

// Covers reports whether rows that are equal in the keys of an index are also equal in a partition key.
func Covers(def *desc.IndexDef, k desc.PartitionKey) bool {
	return k.Column != 0 && slices.ContainsFunc(def.Keys, func(i desc.IndexKey) bool {
		sameClass := i.OpClassName == k.OpClassName || i.As == 0 && i.Function == 0 && k.Type < desc.FirstUser
		return i.Column == k.Column && sameClass && (i.Collation == k.Collation || !collate.Loose(uint32(i.Collation)))
	})
}

// GlobalIndex returns the highest global index among an index and its ancestors, or nil.
func GlobalIndex(c catalog.Snapshot, index *desc.Relation) (global *desc.Relation) {
	for ; index != nil && index.Index.Unique; index = c.Relation(index.Index.Parent) {
		if IsGlobal(c.Relation(index.Index.Table), index.Index) {
			global = index
		}
	}
	return global
}

type leafIndexesKey key

// LeafIndexes returns the indexes that hold the entries of a partitioned index. The list must not be changed.
func LeafIndexes(c catalog.Snapshot, index *desc.Relation) []*desc.Relation {
	leaves := Under(c, c.Relation(index.Index.Table)).Leaves
	return c.MemoLocal(leafIndexesKey{index.OID}, func() any {
		var list []*desc.Relation
		for _, leaf := range leaves {
			for _, oid := range leaf.Indexes {
				for at := oid; at != 0; at = c.Relation(at).Index.Parent {
					if at == index.OID {
						list = append(list, c.Relation(oid))
					}
				}
			}
		}
		return list
	}).([]*desc.Relation)
}
