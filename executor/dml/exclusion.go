package dml

import (
	"bytes"

	"datapunk/executor/table"
	"datapunk/index"
	"datapunk/internal/maputil"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types/vector"
)

// exclusion returns the exclusion constraint that an index enforces, and compiles it on first use.
func (w *tableWriter) exclusion(x *table.Index) (*table.Exclusion, error) {
	if e := w.exclusions[x.Desc.OID]; e != nil {
		return e, nil
	}
	e, err := table.NewExclusion(x, w.env.Env)
	if err != nil {
		return nil, err
	}
	maputil.Put(&w.exclusions, x.Desc.OID, e)
	return e, nil
}

// lockExclusion serializes the writers of rows that could conflict under an exclusion constraint, by locking a key that
// row i shares with all such rows (table.Exclusion.LockKey). To avoid deadlocks, an UPDATE must take this lock before
// it locks the row's old index entry, since other writers lock in that order.
func (w *tableWriter) lockExclusion(x *table.Index, e index.Entry, keys []*vector.Vector, i int) error {
	if e.HasNull {
		return nil
	}
	c, err := w.exclusion(x)
	if err != nil {
		return err
	}
	return w.env.Txn.LockRow(w.env.Context, c.LockKey(e, keys, i), kv.Exclusive, kv.Wait{Timeout: w.env.LockTimeout})
}

// checkExclusion checks row i against an exclusion constraint, or queues the check if the constraint is deferrable. For
// an arbiter of ON CONFLICT, it returns the conflict instead of an error.
func (w *tableWriter) checkExclusion(x *table.Index, e index.Entry, keys []*vector.Vector, i int,
	arbiter bool) (*conflict, error) {
	c, err := w.exclusion(x)
	if err == nil {
		err = c.CheckPeriod(w.Table.Desc, keys, i)
	}
	if err != nil {
		return nil, vector.WithoutRow(err)
	}
	if e.HasNull {
		return nil, nil
	}
	if x.Deferrable != nil {
		return nil, w.queueExclusionCheck(x, e, keys, i)
	}
	found, err := w.findExcluding(x, e, keys, i)
	if found == nil || err != nil {
		return nil, err
	}
	if arbiter {
		return &conflict{key: append(append([]byte(nil), w.Table.Prefix...), found.RowKey...)}, nil
	}
	return nil, w.exclusionError(x, keys, i, found.Keys)
}

// findExcluding returns an existing row that conflicts with row i under an exclusion constraint, or nil. It first locks
// out the other writers of rows that could conflict.
func (w *tableWriter) findExcluding(x *table.Index, e index.Entry, keys []*vector.Vector,
	i int) (*table.ExcludingRow, error) {
	if err := w.lockExclusion(x, e, keys, i); err != nil {
		return nil, err
	}
	found, err := w.exclusions[x.Desc.OID].Find(w.env.Context, w.env.Txn, e, keys, i, kv.Wait{Timeout: w.env.LockTimeout})
	return found, vector.WithoutRow(err)
}

// queueExclusionCheck queues the check of row i for the end of the statement or transaction. A conflict with a row that
// the transaction writes later is reported by that row's check.
func (w *tableWriter) queueExclusionCheck(x *table.Index, e index.Entry, keys []*vector.Vector, i int) error {
	c, err := w.exclusion(x)
	if err != nil {
		return err
	}
	conflicted, err := c.Peek(w.env.Context, w.env.Txn, e, keys, i)
	if err != nil {
		return vector.WithoutRow(err)
	}
	return w.queueEntryCheck(x, conflicted, e, keys, i)
}

// recheckExclusion runs the deferred check of an exclusion constraint for index entry e, which has the given key
// values. conflicted says whether the entry already had a conflict when it was written.
func (w *tableWriter) recheckExclusion(x *table.Index, conflicted bool, e index.Entry, values []*vector.Vector) error {
	// If the row was deleted or updated since, this check is obsolete. An update has queued its own.
	mine, err := w.env.Txn.Latest(w.env.Context, e.Key)
	if err != nil || !mine.Found || !bytes.Equal(mine.Value, e.Value) {
		return err
	}
	found, err := w.findExcluding(x, e, values, 0)
	if found == nil || found.Own && !conflicted || err != nil {
		return err
	}
	return w.exclusionError(x, values, 0, found.Keys)
}

// exclusionError returns the error for an exclusion constraint that row i of keys violates. The parameter there holds
// the key values of the existing row that it conflicts with.
func (w *tableWriter) exclusionError(x *table.Index, keys []*vector.Vector, i int, there []*vector.Vector) error {
	e := pgerr.Newf(pgerr.ExclusionViolation, "conflicting key value violates exclusion constraint \"%s\"", x.Desc.Name).
		WithDetail("Key conflicts with existing key.").On(w.schemaName(), w.Table.Desc.Name)
	if e.Constraint = x.Desc.Name; w.keyReadable(x) {
		names := w.keyNames(x)
		e.WithDetail("Key (%s)=(%s) conflicts with existing key (%s)=(%s).", names, w.valueText(keys, i), names, w.valueText(there, 0))
	}
	return e
}
