package dml

import (
	"bytes"
	"errors"

	"datapunk/catalog/desc"
	"datapunk/executor/op"
	"datapunk/executor/table"
	"datapunk/index"
	"datapunk/internal/optimization"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/vector"
)

// conflict identifies an existing row that has the same unique key as a new row, or violates an exclusion constraint
// with it.
type conflict struct {
	partition *desc.Relation // the table that holds the row; nil means the new row's table
	key       []byte
	entry     []byte // the conflicting key of a secondary index, or nil
}

// conflictIn returns the row that an entry of a table's unique index belongs to.
func conflictIn(leaf *desc.Relation, of types.OID, key, value []byte) (*conflict, error) {
	if of == leaf.Primary {
		return &conflict{partition: leaf, key: key}, nil
	}
	row, _, ok := index.RowKeyOf(value)
	if !ok {
		return nil, kv.ErrCorrupt
	}
	return &conflict{leaf, append(kv.StoragePrefix(nil, kv.StorageID(leaf.Storage)), row...), key}, nil
}

// stillConflicts reports whether the row, which is now locked, still exists and has the conflicting key.
func (c *conflict) stillConflicts(env *op.Env, row kv.Latest) (bool, error) {
	if !row.Found || c.entry == nil {
		return row.Found, nil
	}
	return c.entryPointsToRow(env)
}

// entryPointsToRow reports whether the latest version of the conflicting index entry still points to the same row.
func (c *conflict) entryPointsToRow(env *op.Env) (bool, error) {
	entry, err := env.Txn.Latest(env.Context, c.entry)
	if err != nil || !entry.Found {
		return false, err
	}
	key, _, _ := index.RowKeyOf(entry.Value)
	return bytes.Equal(key, c.key[kv.StorageLen:]), nil
}

// claimKey enforces uniqueness for one key of an index: it locks the key if no row has it, and otherwise returns the
// row that does. As in PostgreSQL, it waits for a transaction that is inserting the key or writing that row, but not
// for one that has only locked the row. The first attempt of an ON CONFLICT insertion (w.optimistic) may get
// kv.ErrSkipped instead of waiting, and then starts over with precheck.
func (w *tableWriter) claimKey(x *table.Index, key []byte, arbiter bool) (*conflict, error) {
	ctx, txn := w.env.Context, w.env.Txn
	if arbiter {
		usage := w.env.Tally.Of(x.Desc.OID)
		usage.Now().Scans++
	}
	if !w.env.Uses(optimization.KeyFilter) || !w.env.Uses(optimization.RangeCache) {
		if filters, ok := kv.As[interface{ SkipKeyFilters() }](txn); ok {
			filters.SkipKeyFilters()
		}
	}
	retry := kv.Block
	if w.optimistic && !(arbiter && x == w.Table.Primary) {
		if retry = kv.Skip; w.env.FallsBack(optimization.OptimisticUpsert) {
			return nil, kv.ErrSkipped
		}
	}
	// For an arbiter index of ON CONFLICT a duplicate is likely, so read the key first and lock it only if it is free.
	lock, wait := !arbiter, kv.Wait{Policy: kv.Skip, Timeout: w.env.LockTimeout}
	for awaited := []byte(nil); ; wait.Policy = retry {
		if lock {
			err := txn.LockRow(ctx, key, kv.Exclusive, wait)
			if lock = err == nil; !lock && (retry == kv.Skip || !errors.Is(err, kv.ErrSkipped)) {
				return nil, err
			}
		}
		latest, err := txn.Latest(ctx, key)
		switch {
		case err != nil:
			return nil, err
		case lock && !latest.Found:
			return nil, w.checkHidden(x, key, latest)
		case !latest.Found:
			lock = true
			continue
		case lock:
			txn.UnlockLast()
			lock = false
		}
		hit, err := conflictIn(w.Table.Desc, x.Desc.OID, key, latest.Value)
		if err != nil {
			return nil, err
		}
		updates := arbiter && w.upserts // DO UPDATE will wait for the row's lock itself
		if !updates && !latest.Own && !bytes.Equal(awaited, hit.key) {
			if retry == kv.Skip {
				return nil, kv.ErrSkipped
			}
			if err := w.awaitWriter(hit.key); err != nil {
				return nil, err
			}
			awaited = hit.key
			continue
		}
		if arbiter {
			usage := w.env.Tally.Of(x.Desc.OID)
			usage.Now().Read++
			usage.Now().Fetched++
			if err := w.checkStale(x, hit); err != nil {
				return nil, err
			}
		}
		if updates {
			return hit, nil
		}
		return hit, txn.WaitVisible(ctx) // the next statement must see the row
	}
}

