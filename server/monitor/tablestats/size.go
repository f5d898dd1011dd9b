package tablestats

import (
	"math"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/kv"
	"datapunk/types"
)

// PageSize is PostgreSQL's block size, the unit of reported sizes.
const PageSize = 8192

// Size returns the size on disk in whole pages. Recent writes may be in memory only, so anything non-empty has at least one page.
func (e *Node) Size(snapshot catalog.Snapshot, class string, object types.OID) (int64, bool) {
	if groups, ok := kv.As[kv.SizeRefresher](e.DB); ok {
		groups.RefreshSizes()
	}
	switch {
	case class == "database":
		return e.databaseSize(object)
	case class == "tablespace" && object == desc.DefaultSpace:
		return RoundToPages(e.DB.ApproximateSize(kv.Span{End: kv.StoragePrefix(nil, math.MaxUint32)}), true), true
	case class == "tablespace" && object == desc.GlobalSpace:
		return RoundToPages(e.StorageSize(catalogStorage), true), true
	case class == "tablespace":
		return e.spaceSize(snapshot, object)
	}
	rel := snapshot.Relation(object)
	if rel == nil {
		return 0, false
	}
	size := e.relationSize(snapshot, rel)
	if rel.Index != nil && rel.Storage == snapshot.Relation(rel.Index.Table).Storage { // its rows count for the table
		size = min(size, PageSize)
	}
	switch class {
	case "relation":
		if rel.Index == nil {
			return e.inlineSize(rel), true
		}
		return size, true
	case "indexes":
		size = 0
	}
	if class != "table" {
		for _, x := range rel.Indexes {
			if i := snapshot.Relation(x); x == rel.Primary { // the rows are kept in it
				size += PageSize
			} else if i != nil {
				size += e.relationSize(snapshot, i)
			}
		}
	}
	return size, true
}

// relationSize includes large values, and an index's dictionary or range summaries.
func (e *Node) relationSize(snapshot catalog.Snapshot, r *desc.Relation) int64 {
	if r.Index != nil && access.Summarized(r.Index) && e.Segments != nil {
		if segments := e.Segments.Newest(kv.StorageID(snapshot.Relation(r.Index.Table).Storage)); segments != nil {
			size, _ := segments.AttachedBytes(kv.StorageID(r.Storage))
			return RoundToPages(size, true)
		}
	}
	size := e.inlineSize(r)
	if size > 0 {
		size += RoundToPages(e.DB.ApproximateSize(kv.StorageID(r.Storage).Overflow().Span()), false)
	}
	return size
}

func (e *Node) inlineSize(r *desc.Relation) int64 {
	if r.Storage == 0 || r.Source != nil { // a view or a foreign table
		return 0
	}
	return RoundToPages(e.StorageSize(r.Storage), r.Index != nil || r.Kind == desc.SequenceKind || e.Rows.Known(r.Storage) > 0)
}

// RoundToPages rounds a size up.
func RoundToPages(size int64, some bool) int64 {
	if size == 0 && some {
		return PageSize
	}
	return (size + PageSize - 1) / PageSize * PageSize
}

// catalogStorage stores the catalogs of all databases.
const catalogStorage = 1

// databaseSize returns the size of a database's relations and of the catalogs.
func (e *Node) databaseSize(database types.OID) (int64, bool) {
	size, seen := RoundToPages(e.StorageSize(catalogStorage), true), map[uint32]bool{0: true}
	if summary := e.Catalog.IdleSummary(database); summary != nil {
		for _, run := range summary.Storages {
			size += e.runSize(kv.StorageID(run[0]), kv.StorageID(run[1]))
		}
		return size, true
	}
	snapshot, err := e.Catalog.Latest(database)
	if err != nil {
		return 0, false
	}
	for o := range snapshot.All(desc.ClassRelation) {
		if r := o.(*desc.Relation); !seen[r.Storage] {
			seen[r.Storage] = true
			size += e.relationSize(snapshot, r)
		}
	}
	return size, true
}

// runSize returns the size of consecutive storages with their large values. Without descriptors, each counts as at least one page.
func (e *Node) runSize(first, last kv.StorageID) (size int64) {
	_, sharded := kv.As[kv.SizeRefresher](e.DB) // Raft groups report each storage by itself
	if !sharded {
		size = e.DB.ApproximateSize(kv.Span{Start: first.Span().Start, End: last.Span().End})
	}
	for id := first; id <= last; id++ {
		if size += e.DB.ApproximateSize(id.Overflow().Span()); sharded {
			size += e.StorageSize(uint32(id))
		}
	}
	return max(RoundToPages(size, false), int64(last-first+1)*PageSize)
}

// spaceSize returns the size of a tablespace.
func (e *Node) spaceSize(snapshot catalog.Snapshot, space types.OID) (size int64, ok bool) {
	if snapshot.Get(desc.ClassTablespace, space) == nil {
		return 0, false
	}
	for _, d := range e.Catalog.Databases(func(_ *desc.Database, m *store.Summary) bool { return slices.Contains(m.Tablespaces, space) }) {
		latest, err := e.Catalog.Latest(d.OID)
		if err != nil {
			return 0, false
		}
		for o := range latest.All(desc.ClassRelation) {
			if r := o.(*desc.Relation); r.Space == space {
				size += e.relationSize(latest, r)
			}
		}
	}
	return size, true
}

// StorageSize returns the approximate bytes of a storage on disk.
func (e *Node) StorageSize(storage uint32) int64 {
	return e.DB.ApproximateSize(kv.Span{Start: kv.StoragePrefix(nil, kv.StorageID(storage)), End: kv.StoragePrefix(nil, kv.StorageID(storage+1))})
}
