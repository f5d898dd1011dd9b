package dml

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/executor/table"
	"datapunk/internal/maputil"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
)

// globalIndexes maps the indexes of a partition to the global indexes that they are part of. A global index enforces
// uniqueness across all partitions of a table, even if its key does not include the partition key.
func globalIndexes(c Catalog, r *desc.Relation) (globals map[types.OID]*desc.Relation) {
	if r.Bound == nil {
		return nil
	}
	for _, oid := range r.Indexes {
		if global := partition.GlobalIndex(c, c.Relation(oid)); global != nil {
			maputil.Put(&globals, oid, global)
		}
	}
	return globals
}

// claimGlobal enforces uniqueness across partitions, if the partition's index x is part of a global index. It locks the
// new key for all partitions and looks it up in each. It returns the row that already has the key, or nil.
func (w *tableWriter) claimGlobal(x *table.Index, key []byte, wait kv.Wait) (*conflict, error) {
	global := w.globals[x.Desc.OID]
	if global == nil {
		return nil, nil
	}
	ctx, txn := w.env.Context, w.env.Txn
	key = slices.Clone(key)
	in := func(storage uint32) []byte {
		kv.StoragePrefix(key[:0], kv.StorageID(storage))
		return key
	}
	if _, err := w.env.Session.LockReferenced(global.Index.Table); err != nil {
		// This table lock blocks ATTACH PARTITION, which validates the uniqueness of the new partition's keys.
		return nil, err
	}
retry:
	for {
		mark := txn.Savepoint()
		if err := txn.LockRow(ctx, in(global.Storage), kv.Exclusive, wait); err != nil {
			return nil, err
		}
		// Read the list of partitions again: the transaction that held the key's lock may have added one.
		now, err := w.env.Session.LockReferenced(global.Index.Table)
		if err != nil {
			return nil, err
		}
		for _, part := range partition.LeafIndexes(now, global) {
			latest, err := txn.Latest(ctx, in(part.Storage))
			if err != nil {
				return nil, err
			} else if !latest.Found {
				continue
			}
			// Wait for a transaction that may be deleting the row. Release the global lock first, which that
			// transaction needs if it moves the row.
			if err := txn.RollbackTo(mark); err != nil {
				return nil, err
			}
			if now, err = w.env.Session.LockReferenced(part.Index.Table); err != nil {
				return nil, err
			} else if now.Relation(part.OID) == nil { // the partition has been dropped
				continue retry
			}
			if err := txn.LockRow(ctx, key, kv.KeyShare, wait); err != nil {
				return nil, err
			}
			if latest, err = txn.Latest(ctx, key); err != nil {
				return nil, err
			} else if latest.Found {
				return conflictIn(now.Relation(part.Index.Table), part.OID, key, latest.Value)
			}
			if err := txn.RollbackTo(mark); err != nil {
				return nil, err
			}
			continue retry
		}
		return nil, nil
	}
}

// conflictTarget returns the target that holds a conflicting row. With a global index, that may be another partition
// than the new row's.
func (t *batchWriter) conflictTarget(own *target, hit *conflict) (*target, error) {
	if hit.partition == nil || hit.partition.OID == own.Table.Desc.OID {
		return own, nil
	}
	if entered, ok := t.catalog.(table.PartitionLocker); ok {
		if _, err := entered.Enter(hit.partition.OID); err != nil {
			return nil, err
		}
		if leaf := t.catalog.Relation(hit.partition.OID); slices.Contains(partition.Under(t.catalog, t.named.Table.Desc).Leaves, leaf) {
			m, err := t.hierarchy.Member(leaf)
			if err != nil {
				return nil, err
			}
			return t.targetOf(m)
		}
	}
	return nil, pgerr.Newf(pgerr.UniqueViolation, "ON CONFLICT DO UPDATE cannot update a row outside partition \"%s\"", t.named.Table.Desc.Name).
		WithHint("Insert into the partitioned table.")
}
