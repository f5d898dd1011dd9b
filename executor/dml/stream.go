package dml

import (
	"bytes"

	"datapunk/catalog/desc"
	"datapunk/catalog/note"
	"datapunk/types/rowcodec"
)

// streamed tells whether the stream is to hear what the writes to the table mean.
func (w *Writer) streamed() bool {
	return w.env.Txn.Streamed() && w.Table.Desc.Persistence == desc.Permanent
}

// remember keeps the row under a key, if the stream or its large values need it. The row is locked, and about to be written.
func (w *Writer) remember(key []byte, moves bool) error {
	w.former, w.previous = nil, nil
	by := w.Table.Desc.Replica
	logged := w.streamed() && by != 'n' && (moves || by == 'f' || by == 'i')
	inline := bytes.Equal(key, w.inline)
	if w.inline = w.inline[:0]; !logged && (inline || !w.env.Txn.HasOverflow(w.Table.Storage())) {
		return nil
	}
	latest, err := w.env.Txn.Latest(w.env.Context, key)
	if logged {
		w.former = latest.Value
	}
	if rowcodec.HasPointers(latest.Value) {
		w.previous = latest.Value
	}
	return err
}

// note tells the stream what the last write did to a row, unless that write failed.
func (w *Writer) note(kind note.Kind, failed error) error {
	if failed != nil || !w.streamed() {
		return failed
	}
	if kind == note.Inserted {
		w.former = nil
	}
	w.noted = note.Append(w.noted[:0], kind, w.former)
	return w.env.Txn.Note(w.noted, false)
}
