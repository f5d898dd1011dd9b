package tablestats

import (
	"math"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/distribution"
	"datapunk/executor/table"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/vector"
)

// The columns of pg_class that change without the catalog's version.
const (
	RelPages  = 10
	RelTuples = 11
)

// HasSizeColumns reports whether a scan reads pg_class.relpages or reltuples.
func HasSizeColumns(rel *desc.Relation, numbers []int16) bool {
	return rel.OID == desc.ClassRelation && (slices.Contains(numbers, RelPages) || slices.Contains(numbers, RelTuples))
}

// FillSizeColumns fills in relpages and reltuples, which are not part of a catalog snapshot. A table has at least the pages that
// the ctids of its rows name; highest returns the row counter of a storage.
func (e *Node) FillSizeColumns(snapshot catalog.Snapshot, rel *desc.Relation, numbers []int16, batch *vector.Batch, rows []int32,
	highest func(storage uint32) (uint64, error)) (*vector.Batch, error) {
	if !HasSizeColumns(rel, numbers) {
		return batch, nil
	}
	out := &vector.Batch{N: batch.N, Cols: slices.Clone(batch.Cols)}
	pages, tuples := vector.New(types.Int4, batch.N), vector.New(types.Float4, batch.N)
	out.Cols[RelPages-1], out.Cols[RelTuples-1] = pages, tuples
	if rows == nil {
		rows = vector.Sequence(nil, batch.N)
	}
	for _, i := range rows {
		pages.Set(int(i), batch.Cols[RelPages-1], int(i))
		tuples.Set(int(i), batch.Cols[RelTuples-1], int(i))
		r := snapshot.Relation(types.OID(vector.Of[int64](batch.Cols[0])[i]))
		if r != nil && r.Index == nil {
			if override := Override(snapshot, r.OID); override != nil {
				vector.Of[float32](tuples)[i], vector.Of[int32](pages)[i] = override.Rows, override.Pages
				continue
			}
		}
		if r != nil && r.OID < desc.FirstUser {
			if stored, _ := snapshot.Get(desc.ClassStatistics, r.OID).(*desc.Statistics); stored.Counted() {
				vector.Of[float32](tuples)[i], vector.Of[int32](pages)[i] = float32(stored.Rows), int32((stored.Bytes+PageSize-1)/PageSize)
			}
			continue
		}
		if r == nil || r.Storage == 0 {
			continue
		}
		table, least := r, int32(0)
		if r.Index != nil {
			least = 1 // the metapage
			vector.Of[int32](pages)[i] = least
			table = snapshot.Relation(r.Index.Table)
		}
		if table == nil || r.Kind == desc.SequenceKind {
			continue
		}
		stored, _ := snapshot.Get(desc.ClassStatistics, table.OID).(*desc.Statistics)
		if !stored.Counted() {
			continue
		}
		n := Provider{e, snapshot, nil}.Rows(table.OID)
		vector.Of[float32](tuples)[i] = float32(n)
		if r.Partition != nil { // it has no pages of its own
			vector.Of[int32](pages)[i] = -1
			continue
		}
		size := e.StorageSize(r.Storage)
		if n > 0 { // though they may not be on disk yet
			size = max(size, 1)
		} else if stored.Rows == 0 && e.DB.Dead(kv.StorageID(r.Storage)) == 0 { // the estimate may count a block of its neighbors
			size = 0
		}
		if (n > 0 || stored.Rows > 0) && r.Index == nil && r.Source == nil { // n lacks uncommitted rows
			counter, err := highest(r.Storage)
			if err != nil {
				return nil, err
			}
			least = AddressedPages(r, counter)
		}
		vector.Of[int32](pages)[i] = max(least, int32((size+PageSize-1)/PageSize))
	}
	return out, nil
}

// AddressedPages returns how many pages the ctids of a table span.
func AddressedPages(r *desc.Relation, counter uint64) int32 {
	return int32(min(table.CTID(distribution.HighestNumber(r, counter))>>16+1, math.MaxInt32))
}
