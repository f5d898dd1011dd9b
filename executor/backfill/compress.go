package backfill

import (
	"bytes"
	"errors"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/vector"
)

// Compression is a request to compress or decompress a table that is not distributed.
type Compression struct {
	// Reuse allows copying the segments that have no changes.
	Reuse bool
	// LockWriters waits until nobody else can write to the table or lock its rows.
	LockWriters func() error
	// HighestRow returns an upper bound of the row counter of a storage on all nodes.
	HighestRow func(storage uint32) (uint64, error)
}

// compressionPass says what fill reads during Compress.
type compressionPass struct {
	active bool    // all rows are written again
	view   kv.View // the snapshot that is copied while writers go on, or nil
	late   bool    // only the rows that were inserted after it are copied, and stay uncompressed
}

// predicateLocker is a transaction that can carry the predicate locks on a table over to its new storages.
type predicateLocker interface {
	TransferPredicateLocks(from, to []kv.StorageID)
}

var errRowChanged = errors.New("backfill: a copied row has changed")

func (x *Runner) compresses(r *desc.Relation) bool { return r.Compressed() && !x.pass.late }

// Compress is Rewrite for unchanged rows, without a lock against readers (decision 105). The caller must exclude other
// DDL. Running statements keep reading the old storages, and every transaction can use the new ones.
func (x *Runner) Compress(old, r *desc.Relation, how Compression) error {
	before := x.storages(old)
	r.Before = &desc.FormerStorage{Storage: old.Storage, Since: old.Since, Before: old.Before, Copied: true, Indexes: map[types.OID]uint32{}}
	for i, oid := range old.Indexes {
		r.Before.Indexes[oid] = uint32(before[i+1])
	}
	order, err := x.sortOrder(r)
	if err != nil {
		return err
	}
	done := false
	if how.Reuse {
		done, err = x.recompress(old, r, &order, how)
	}
	if err == nil && !done {
		err = x.copyRows(old, r, how)
	}
	if err != nil {
		return err
	}
	r = x.Writer.Snapshot().Relation(r.OID)
	if err := order.Write(x.Context, x.Txn, kv.StorageID(r.Storage)); err != nil {
		return err
	}
	if txn, ok := kv.As[predicateLocker](x.Txn); ok {
		after := x.storages(r)
		txn.TransferPredicateLocks(slices.DeleteFunc(slices.Clone(before), func(id kv.StorageID) bool { return slices.Contains(after, id) }), after)
	}
	return x.backdate(old, r, before)
}

// storages returns the storage of a table's rows, and then those of its indexes.
func (x *Runner) storages(r *desc.Relation) []kv.StorageID {
	list := []kv.StorageID{kv.StorageID(r.Storage)}
	for _, oid := range r.Indexes {
		list = append(list, kv.StorageID(x.Writer.Snapshot().Relation(oid).Storage))
	}
	return list
}

// lastChange returns an upper bound of the last commit that has changed a table's rows. It is desc.Pending if the
// transaction itself may have changed them.
func (x *Runner) lastChange(r *desc.Relation) (uint64, error) {
	view, err := x.Txn.Newest(x.Context)
	if err != nil {
		return 0, err
	}
	defer view.Close()
	if versions, ok := kv.As[kv.VersionedView](view); ok {
		if last, own := versions.StorageVersion(kv.StorageID(r.Storage)); !own {
			return max(uint64(last), r.Since), nil
		}
	}
	return desc.Pending, nil
}

