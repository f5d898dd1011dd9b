package dml

import (
	"cmp"
	"errors"
	"slices"

	"datapunk/catalog/desc"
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
	entry   index.Entry   // a buffer for the current index entry
	encoded rowcodec.Rows // and for the current batch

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

// loadsBatch reports whether loadBatch can write the rows of n.cols.
func (n *Insert) loadsBatch(rows int) bool {
	t := n.writer.named
	return t.bulk != nil && rows >= threshold.MinBatchChangeRows && n.skipper == nil && t.runs[afterPhase] == 0 && t.generated == nil &&
		t.numbering.Column == 0 && t.Table.EncodesRows() && n.env.Uses(optimization.BatchLoad) &&
		(&vector.Batch{Cols: n.cols}).HeapBytes() <= threshold.MaxEncodedBatchBytes
}

// loadBatch checks the rows of n.cols, encodes them a column at a time, and loads them. It returns the number of rows before
// the first that fails.
func (n *Insert) loadBatch(rows int) (done int, err error) {
	t, valid := n.writer.named, rows
	var violation error // it must not precede the error of an earlier row's index entry
	if t.runs[checkPhase] != 0 || t.constraint != nil {
		for valid = 0; valid < rows; valid++ {
			if _, violation = t.prepareInsert(&rowChange{event: desc.OnInsert, new: n.cols, i: valid}, n.cols); violation != nil {
				break
			}
		}
	}
	if valid == 0 {
		return 0, violation
	}
	first, err := n.env.Session.NextRow(n.env.Context, t.Table.Desc.Storage, uint64(valid))
	if err != nil {
		return 0, err
	}
	t.numbersLeft = 0 // later rows get higher numbers
	t.Table.EncodeRows(&t.bulk.encoded, rowcodec.Header{XMin: uint32(n.env.Txn.XID()), Number: first}, n.cols, valid)
	for done < valid && err == nil {
		if err = t.loadEncoded(n.cols, done, first+uint64(done), t.bulk.encoded.Row(done)); err == nil {
			done++
		}
	}
	t.countRows(int64(done), 0, 0)
	n.env.Changed += int64(done)
	return done, cmp.Or(err, violation)
}

func (w *tableWriter) loadRow(cols []*vector.Vector, i int, number uint64) (err error) {
	w.buffer, err = w.Table.Encode(w.buffer[:0], rowcodec.Header{XMin: uint32(w.env.Txn.XID()), Number: number}, cols[:len(w.Table.Types)], i)
	if err != nil {
		return err
	}
	return w.loadEncoded(cols, i, number, w.buffer)
}

// loadEncoded adds row i, which has been encoded, to the loads of the table and its indexes.
func (w *tableWriter) loadEncoded(cols []*vector.Vector, i int, number uint64, row []byte) error {
	ctx := w.env.Context
	w.key = w.Table.RowKey(append(w.key[:0], w.Table.Prefix...), cols, i, number)
	key, rowKey := w.key, w.key[len(w.Table.Prefix):]
	if err := w.checkIndexPrivileges(); err != nil {
		return err
	}
	if err := w.queueForeignKeyChecks(nil, cols, i, key); err != nil {
		return err
	}
	err := w.bulk.rows.Add(ctx, key, row, 0)
	if !w.bulk.compressed {
		err = w.noteChange(note.Inserted, err)
	}
	if err != nil {
		return err
	}
	if w.observer != nil {
		w.observer.AddRow(rowKey, row)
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
