package dml

import (
	"bytes"

	"datapunk/executor/table"
	"datapunk/index"
	"datapunk/kv"
)

// putPending writes an entry of a ranked index.
func (w *Writer) putPending(e index.Entry) error {
	txn := w.env.Txn
	if err := txn.LockRow(w.env.Context, e.Key, kv.Exclusive, kv.Wait{Timeout: w.env.LockTimeout}); err != nil {
		return err
	}
	w.wakeMerger()
	return txn.Put(e.Key, e.Value)
}

// replacePending changes what a ranked index has for a row. An entry without a key stands for none.
func (w *Writer) replacePending(x *table.Index, old, next index.Entry, rowKey []byte) (changed bool, err error) {
	if bytes.Equal(old.Value, next.Value) {
		return false, nil
	}
	if next.Key == nil {
		next = x.Ranked.Removal(rowKey)
	}
	return true, w.putPending(next)
}

// wakeMerger has the commit start a merge. If a rollback to a savepoint drops the hook, the periodic round finds the entries.
func (w *Writer) wakeMerger() {
	if xid := w.env.Txn.XID(); xid != w.wakesMerger && w.env.WakeMerger != nil {
		w.wakesMerger = xid
		w.env.Txn.OnCommit(w.env.WakeMerger)
	}
}
