package backfill

import (
	"bytes"
	"fmt"
	"math"

	"datapunk/catalog/desc"
	"datapunk/executor/table"
	"datapunk/index/column"
	"datapunk/internal/optimization"
	"datapunk/kv"
	"datapunk/types"
)

// rowsPerUnsorted bounds the loss of order. A recompression keeps the keys of rows, so new ones lie behind the others. Once the
// changes since the last sort exceed one in so many rows, the table is sorted again.
const rowsPerUnsorted = 32

// sortOrder returns the record for a table whose rows have just been sorted.
func (x *Runner) sortOrder(r *desc.Relation) (order column.Order, err error) {
	if !r.Compressed() {
		return order, nil
	}
	layout, err := table.Layout(r, x.Writer.Snapshot())
	for _, k := range layout {
		order.Keys = fmt.Appendf(order.Keys, "%d %t %t,", k.Number, k.Desc, k.NullsFirst)
	}
	return order, err
}

// recompress compresses the few changes of a compressed table, and copies its other segments. It reports false if the
// table has to be rewritten instead, or has no changes. Otherwise it adds their number to order.
func (x *Runner) recompress(old, r *desc.Relation, order *column.Order, how Compression) (bool, error) {
	rows, snapshot := kv.StorageID(old.Storage), x.Writer.Snapshot()
	if forks := x.Txn.Forks(); !r.Compressed() || r.Primary != old.Primary || r.OpaqueKeys || forks != nil && forks.Depth(rows) > 0 ||
		!x.Env.Uses(optimization.SegmentReuse) {
		return false, nil
	}
	for _, oid := range r.Indexes {
		if def := snapshot.Relation(oid).Index; def.Invalid || def.Unready {
			return false, nil
		}
	}
	sorted, err := column.ReadOrder(x.Txn, rows)
	if sorted == nil || !bytes.Equal(sorted.Keys, order.Keys) {
		return false, err
	}
	source, err := table.Open(old, snapshot)
	if err != nil {
		return false, err
	}
	summary, err := column.ReadSummary(x.Txn, rows)
	if err != nil {
		return false, err
	}
	limit := summary.Rows/rowsPerUnsorted - sorted.Unsorted
	changed, err := column.FindChanged(x.Context, x.Txn, rows, limit)
	if changed == nil || err != nil || changed.Keys == 0 || !changed.HasColumns(source.Types, source.Dropped()) {
		return false, err
	}
	if err := how.LockWriters(); err != nil {
		return false, err
	}
	if changed, err = column.FindChanged(x.Context, x.Txn, rows, limit); changed == nil || err != nil {
		return false, err
	}
	order.Unsorted = sorted.Unsorted + changed.Keys
	return true, x.reuseSegments(source, r, changed, how)
}

// reuseSegments gives r the rows of source. An index keeps its storage unless it has compressed entries that have changed.
func (x *Runner) reuseSegments(source *table.Table, r *desc.Relation, rows *column.Changed, how Compression) error {
	var replaced []types.OID
	entries := map[types.OID]*column.Changed{}
	for _, oid := range r.Indexes {
		if oid == r.Primary {
			replaced = append(replaced, oid)
		} else if changed, err := column.FindChanged(x.Context, x.Txn, kv.StorageID(x.Writer.Snapshot().Relation(oid).Storage), math.MaxInt64); err != nil {
			return err
		} else if changed != nil && changed.Keys > 0 {
			replaced, entries[oid] = append(replaced, oid), changed
		}
	}
	if err := x.continueIn(source.Desc, r, replaced, source.Desc, how); err != nil {
		return err
	}
	target, err := table.Open(r, x.Writer.Snapshot())
	if err != nil {
		return err
	}
	view, err := x.Txn.Newest(x.Context)
	if err != nil {
		return err
	}
	defer view.Close()
	total, err := target.Recompress(x.Context, x.Txn, nil, source, rows, view.Snapshot())
	x.Counters.RowCount(r.Storage, total, 0, 0)
	for _, index := range target.Indexes {
		if changed := entries[index.Desc.OID]; changed != nil && err == nil {
			_, err = target.Recompress(x.Context, x.Txn, index, source, changed, 0)
		}
	}
	return err
}
