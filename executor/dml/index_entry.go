package dml

import (
	"bytes"
	"context"
	"slices"

	"datapunk/executor/table"
	"datapunk/index"
	"datapunk/index/inverted"
	"datapunk/internal/optimization"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/sql/eval"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

type entryBuffer struct {
	keys  []*vector.Vector
	entry index.Entry
}

type indexExprs struct {
	keys       []*eval.Eval
	predicate  *eval.Eval
	inputs     []int16 // the columns that keys and predicate read
	repeatable bool
}

// checkIndexPrivileges checks, once, that the user may execute the functions in index expressions. As in PostgreSQL,
// adding an entry requires that, and deleting one does not.
func (w *tableWriter) checkIndexPrivileges() error {
	for _, x := range w.unauthorized {
		if err := w.env.Session.MayRun(append(x.Keys[:len(x.Keys):len(x.Keys)], x.Predicate)); err != nil {
			return err
		}
	}
	w.unauthorized = nil
	return nil
}

// indexKeys computes the key values of row i for an index. applies is false if the predicate of a partial index
// excludes the row.
func (w *tableWriter) indexKeys(x *table.Index, cols []*vector.Vector,
	i int) (keys []*vector.Vector, applies bool, err error) {
	return w.appendKeys(nil, x, cols, i)
}

// appendKeys is like indexKeys, but reuses the slice keys.
func (w *tableWriter) appendKeys(keys []*vector.Vector, x *table.Index, cols []*vector.Vector,
	i int) (_ []*vector.Vector, applies bool, err error) {
	e := w.exprs[x.Desc.OID]
	b, sel := w.selectRow(cols, i)
	if e != nil && e.predicate != nil {
		v, err := e.predicate.Run(b, sel)
		if err != nil {
			return nil, false, vector.WithoutRow(err)
		}
		if j := v.Index(i); v.Nulls.Get(j) || !vector.Of[bool](v)[j] {
			return nil, false, nil
		}
	}
	keys = slices.Grow(keys, len(x.Keys))[:len(x.Keys)]
	for k, c := range x.Keys {
		if c.Number != 0 {
			keys[k] = cols[c.Number-1]
			continue
		}
		v, err := e.keys[k].Run(b, sel)
		if err != nil {
			return nil, false, vector.WithoutRow(err)
		}
		keys[k] = v
	}
	return keys, true, nil
}

// makeEntry encodes the index entry of row i in e, reusing its buffers. Extracting millions of terms from a long value
// takes seconds, so that work runs on a copy and is abandoned if the statement is cancelled.
func (w *tableWriter) makeEntry(x *table.Index, e *index.Entry, keys, cols []*vector.Vector, i int, rowKey []byte) error {
	e.Pending = false // e may have been used for a ranked index, such as HNSW or BM25, which sets Pending
	if x.Derives {
		var err error
		if keys, err = w.deriveKeys(x, keys, i); err != nil {
			return err
		}
	}
	if !x.Several || !slices.ContainsFunc(keys, func(v *vector.Vector) bool { return function.IsLong(v, i) }) {
		x.SetEntry(e, keys, cols, i, rowKey)
		return nil
	}
	held, row, made := make([]*vector.Vector, len(keys)), bytes.Clone(rowKey), new(index.Entry)
	for k, v := range keys {
		held[k] = v.CopyRow(i)
	}
	if _, err := w.env.RunAbandonable(func() error {
		*made = x.Entry(index.Entry{}, held, nil, i, row)
		return nil
	}); err != nil {
		return err
	}
	*e = *made
	return nil
}

// deriveKeys returns the keys that an index stores for row i of its key values.
func (w *tableWriter) deriveKeys(x *table.Index, values []*vector.Vector, i int) (_ []*vector.Vector, err error) {
	d := w.derivers[x]
	if d == nil {
		if d, err = table.NewDeriver(x, w.env.Env); err != nil {
			return nil, err
		} else if w.derivers == nil {
			w.derivers = map[*table.Index]*table.Deriver{}
		}
		w.derivers[x] = d
	}
	return d.Keys(w.env.Context, w.env.Txn, values, i)
}

// forEachKey calls write for each key of an entry, and periodically checks for a cancel.
func (w *tableWriter) forEachKey(e *index.Entry, write func(key []byte) error) error {
	n := 0
	return e.Each(func(key []byte) error {
		if n++; n%vector.Size == 0 {
			if err := w.env.Interrupt(); err != nil {
				return err
			}
		}
		return write(key)
	})
}

func (w *tableWriter) putEntry(e index.Entry) error {
	if e.Pending {
		i := slices.IndexFunc(w.Table.Indexes, func(x *table.Index) bool { return bytes.HasPrefix(e.Key, x.Prefix) })
		if x := w.Table.Indexes[i]; x.Lists != nil {
			rowKey, _, _ := index.RowKeyOf(e.Value)
			return w.writeTerms(x, inverted.Change{Row: rowKey, Entry: e, New: true})
		}
		return w.putPending(e)
	}
	return w.forEachKey(&e, func(key []byte) error { return w.env.Txn.Put(key, e.Value) })
}

// writeTerms changes a row in a GIN index with posting lists.
func (w *tableWriter) writeTerms(x *table.Index, c inverted.Change) error {
	e, wait := w.env, kv.Wait{Timeout: w.env.LockTimeout}
	if c.Direct = !x.Lists.FastUpdate || !e.Uses(optimization.PostingLists); e.PostingLists == nil {
		_, err := x.Lists.Write(e.Context, e.Txn, c, wait)
		return err
	}
	limit := x.Lists.PendingLimit
	if limit == 0 {
		limit = int(setting.GINPendingListLimit.In(e.Settings)) << 10
	}
	return e.PostingLists.Write(e.Context, e.Txn, x.Desc.OID, x.Lists, c, limit, wait)
}

// oldEntry encodes the entry of the old row i in w.oldEntryBuf, and reports whether the index has one for the row.
func (w *tableWriter) oldEntry(x *table.Index, old []*vector.Vector, i int, rowKey []byte) (bool, error) {
	keys, applies, err := w.appendKeys(w.oldKeysBuf[:0], x, old, i)
	if applies {
		w.oldKeysBuf = keys
		err = w.makeEntry(x, &w.oldEntryBuf, keys, old, i, rowKey)
		if err == nil && x.Desc.Index.BareKeys {
			err = x.Locate(w.env.Context, &w.oldEntryBuf, w.latestValue)
		}
	}
	return applies, err
}

// latestValue reads the newest version of a key, regardless of the snapshot.
func (w *tableWriter) latestValue(ctx context.Context, key []byte) (value []byte, found bool, err error) {
	latest, err := w.env.Txn.Latest(ctx, key)
	return latest.Value, latest.Found, err
}

// removeEntry deletes the entry e of the row with the given row key, unless that entry belongs to another row.
func (w *tableWriter) removeEntry(x *table.Index, e *index.Entry, rowKey []byte) error {
	if x.Lists != nil && (e.Key != nil || w.mayBeStale(x)) {
		return w.writeTerms(x, inverted.Change{Row: rowKey, Old: *e})
	} else if e.Pending {
		return w.putPending(x.Ranked.Removal(rowKey))
	}
	ctx := w.env.Context
	if x.Desc.Index.Unique || x.Excludes != nil {
		if err := w.env.Txn.LockRow(ctx, e.Key, kv.Exclusive, kv.Wait{Timeout: w.env.LockTimeout}); err != nil {
			return err
		}
	}
	if w.mayLackEntry(x) {
		if value, err := w.entryOfRow(e.Key, rowKey); value == nil {
			return err
		}
	}
	return w.forEachKey(e, func(key []byte) error { return w.env.Txn.Delete(key, nil) })
}

// indexUnchanged reports whether an update of row i leaves all columns that an index depends on unchanged, so that the
// row's index entries need not be rewritten.
func (w *tableWriter) indexUnchanged(x *table.Index, old, cols []*vector.Vector, i int) bool {
	differs := func(n int16) bool { return n > 0 && !sameDatum(old[n-1], i, cols[n-1], i) }
	if e := w.exprs[x.Desc.OID]; x.Desc.Index.Unready || e != nil && slices.ContainsFunc(e.inputs, differs) {
		return false
	}
	return !slices.ContainsFunc(x.Keys, func(k table.KeyColumn) bool { return differs(k.Number) }) && !slices.ContainsFunc(x.Include, differs)
}

// replaceEntries updates an index that has several entries per row, such as GIN, by writing only the difference between
// the row's old and new entries. It reports whether there was a difference.
func (w *tableWriter) replaceEntries(x *table.Index, old, next index.Entry, rowKey []byte) (changed bool, err error) {
	if x.Ranked != nil {
		return w.replacePending(x, old, next, rowKey)
	} else if x.Lists != nil {
		if bytes.Equal(old.Value, next.Value) {
			return false, nil
		}
		return true, w.writeTerms(x, inverted.Change{Row: rowKey, Old: old, Entry: next})
	}
	gone, fresh := index.Changes(old, next)
	if err := w.forEachKey(&index.Entry{More: gone}, func(key []byte) error { return w.env.Txn.Delete(key, nil) }); err != nil {
		return false, err
	}
	err = w.forEachKey(&index.Entry{More: fresh}, func(key []byte) error { return w.env.Txn.Put(key, next.Value) })
	return len(gone)+len(fresh) > 0, err
}
