package dml

import (
	"datapunk/catalog/note"
	"datapunk/executor/table"
	"datapunk/types/rowcodec"
	"datapunk/types/vector"
)

// putRow encodes row i of cols and writes it under key. If the row is too long, its largest values are stored out of
// line, as with TOAST. An update reuses the out-of-line values that have not changed; it passes the previous row in
// old, and must have called saveOldRow.
func (w *tableWriter) putRow(key []byte, old, cols []*vector.Vector, i int, number uint64) error {
	txn, kind := w.env.Txn, note.Updated
	if old == nil {
		kind, w.overflowOldRow = note.Inserted, nil
	}
	var err error
	if header := (rowcodec.Header{XMin: uint32(txn.XID()), Number: number}); w.patch.stored != nil {
		w.buffer, err = w.Table.Patch(w.buffer, header, w.patch.stored, w.patch.columns, cols, i)
	} else {
		w.buffer, err = w.Table.Encode(w.buffer[:0], header, cols[:len(w.Table.Types)], i)
	}
	if err != nil {
		return err
	}
	if w.overflowOldRow == nil && !w.Table.Oversized(w.buffer) {
		return w.noteChange(kind, txn.Put(key, w.buffer))
	}
	kept := map[int16]table.Pointer{}
	for n, p := range w.Table.Pointers(w.overflowOldRow) {
		if !w.Table.Desc.Columns[n-1].Dropped && sameDatum(old[n-1], i, cols[n-1], i) {
			followed, err := w.Table.Follow(txn, key, n, p)
			if err != nil {
				return err
			}
			kept[n] = followed
		}
	}
	if err := w.releaseValues(kept); err != nil {
		return err
	}
	row, err := w.Table.Externalize(txn, key, w.buffer, kept, txn.Put)
	if err != nil {
		return err
	}
	return w.noteChange(kind, txn.Put(key, row))
}

// releaseValues deletes the out-of-line values of the row's previous version, except those in kept, which the new
// version still points to. Logical decoding may run after the values have been garbage collected, so those that it will
// need are copied into the commit stream (the log that it reads).
func (w *tableWriter) releaseValues(kept map[int16]table.Pointer) error {
	if w.overflowOldRow == nil {
		return nil
	}
	t, txn := w.Table, w.env.Txn
	decoded := w.streamed() && txn.Decoded()
	wholeOldRow := w.streamedOldRow != nil && (t.Desc.Replica == 'f' || t.Desc.Replica == 'i' || t.Primary == nil || t.Primary.Deferrable != nil ||
		// Row-level security policies, perhaps those of the partition root, need the whole old row to decide which
		// subscribers are told of a deletion.
		kept == nil && (t.Desc.Secured || t.Desc.Bound != nil))
	for n, p := range t.Pointers(w.overflowOldRow) {
		keep := kept[n] == p
		if decoded && (keep || wholeOldRow) {
			err := t.ReadStored(txn, n, p, func(stored []byte) error {
				return txn.Note(append(note.Append(nil, note.Value, p.ID[:]), stored...), false)
			})
			if err != nil {
				return err
			}
		}
		if !keep {
			if err := txn.Delete(t.ValueKey(p.ID), nil); err != nil {
				return err
			}
		}
	}
	return nil
}