// backdate declares the new storages valid for all snapshots that have the last change of the old rows.
func (x *Runner) backdate(old, r *desc.Relation, before []kv.StorageID) error {
	since, err := x.lastChange(old)
	if err != nil {
		return err
	} else if since == desc.Pending {
		return x.checkSnapshotCurrent(old)
	}
	for _, oid := range append(slices.Clone(r.Indexes), r.OID) {
		if rel := x.Writer.Snapshot().Relation(oid); rel.Since == desc.Pending && !slices.Contains(before, kv.StorageID(rel.Storage)) {
			rel = rel.Clone()
			rel.Since = since
			if err := x.Writer.Put(x.Context, rel); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkSnapshotCurrent returns a serialization failure if the transaction keeps a snapshot that lacks a change of the
// table. It would otherwise see that change from now on, since storages that are not backdated get no corrections.
func (x *Runner) checkSnapshotCurrent(r *desc.Relation) error {
	if x.Txn.Options().Isolation == kv.ReadCommitted || r.Since == desc.Pending {
		return nil
	}
	view, err := x.Txn.View(x.Context)
	if err != nil {
		return err
	}
	defer view.Close()
	if r.Since > uint64(view.Snapshot()) {
		return kv.ErrWriteConflict
	}
	scan := x.Txn.LatestScan(kv.StorageID(r.Storage).Span(), kv.ScanOptions{Versions: true, Since: view.Snapshot()})
	defer scan.Close()
	for batch := new(kv.Batch); ; {
		if err := scan.Next(x.Context, batch, vector.Size); err != nil || batch.Len() == 0 {
			return err
		} else if slices.Max(batch.Versions[:batch.Len()]) > view.Snapshot() { // own changes have 0
			return kv.ErrWriteConflict
		}
	}
}

// copyRows writes all rows again. If it can, it copies a snapshot while writers go on, and locks them out only to add the
// rows that they have inserted. If they have changed a row of the snapshot, it starts again under the lock.
func (x *Runner) copyRows(old, r *desc.Relation, how Compression) error {
	defer func() { x.pass = compressionPass{} }()
	x.resetLayout(r, false)
	x.pass = compressionPass{active: true}
	current := old
	if last, err := x.lastChange(old); err != nil {
		return err
	} else if last != desc.Pending && !slices.ContainsFunc(r.Indexes, func(oid types.OID) bool { return !isBtree(x.Writer.Snapshot().Relation(oid)) }) {
		if err := x.copyBesideWriters(old, r, how); !errors.Is(err, errRowChanged) {
			return err
		}
		x.pass, current = compressionPass{active: true}, x.Writer.Snapshot().Relation(r.OID)
	}
	if err := how.LockWriters(); err != nil {
		return err
	}
	r = r.Clone()
	if err := x.continueIn(current, r, r.Indexes, old, how); err != nil {
		return err
	}
	return x.fill(old, r, true, r.Indexes, nil, nil)
}

func isBtree(index *desc.Relation) bool { return index.Index.Method == "btree" }

// continueIn is replaceStorages, with row numbers that follow those of source. A ctid from before the compression then
// finds no other row.
func (x *Runner) continueIn(current, r *desc.Relation, indexes []types.OID, source *desc.Relation, how Compression) error {
	if err := x.replaceStorages(current, r, indexes, !x.pass.active); err != nil {
		return err
	}
	highest, err := how.HighestRow(source.Storage)
	if err == nil && highest > 0 {
		_, err = x.Counters.NextRow(x.Context, r.Storage, highest)
	}
	return err
}

func (x *Runner) copyBesideWriters(old, r *desc.Relation, how Compression) (err error) {
	if x.pass.view, err = x.Txn.Newest(x.Context); err != nil {
		return err
	}
	defer x.pass.view.Close()
	r = r.Clone()
	if err := x.continueIn(old, r, r.Indexes, old, how); err != nil {
		return err
	} else if err := x.fill(old, r, true, r.Indexes, nil, nil); err != nil {
		return err
	} else if err := how.LockWriters(); err != nil {
		return err
	}
	if last, err := x.lastChange(old); err != nil || last <= uint64(x.pass.view.Snapshot()) {
		return err
	}
	x.pass.late = true
	return x.fill(old, r, true, r.Indexes, nil, nil)
}

// eachLateRow calls fn for the rows that were inserted after the copied snapshot. It returns errRowChanged if one of
// that snapshot was updated or deleted.
func (x *Runner) eachLateRow(id kv.StorageID, fn func(key, row []byte) error) error {
	return x.ForEach(x.Txn.LatestScan(id.Span(), kv.ScanOptions{Since: x.pass.view.Snapshot()}), func(key, row []byte) error {
		switch copied, found, err := x.pass.view.Get(x.Context, key); {
		case err != nil:
			return err
		case found && !bytes.Equal(copied, row):
			return errRowChanged
		case !found && len(row) > 0:
			return fn(key, row)
		}
		return nil
	})
}
