package dml

import (
	"bytes"
	"cmp"
	"errors"
	"slices"

	"datapunk/executor/table"
	"datapunk/internal/optimization"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/planner/plan"
)

// A bulk insert speeds up a large INSERT or COPY into a table that other transactions can see, by letting the
// transaction sort the writes into key order (kv.BulkInsert, the sortedWrites shortcut). Each row is still locked and
// checked against the table on arrival. Only duplicates among the statement's own rows are detected later.

// positionedRows is implemented by a plan.Rows that knows the source position of each row, such as the line of a COPY.
type positionedRows interface {
	// Position returns the position of a row of the last batch. Positions increase from row to row.
	Position(row int) int64
	// Where returns the error context for a position, or "".
	Where(position int64) string
}

// beginBulkInsert starts a bulk insert if nothing reads the new rows before the statement ends.
func (n *Insert) beginBulkInsert() {
	if !n.env.Uses(optimization.BulkInsert) {
		return
	}
	t := n.writer.named.Table
	txn, ok := kv.As[kv.BulkInserter](n.env.Txn)
	if !ok || n.writer.named.bulk != nil || n.skipper != nil || !n.writer.named.allows(sortedWrites) || !n.runsAlone() {
		return
	}
	if t.Primary == nil && len(t.Indexes) == 0 { // row numbers already arrive in order
		return
	}
	indexes := n.writer.named.allIndexes()
	if slices.ContainsFunc(indexes, func(x *table.Index) bool {
		d := x.Desc.Index
		return d.Method != "btree" && !d.Compact && d.Method != "bitmap" || x.Derives || d.Unready || d.Invalid
	}) {
		return
	}
	slices.SortFunc(indexes, func(a, b *table.Index) int {
		return cmp.Or(cmp.Compare(trueFirst(a.Unique), trueFirst(b.Unique)), cmp.Compare(a.Desc.OID, b.Desc.OID))
	})
	storages := sliceutil.Map(indexes, func(x *table.Index) kv.StorageID { return kv.StorageID(x.Desc.Storage) })
	if t.Primary == nil {
		storages = append(storages, t.Storage())
	}
	n.bulkInsert, n.origin = txn.BeginBulkInsert(n.env.Context, t.Storage(), storages), nil
	plan.Walk(n.node.Input, func(node plan.Node) {
		if source, ok := node.(*plan.Source); ok {
			n.origin, _ = source.Rows.(positionedRows)
		}
	})
}

// allIndexes returns the secondary indexes, and the primary key if the rows are stored by it.
func (w *tableWriter) allIndexes() []*table.Index {
	list := slices.Clone(w.Table.Indexes)
	if w.Table.Primary != nil {
		list = append(list, w.Table.Primary)
	}
	return list
}

// nextBulkRow tells the bulk insert where the next row is in the source, such as its line in a COPY, so that a
// duplicate key that is found later can be reported for that row. It is row i of n.cols and row r of the input batch.
func (n *Insert) nextBulkRow(i, r int) error {
	if n.origin != nil {
		return n.bulkInsert.NextRow(n.origin.Position(r))
	}
	return n.bulkInsert.NextRow(int64(n.rowsRead + i))
}

// endBulkInsert writes the sorted rows if err is nil. If the statement has failed on its data, a duplicate key among
// the earlier rows replaces err, since a row-by-row insert would have met it first.
func (n *Insert) endBulkInsert(err error) error {
	b := n.bulkInsert
	if b == nil {
		return err
	}
	n.bulkInsert = nil
	defer b.Abandon()
	if err == nil {
		err = b.Finish()
	} else if causedByData(err) {
		if earlier := b.Check(); errors.Is(earlier, kv.ErrDuplicateKey) {
			err = earlier
		}
	}
	d, ok := errors.AsType[*kv.DuplicateKeyError](err)
	if !ok {
		return err
	}
	n.env.Row, err = -1, n.writer.named.bulkDuplicate(d)
	if e, ok := err.(*pgerr.Error); ok && n.origin != nil && n.origin.Where(d.Position) != "" {
		e.WithWhere("%s", n.origin.Where(d.Position))
	}
	return err
}

// causedByData reports whether an error is a data exception or a constraint violation.
func causedByData(err error) bool {
	e, ok := errors.AsType[*pgerr.Error](err)
	return ok && (e.Code[:2] == "22" || e.Code[:2] == "23")
}

// bulkDuplicate converts a duplicate key from the sorter to the unique violation of its row.
func (w *tableWriter) bulkDuplicate(d *kv.DuplicateKeyError) error {
	cols, numbers := w.Table.Row()
	for k, v := range cols {
		v.Init(w.Table.Types[k], 1)
	}
	if err := w.Table.Decode(w.env.Txn, d.Value, numbers, cols, 0); err != nil {
		return err
	}
	for _, x := range w.allIndexes() {
		if bytes.HasPrefix(d.Key, kv.StoragePrefix(nil, kv.StorageID(x.Desc.Storage))) {
			keys, _, err := w.indexKeys(x, cols, 0)
			if err != nil {
				return err
			}
			return w.duplicateError(x, keys, cols, 0)
		}
	}
	return d
}
