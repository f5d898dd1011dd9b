package branch

import (
	"datapunk/catalog/desc"
	"datapunk/kv"
)

// forker gives the relations of a state new storages.
type forker struct {
	r    *repository
	want state
	// base is a commit with the pin to fork from. It is want itself, unless that is a moment.
	base   state
	pinned map[kv.StorageID]bool
	made   map[uint32]uint32 // a primary key shares the storage of its table
}

func (r *repository) newForker(want, base state) *forker {
	f := &forker{r: r, want: want, base: base, pinned: map[kv.StorageID]bool{}, made: map[uint32]uint32{}}
	for _, id := range storagesOf(base.catalog) {
		f.pinned[id] = true
	}
	return f
}

// renew changes a copy of a relation's descriptor.
func (f *forker) renew(rel *desc.Relation) error {
	if !rel.HasStorage() || rel.Storage == 0 {
		return nil
	}
	if f.made[rel.Storage] == 0 {
		id, err := f.fork(rel)
		if err != nil {
			return err
		}
		if err := f.r.x.CopyCells(f.r.x.Context, f.r.txn, rel.Storage, uint32(id)); err != nil {
			return err
		}
		f.r.s.CopyRowCount(rel.Storage, uint32(id))
		f.made[rel.Storage] = uint32(id)
	}
	rel.Storage = f.made[rel.Storage]
	return nil
}

func (f *forker) fork(rel *desc.Relation) (id kv.StorageID, err error) {
	ctx, txn, source := f.r.ctx, f.r.txn, kv.StorageID(rel.Storage)
	var have kv.View
	if f.pinned[source] && txn.Forks().Depth(source) < maxDepth {
		if id, err = txn.Forks().Fork(ctx, f.base.commit.Pin, source); err != nil || f.want.view == f.base.view {
			return id, err
		}
		have = f.base.view
	} else if id, err = txn.CreateStorage(ctx); err != nil || !hasEntries(f.want.catalog, rel) {
		return id, err
	}
	txn.Fresh(id)
	if txn.HasOverflow(source) {
		if err := f.patch(id.Overflow(), have, source.Overflow()); err != nil {
			return id, err
		}
	}
	return id, f.patch(id, have, source)
}

// patch writes what turns a new storage, which has the rows of source in a view or none, into source in the wanted state.
func (f *forker) patch(id kv.StorageID, have kv.View, source kv.StorageID) error {
	txn := f.r.txn
	differences, err := txn.Forks().Compare(kv.Revision{View: have, Storage: source}, kv.Revision{View: f.want.view, Storage: source})
	if err != nil {
		return err
	}
	defer differences.Close()
	for key := kv.StoragePrefix(nil, id); ; {
		d, err := differences.Next(f.r.ctx)
		if d == nil {
			return err
		}
		if key = append(key[:kv.StorageLen], d.Key...); d.To == nil {
			err = txn.Delete(key, nil)
		} else {
			err = txn.Put(key, d.To)
		}
		if err != nil {
			return err
		}
	}
}
