// Package tablestats estimates the size of tables: live row counts, bytes on disk, and the statistics that ANALYZE has stored, in
// the form that the planner reads.
package tablestats

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/stat"
	"datapunk/catalog/store"
	"datapunk/index/column"
	"datapunk/kv"
	"datapunk/types"
)

// Node holds the row counts of one node.
type Node struct {
	DB      kv.DB
	Catalog *store.Store
	Rows    RowCounts
	// Segments, unless it is nil, has the summaries of BRIN indexes.
	Segments *column.Tables
}

// Provider returns the statistics of a catalog snapshot, including a transaction's uncommitted writes.
func (e *Node) Provider(snapshot catalog.Snapshot, own []Delta) Provider {
	return Provider{e, snapshot, own}
}

// Uncommitted returns the net number of rows that the transaction has added to a storage.
func (s Provider) Uncommitted(storage uint32) (n int64) {
	for _, c := range s.own {
		if c.Storage == storage {
			n += c.Rows
		}
	}
	return n
}

// Provider supplies the planner with row counts and column statistics.
type Provider struct {
	node    *Node
	catalog catalog.Snapshot
	own     []Delta // what the transaction that asks has written
}

// Table decodes what ANALYZE has stored, once for each state of the catalog.
func (s Provider) Table(oid types.OID) *stat.Table {
	stored, ok := s.catalog.Get(desc.ClassStatistics, oid).(*desc.Statistics)
	if !ok || stored.Columns == nil {
		return nil
	}
	type key struct{ *desc.Statistics }
	return s.catalog.MemoLocal(key{stored}, func() any { return decodeStatistics(s.catalog, stored) }).(*stat.Table)
}

// BytesPerRow is the assumed row size where only bytes are known.
const BytesPerRow = 50

// Override returns what a superuser wrote into pg_class of a relation, or nil.
func Override(catalog catalog.Snapshot, oid types.OID) *desc.Said {
	if stored, ok := catalog.Get(desc.ClassStatistics, oid).(*desc.Statistics); ok {
		return stored.Said
	}
	return nil
}

// Rows returns the cardinality of a table: its Override, or else its live rows.
func (s Provider) Rows(oid types.OID) float64 {
	if override := Override(s.catalog, oid); override != nil && (!override.Restored || s.LiveRows(oid) == 0) {
		return max(float64(override.Rows), 0)
	}
	return s.LiveRows(oid)
}

// LiveRows returns the row count of a table, ignoring its Override.
func (s Provider) LiveRows(oid types.OID) float64 {
	rel := s.catalog.Relation(oid)
	if rel == nil || rel.Storage == 0 {
		return 0
	}
	own := int64(0)
	for _, c := range s.own {
		if c.Storage == rel.Storage {
			own += (c.Rows + c.Changed) / 2 // also what it has deleted again: a scan has to pass it still
		}
	}
	// The bytes have the transaction's own rows too, which are counted when it commits.
	return float64(own + s.node.Rows.Get(rel.Storage, func() int64 { return max(s.estimate(rel)-max(own, 0), 0) }))
}

// estimate returns the initial row count: that of the last ANALYZE, scaled up if the table has grown much. Small sizes are
// unreliable, since rows may not have been flushed.
func (s Provider) estimate(rel *desc.Relation) int64 {
	size := s.node.StorageSize(rel.Storage)
	stored, _ := s.catalog.Get(desc.ClassStatistics, rel.OID).(*desc.Statistics)
	const small = 1 << 20
	switch {
	case !stored.Counted():
		return size / BytesPerRow
	case stored.Columns == nil:
		return max(int64(stored.Rows), size/BytesPerRow)
	case stored.Bytes < small || size < 2*stored.Bytes:
		return int64(stored.Rows)
	}
	return int64(stored.Rows * float64(size) / float64(stored.Bytes))
}
