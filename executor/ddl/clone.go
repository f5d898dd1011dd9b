package ddl

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/executor/largeobject"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
)

// Source is a database that is copied: a template, or one of a store that was restored from a backup of this node.
type Source struct {
	Catalog catalog.Snapshot
	Txn     kv.Txn // of its store
}

// copyDatabase makes a database with all that another has.
func (x *Executor) copyDatabase(d desc.Database, source Source) (err error) {
	if d.OID, err = x.Writer.NewOID(x.Context); err != nil {
		return err
	}
	if err := x.Writer.Put(x.Context, &d); err != nil {
		return err
	}
	if err := x.largeObjects(source.Catalog.Database()).Copy(x.Context, largeobject.Newest{Txn: source.Txn}, d.OID); err != nil {
		return err
	}
	// Indexes that are a table's own rows share its storage.
	storages := map[uint32]uint32{}
	return x.Catalog.Clone(x.Context, x.Txn, source.Catalog, d.OID, func(o desc.Object) (desc.Object, error) {
		r, ok := o.(*desc.Relation)
		if !ok || !r.HasStorage() || r.OID < desc.FirstUser {
			return o, nil
		}
		c := r.Clone()
		if storages[r.Storage] == 0 {
			made, err := x.Txn.CreateStorage(x.Context)
			if err != nil {
				return nil, err
			}
			storages[r.Storage] = uint32(made)
			if err := x.CopyCells(source.Txn, r.Storage, uint32(made)); err != nil {
				return nil, err
			}
			if err := x.copyStorage(source.Txn, kv.StorageID(r.Storage), made); err != nil {
				return nil, err
			}
		}
		c.Storage = storages[r.Storage]
		return c, nil
	})
}

// copyStorage copies all entries of a storage into a new one. Within one store they keep their timestamps.
func (x *Executor) copyStorage(source kv.Txn, from, to kv.StorageID) error {
	old, prefix := kv.StoragePrefix(nil, from), kv.StoragePrefix(nil, to)
	load := x.Txn.NewLoad(to)
	defer load.Abandon()
	scan := source.LatestScan(kv.Span{Start: old, End: kv.StoragePrefix(nil, from+1)}, kv.ScanOptions{Versions: true})
	defer scan.Close()
	var batch kv.Batch
	for {
		if err := scan.Next(x.Context, &batch, 1024); err != nil {
			return err
		}
		if batch.Len() == 0 {
			return load.Finish(x.Context)
		}
		if source != x.Txn {
			clear(batch.Versions)
		}
		for i := range batch.Len() {
			key := append(bytes.Clone(prefix), batch.Key(i)[len(old):]...)
			if err := load.Add(x.Context, key, batch.Value(i), batch.Versions[i]); err != nil {
				return err
			}
		}
	}
}

// RestoreDatabase makes a database of a restored store here, under a name. roles are those that its objects name.
func (x *Executor) RestoreDatabase(name string, source Source, roles []types.OID) error {
	d := *source.Catalog.Get(desc.ClassDatabase, source.Catalog.Database()).(*desc.Database)
	d.Name = name
	if taken, err := x.claim(d.Lookup()); err != nil {
		return err
	} else if taken {
		return pgerr.Newf(pgerr.DuplicateDatabase, "database \"%s\" already exists", name)
	}
	// The node may itself have been restored to an earlier moment, so that it has not given out those OIDs yet.
	theirs, err := source.Txn.ReadCell(store.OIDCell())
	if err == nil && len(theirs.Value) == 4 {
		err = x.Txn.UpdateCell(x.Context, store.OIDCell(), func(own kv.Cell) (kv.Cell, error) {
			if len(own.Value) == 4 && binary.BigEndian.Uint32(own.Value) > binary.BigEndian.Uint32(theirs.Value) {
				return own, nil
			}
			return kv.Cell{Value: theirs.Value}, nil
		})
	}
	for _, oid := range roles {
		if r := source.Catalog.Role(oid); err == nil && r != nil {
			err = x.restoreRole(r)
		}
	}
	if err != nil {
		return err
	}
	return x.copyDatabase(d, source)
}

// restoreRole makes sure that a role of then is here. One that is gone comes back as a name alone: nobody can log in as it.
func (x *Executor) restoreRole(then *desc.Role) error {
	if err := x.Writer.Lock(x.Context, then.ID()); err != nil {
		return err
	}
	if now := x.Writer.Snapshot().Role(then.OID); now != nil && now.Name != then.Name {
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "role \"%s\" has the OID that role \"%s\" had then", now.Name, then.Name).
			WithHint("If it is the same role, give it its old name for the restore.")
	} else if now != nil {
		return nil
	}
	for r := (&desc.Role{OID: then.OID, Name: then.Name}); ; r.Name = fmt.Sprintf("%.40s_%d", r.Name, r.OID) {
		if taken, err := x.claim(r.Lookup()); err != nil {
			return err
		} else if !taken {
			x.notice(pgerr.SuccessfulCompletion, "role \"%s\" was dropped since, and is made again as \"%s\", without LOGIN", then.Name, r.Name)
			return x.Writer.Put(x.Context, r)
		} else if r.Name != then.Name {
			return pgerr.Newf(pgerr.DuplicateObject, "role \"%s\" already exists", r.Name)
		}
	}
}
