package dml

import (
	"bytes"
	"cmp"
	"errors"
	"maps"
	"slices"

	"datapunk/executor/table"
	"datapunk/index"
	"datapunk/internal/maputil"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types/vector"
)

// A row's index entry is found by computing it again. If a function that is declared IMMUTABLE has changed its results,
// or depends on settings, the entry is stale. It is then found by a scan of the index, since an index-only scan would return a leftover.

// mayBeStale reports whether an index may contain entries that no longer match their rows. That is possible if its
// expressions call a user-defined function, which may be wrongly declared IMMUTABLE.
func (w *tableWriter) mayBeStale(x *table.Index) bool {
	e := w.exprs[x.Desc.OID]
	return e != nil && !e.repeatable || x.Derives
}

// mayLackEntry reports whether a row's entry in a unique index may be missing, or its key may belong to another row.
func (w *tableWriter) mayLackEntry(x *table.Index) bool {
	return x.Unique && (x.Desc.Index.Invalid || w.mayBeStale(x))
}

// entryOfRow returns the value of the entry under a key, or nil if there is none or it belongs to another row.
func (w *tableWriter) entryOfRow(key, rowKey []byte) ([]byte, error) {
	latest, err := w.env.Txn.Latest(w.env.Context, key)
	if err != nil || !latest.Found {
		return nil, err
	}
	if owner, _, ok := index.RowKeyOf(latest.Value); !ok {
		return nil, kv.ErrCorrupt
	} else if !bytes.Equal(owner, rowKey) {
		return nil, nil
	}
	return latest.Value, nil
}

// storedEntry is like oldEntry, but finds a stale entry too. The row must be locked.
func (w *tableWriter) storedEntry(x *table.Index, old []*vector.Vector, i int, rowKey []byte) (bool, error) {
	has, err := w.oldEntry(x, old, i, rowKey)
	if !has || err != nil || !w.mayBeStale(x) || x.Several || x.Ranked != nil || x.Desc.Index.Invalid {
		return has, err
	}
	e := &w.oldEntryBuf
	if value, err := w.entryOfRow(e.Key, rowKey); value != nil || err != nil {
		return true, err
	}
	for searched := false; ; searched = true {
		if key, found := w.foundEntries[x][string(rowKey)]; found {
			if value, err := w.entryOfRow([]byte(key), rowKey); value != nil || err != nil {
				e.Key, e.Value = []byte(key), bytes.Clone(value)
				return true, err
			}
		}
		if searched {
			return false, nil
		} else if err := w.searchEntry(x, string(rowKey)); err != nil {
			return false, err
		}
	}
}

// searchEntry reads a whole index to put a row's entry into w.foundEntries. It adds those of the following rows, within work_mem, so
// that a statement which changes many rows needs few searches.
func (w *tableWriter) searchEntry(x *table.Index, rowKey string) error {
	const overhead = 64 // bytes for each entry
	found, size := map[string]string{}, int64(0)
	order := func(a, b string) int { // it begins at rowKey, and wraps around
		return cmp.Or(trueFirst(a >= rowKey)-trueFirst(b >= rowKey), cmp.Compare(a, b))
	}
	last, limited := "", false
	scan := w.env.Txn.LatestScan(kv.StorageID(x.Desc.Storage).Span(), kv.ScanOptions{})
	defer scan.Close()
	for batch := new(kv.Batch); ; {
		if err := cmp.Or(w.env.Interrupt(), scan.Next(w.env.Context, batch, vector.Size)); err != nil {
			return err
		} else if batch.Len() == 0 {
			break
		}
		for i := range batch.Len() {
			if owner, _, ok := index.RowKeyOf(batch.Value(i)); !ok {
				return kv.ErrCorrupt
			} else if !limited || order(string(owner), last) <= 0 {
				found[string(owner)] = string(batch.Key(i))
				size += int64(len(owner) + len(batch.Key(i)) + overhead)
			}
		}
		for size > w.env.Space.WorkMem && len(found) > 1 {
			owners := slices.SortedFunc(maps.Keys(found), order)
			for _, owner := range owners[len(owners)/2:] {
				size -= int64(len(owner) + len(found[owner]) + overhead)
				delete(found, owner)
			}
			last, limited = owners[len(owners)/2-1], true
		}
	}
	maputil.Put(&w.foundEntries, x, found)
	return nil
}

// checkStale returns an error if a unique conflict is with a stale index entry, one whose key no longer matches its
// row. ON CONFLICT would otherwise discard the new row or update the wrong one. If another transaction has locked the
// row, it may be changing the key, so nothing is checked.
func (w *tableWriter) checkStale(x *table.Index, hit *conflict) error {
	if !w.mayBeStale(x) {
		return nil
	}
	ctx, txn := w.env.Context, w.env.Txn
	if err := txn.LockRow(ctx, hit.key, kv.Share, kv.Wait{Policy: kv.Skip}); errors.Is(err, kv.ErrSkipped) {
		return nil
	} else if err != nil {
		return err
	}
	row, err := txn.Latest(ctx, hit.key)
	if err != nil {
		return err
	}
	listed, err := hit.entryPointsToRow(w.env)
	if err != nil || !listed {
		txn.UnlockLast()
		return err
	}
	stale := pgerr.Newf(pgerr.IndexCorrupted, "index \"%s\" has a key that no longer matches its row", x.Desc.Name).
		WithHint("A function in the index has changed its results. REINDEX it.")
	if !row.Found {
		return stale
	}
	cols, err := (&table.Member{Table: w.Table}).DecodeAll(txn, row.Value)
	if txn.UnlockLast(); err != nil {
		return err
	}
	if has, err := w.oldEntry(x, cols, 0, hit.key[kv.StorageLen:]); err != nil || has && bytes.Equal(w.oldEntryBuf.Key, hit.entry) {
		return err
	}
	return stale
}