// checkHidden returns a serialization failure if a unique key is free only because another transaction has deleted it
// after this transaction's snapshot was taken. A new row under that key would hide the old one, which the snapshot must
// still see. Incrementally maintained views have their own check.
func (w *tableWriter) checkHidden(x *table.Index, key []byte, latest kv.Latest) error {
	env := w.env
	if env.ReadCommitted || latest.Own || w.Table.Desc.Kind == desc.MatView {
		return nil
	}
	if former := w.Table.Desc.EntriesAt(x.Desc.OID, uint64(env.View.Snapshot())); former != 0 { // compression copies no deletions
		key = append(kv.StoragePrefix(nil, kv.StorageID(former)), key[kv.StorageLen:]...)
	} else if !env.View.Changed(latest) {
		return nil
	}
	_, found, err := env.View.Get(env.Context, key)
	if found && err == nil {
		return kv.ErrWriteConflict
	}
	return err
}

// precheck searches the arbiter indexes of ON CONFLICT for a conflicting row before the insertion begins. It releases
// each key's lock at once, so that it cannot deadlock by holding one key while it waits for another.
func (w *tableWriter) precheck(cols []*vector.Vector, i int, key []byte, arbiters map[types.OID]bool,
	any bool) (*conflict, error) {
	if w.optimistic || len(arbiters) == 0 && !any || w.globals != nil {
		return nil, nil
	}
	if x := w.Table.Primary; x != nil && (any || arbiters[x.Desc.OID]) {
		if hit, err := w.claimKey(x, key, true); hit != nil || err != nil {
			return hit, err
		}
		w.env.Txn.UnlockLast()
	}
	for _, x := range w.Table.Indexes {
		if !any && !arbiters[x.Desc.OID] || !x.Unique || x.Deferrable != nil || x.Desc.Index.Unready {
			continue
		}
		keys, applies, err := w.indexKeys(x, cols, i)
		if err != nil {
			return nil, err
		} else if !applies {
			continue
		}
		w.newEntryBuf = index.Entry{}
		if err := w.makeEntry(x, &w.newEntryBuf, keys, cols, i, key[len(w.Table.Prefix):]); err != nil {
			return nil, err
		}
		e := w.newEntryBuf
		if e.HasNull && !x.Desc.Index.NullsEqual {
			continue
		}
		if hit, err := w.claimKey(x, e.Key, true); hit != nil || err != nil {
			return hit, err
		}
		w.env.Txn.UnlockLast()
	}
	return nil, nil
}

// awaitWriter waits until a transaction that updates or deletes a row has ended.
func (w *tableWriter) awaitWriter(key []byte) error {
	err := w.env.Txn.LockRow(w.env.Context, key, kv.Share, kv.Wait{Policy: kv.IfWritten, Timeout: w.env.LockTimeout})
	if err == nil {
		w.env.Txn.UnlockLast()
	} else if !errors.Is(err, kv.ErrSkipped) {
		return err
	}
	return nil
}

// checkUnique enforces the unique or exclusion constraint of an index for the new entry e, or queues its deferred
// check. For an arbiter index, it returns the conflict instead of an error.
func (w *tableWriter) checkUnique(x *table.Index, e index.Entry, keys, cols []*vector.Vector, i int, wait kv.Wait,
	arbiters map[types.OID]bool, any bool) (*conflict, error) {
	if x.Excludes != nil {
		return w.checkExclusion(x, e, keys, i, any || arbiters[x.Desc.OID])
	}
	if !x.Unique || e.HasNull && !x.Desc.Index.NullsEqual {
		return nil, w.queueUniqueCheck(x, e, keys, i)
	}
	if hit, err := w.claimGlobal(x, e.Key, wait); err != nil || hit != nil && (any || arbiters[x.Desc.OID]) {
		return hit, err
	} else if hit != nil {
		return nil, w.uniqueViolation(x, keys, cols, i, e.Key)
	}
	arbiter := any || arbiters[x.Desc.OID]
	if hit, err := w.claimKey(x, e.Key, arbiter); hit == nil || arbiter || err != nil {
		return hit, err
	}
	own, _, _ := index.RowKeyOf(e.Value)
	return nil, w.uniqueViolation(x, keys, cols, i, e.Key, append(append([]byte(nil), w.Table.Prefix...), own...))
}

// uniqueViolation returns the error for an existing key. A serializable transaction first writes the keys in wanted and
// rolls them back. If that contradicts what it has read, it gets a serialization failure instead, which the client can
// retry.
func (w *tableWriter) uniqueViolation(x *table.Index, keys, cols []*vector.Vector, i int, wanted ...[]byte) error {
	if txn := w.env.Txn; txn.Options().Isolation == kv.Serializable {
		mark := txn.Savepoint()
		var err error
		for _, key := range wanted {
			err = errors.Join(err, txn.Put(key, nil))
		}
		if err := errors.Join(err, txn.RollbackTo(mark)); err != nil {
			return err
		}
	}
	return w.duplicateError(x, keys, cols, i)
}
