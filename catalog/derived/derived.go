// Package derived computes the data lineage graph: which relations and columns hold data derived from which others (decision
// 067). Masks, REVOKE, row security, encryption, audit, legal holds and erasure propagate along it.
//
// The graph is built from a catalog snapshot on first use. If the catalog does not show what a relation reads, its edge has no
// source, and stands for every relation.
package derived

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/internal/sliceutil"
	"datapunk/types"
)

// Kind says how a relation gets the data of another.
type Kind uint8

// The kinds of edges.
const (
	Child        Kind = iota + 1 // a partition or inheritance child, which its owner manages
	Chunk                        // a partition of a table that creates them by itself
	View                         // stores nothing
	Materialized                 // with KeepsDropped, it also has the saved contributions of dropped chunks
	ErrorTable                   // has rejected rows
)

// Edge leads from a relation to one of its sources.
type Edge struct {
	Kind Kind
	// From is nil if the source is unknown.
	From *desc.Relation
	// Columns are the names of those that are read, or nil for all.
	Columns []string
}

// Reads reports whether the edge may carry a column, or with "" any column, of a table or of those that share its rows.
func (e Edge) Reads(s catalog.Snapshot, table *desc.Relation, column string) bool {
	return e.From == nil || (partition.Inherits(s, e.From, table.OID) || partition.Inherits(s, table, e.From.OID)) &&
		(column == "" || e.Columns == nil || slices.Contains(e.Columns, column))
}

// KindOf returns how a relation is derived, or 0 if it is not.
func KindOf(s catalog.Snapshot, r *desc.Relation) Kind {
	switch {
	case r == nil || r.OID < desc.FirstUser:
		return 0
	case r.Kind == desc.MatView:
		return Materialized
	case r.View != nil:
		return View
	case isErrorTable(r):
		return ErrorTable
	case len(r.Parents) == 0:
		return 0
	}
	if parent := s.Relation(r.Parents[0]); parent != nil && (partition.Automatic(parent) || KindOf(s, parent) == Chunk) {
		return Chunk
	}
	return Child
}

type (
	sourcesKey  types.OID
	upstreamKey types.OID
	storedKey   struct{}
)

// Sources returns the edges that start at a relation. Like all lists of this package, it must not be changed.
func Sources(s catalog.Snapshot, r *desc.Relation) []Edge {
	kind := KindOf(s, r)
	if kind == 0 {
		return nil
	}
	return s.Memo(sourcesKey(r.OID), func() any {
		switch kind {
		case View, Materialized:
			return viewSources(s, r, kind)
		case ErrorTable:
			return errorSources(s, r)
		}
		return sliceutil.Map(r.Parents, func(parent types.OID) Edge { return Edge{Kind: kind, From: s.Relation(parent)} })
	}).([]Edge)
}

// Upstream returns the edges over which data is copied into a relation, directly or not. Those of children and chunks are left out,
// since they copy nothing.
func Upstream(s catalog.Snapshot, r *desc.Relation) []Edge {
	return s.Memo(upstreamKey(r.OID), func() any {
		var edges []Edge
		seen := map[types.OID]bool{r.OID: true}
		for pending := []*desc.Relation{r}; len(pending) > 0; pending = pending[1:] {
			for _, e := range Sources(s, pending[0]) {
				if e.Kind == Child || e.Kind == Chunk {
					continue
				}
				if edges = append(edges, e); e.From != nil && !seen[e.From.OID] {
					seen[e.From.OID], pending = true, append(pending, e.From)
				}
			}
		}
		return edges
	}).([]Edge)
}

// IsCopy reports whether a relation stores copies of the data of others.
func IsCopy(r *desc.Relation) bool { return r.Kind == desc.MatView || isErrorTable(r) }

// AllCopies lists the permanent and unlogged relations that do.
func AllCopies(s catalog.Snapshot) []*desc.Relation {
	return s.MemoLocal(storedKey{}, func() any {
		var list []*desc.Relation
		for o := range s.All(desc.ClassRelation) {
			if r := o.(*desc.Relation); r.OID >= desc.FirstUser && r.Persistence != desc.Temp && IsCopy(r) {
				list = append(list, r)
			}
		}
		return list
	}).([]*desc.Relation)
}

// Copies lists those that may have a column of a table, or with "" any of its columns.
func Copies(s catalog.Snapshot, table *desc.Relation, column string) (list []*desc.Relation) {
	for _, r := range AllCopies(s) {
		if r.OID != table.OID && slices.ContainsFunc(Upstream(s, r), func(e Edge) bool { return e.Reads(s, table, column) }) {
			list = append(list, r)
		}
	}
	return list
}

// Children lists a table's direct partitions and inheritance children, with one that is being detached.
func Children(s catalog.Snapshot, table *desc.Relation) (list []*desc.Relation) {
	for _, oid := range append(slices.Clip(table.Children), table.Leaving) {
		if r := s.Relation(oid); r != nil {
			list = append(list, r)
		}
	}
	return list
}

// Chunks is Children for a table whose children are chunks, and otherwise empty.
func Chunks(s catalog.Snapshot, table *desc.Relation) []*desc.Relation {
	if !partition.Automatic(table) && KindOf(s, table) != Chunk {
		return nil
	}
	return Children(s, table)
}
