package dml

import (
	"errors"
	"slices"

	"datapunk/catalog/note"
	"datapunk/executor/table"
	"datapunk/index"
	"datapunk/internal/optimization"
	"datapunk/internal/pgerr"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/types/rowcodec"
	"datapunk/types/vector"
)

// bulkLoad is the fast path for inserting into a table that no other transaction can see yet, such as one created by
// this transaction. It sorts the rows and index entries and writes them directly, bypassing the transaction's write
// buffer. Sorting detects duplicate keys.
type bulkLoad struct {
	rows    kv.Load
	indexes []kv.Load
	entry   index.Entry // a buffer for the current index entry

	compressed bool
}

// mayBulkLoad reports whether the table and its indexes are new and empty, and nothing reads them before the statement
// ends.
func (n *Insert) mayBulkLoad() bool {
	w, txn := n.writer.named, n.env.Txn
	if !w.allows(sortedWrites) || !txn.Fresh(w.Table.Storage()) {
		return false
	}
	if slices.ContainsFunc(w.Table.Indexes, func(x *table.Index) bool { return !txn.Fresh(kv.StorageID(x.Desc.Storage)) }) {
		return false
	}
	return n.env.Uses(optimization.BulkLoad) && n.runsAlone()
}

// runsAlone reports whether the statement has no other writer, and calls no routine that could see or change the new
// rows.
func (n *Insert) runsAlone() bool {
	p := n.writer.statement
	return p.Root == plan.Node(n.node) && !slices.ContainsFunc(p.CTEs, func(c *plan.CTE) bool { return c.Changes }) &&
		!n.writer.callsRoutines()
}

// beginBulkLoad starts a bulk load (kv.Load) of the table's rows, and one of each secondary index.
func (w *tableWriter) beginBulkLoad() {
	txn := w.env.Txn
	// Logical decoding must see the individual rows, so with it they cannot be loaded as compressed column segments.
	w.bulk = &bulkLoad{compressed: w.Table.Desc.Compressed() && !txn.Decoded()}
	if w.bulk.compressed {
		w.bulk.rows = w.Table.NewCompressingLoad(txn, w.env.View.Snapshot())
	} else {
		w.bulk.rows = w.Table.NewLoad(txn)
	}
	for _, x := range w.Table.Indexes {
		w.bulk.indexes = append(w.bulk.indexes, w.Table.NewIndexLoad(txn, x, w.bulk.compressed))
	}
}

// observeLoad lets the session derive statistics and column segments from the rows that a query puts into an empty table.
// COPY is left out: it is bound by the CPU, and in a restore ADD PRIMARY KEY would rewrite the table anyway.
func (n *Insert) observeLoad() (err error) {
	w, rows := n.writer.named, n.node.Input.Estimate().Rows
	if w.bulk == nil && (rows < threshold.MinBulkInsertRows || !w.allows(sortedWrites) || !n.runsAlone()) || len(w.generated) > 0 || n.skipper != nil {
		return nil
	}
	copies := false
	plan.Walk(n.node.Input, func(node plan.Node) {
		_, source := node.(*plan.Source)
		copies = copies || source
	})
	switch {
	case copies || !n.env.Uses(optimization.EagerMaintenance):
	case w.bulk != nil:
		w.observer, err = n.env.Session.ObserveLoad(n.env.Context, w.Table.Desc, rows)
	default:
		w.observer, err = n.env.Session.ObserveInsert(n.env.Context, w.Table.Desc, rows)
	}
	return err
}

// endObserver closes the observer, if there is one. If the rows are complete, it first lets it store its results.
func (w *tableWriter) endObserver(complete bool) error {
	o := w.observer
	if o == nil {
		return nil
	}
	w.observer = nil
	defer o.Close()
	if !complete {
		return nil
	}
	return o.Finish(w.env.Context)
}

func (w *tableWriter) loadRow(cols []*vector.Vector, i int, number uint64) error {
	ctx := w.env.Context
	rowKey := w.Table.RowKey(w.key[:0], cols, i, number)
	w.key = rowKey
	var err error
	w.buffer, err = w.Table.Encode(append(append(w.buffer[:0], w.Table.Prefix...), rowKey...),
		rowcodec.Header{XMin: uint32(w.env.Txn.XID()), Number: number}, cols[:len(w.Table.Types)], i)
	if err != nil {
		return err
	}
	n := len(w.Table.Prefix) + len(rowKey)
	if err := w.checkIndexPrivileges(); err != nil {
		return err
	}
	if err := w.queueForeignKeyChecks(nil, cols, i, w.buffer[:n]); err != nil {
		return err
	}
	err = w.bulk.rows.Add(ctx, w.buffer[:n], w.buffer[n:], 0)
	if !w.bulk.compressed {
		err = w.noteChange(note.Inserted, err)
	}
	if err != nil {
		return err
	}
	if w.observer != nil {
		w.observer.AddRow(rowKey, w.buffer[n:])
	}
	for k, x := range w.Table.Indexes {
		keys, applies, err := w.indexKeys(x, cols, i)
		if err != nil {
			return err
		}
		if !applies {
			continue
		}
		e := &w.bulk.entry
		if err := w.makeEntry(x, e, keys, cols, i, rowKey); err != nil {
			return err
		}
		if e.Pending && x.Ranked != nil {
			w.countPending(*e)
		}
		if err := e.Each(func(key []byte) error { return w.bulk.indexes[k].Add(ctx, key, e.Value, 0) }); err != nil {
			return err
		}
	}
	return nil
}

// finishBulkLoad sorts and writes what was loaded. It does nothing outside a bulk load.
func (w *tableWriter) finishBulkLoad() error {
	b := w.bulk
	if b == nil {
		return nil
	}
	w.bulk = nil
	defer b.abandon()
	if err := b.rows.Finish(w.env.Context); err != nil {
		return w.loadError(err, w.Table.Primary)
	}
	for k, l := range b.indexes {
		if err := l.Finish(w.env.Context); err != nil {
			return w.loadError(err, w.Table.Indexes[k])
		}
	}
	return nil
}

// abandon frees the load's resources, and discards what it has not finished.
func (b *bulkLoad) abandon() {
	b.rows.Abandon()
	for _, l := range b.indexes {
		l.Abandon()
	}
}

// loadError converts a duplicate key in the load of index x to a unique violation, and returns other errors unchanged.
func (w *tableWriter) loadError(err error, x *table.Index) error {
	var d *kv.DuplicateKeyError
	if x == nil || !errors.As(err, &d) {
		return err
	}
	if values, ok := x.KeyValues(d.Key, nil); ok {
		return w.duplicateKeyError(x, values, 0)
	}
	e := pgerr.Newf(pgerr.UniqueViolation, "duplicate key value violates unique constraint \"%s\"", x.Desc.Name).On(w.schemaName(), w.Table.Desc.Name)
	e.Constraint = x.Desc.Name
	return e
}
