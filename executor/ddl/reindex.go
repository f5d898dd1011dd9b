package ddl

import (
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/logical"
	"datapunk/types"
)

// Reindex rebuilds one index of a table, or all if index is 0, and returns their names. A primary key under which the
// rows themselves are stored has no separate entries, and is not rebuilt.
func (x *Executor) Reindex(on, index types.OID) ([]string, error) {
	return x.authorizer().indexes().reindex(on, index)
}

func (x indexDDL) reindex(on, index types.OID) ([]string, error) {
	if err := x.lock(on, kv.ShareMode); err != nil {
		return nil, err
	}
	r := x.Writer.Snapshot().Relation(on)
	if r == nil {
		return nil, nil // dropped meanwhile
	}
	var list []types.OID
	var names []string
	for _, oid := range r.Indexes {
		if index != 0 && oid != index {
			continue
		}
		if err := x.lock(oid, kv.AccessExclusive); err != nil {
			return nil, err
		}
		c := x.Writer.Snapshot().Relation(oid).Clone()
		names = append(names, c.Name)
		if oid == r.Primary {
			if c.Index.Unused || c.Index.Idle {
				c.Index.Unused, c.Index.Idle = false, false
				if err := x.Writer.Put(x.Context, c); err != nil {
					return nil, err
				}
			}
			continue
		}
		x.Txn.DropStorage(kv.StorageID(c.Storage))
		storage, err := x.Txn.CreateStorage(x.Context)
		if err != nil {
			return nil, err
		}
		c.Index.Unused, c.Index.Idle, c.Index.BareKeys = false, false, false
		c.Index.Compact, c.Index.PostingLists = x.canCompact(r, c.Index), x.canStoreLists(r, c.Index, c.Options)
		c.Storage, c.Since, c.Index.Invalid, c.Index.Unready = uint32(storage), desc.Pending, false, false
		if err := x.Writer.Put(x.Context, c); err != nil {
			return nil, err
		}
		list = append(list, oid)
	}
	if list == nil {
		return names, nil
	}
	runner := x.backfill()
	runner.Segments = nil // a repair must not rely on another copy of the rows
	return names, runner.BuildIndexes(r, r, list)
}

// StartReindex begins REINDEX CONCURRENTLY by creating an empty copy of an index. It returns 0 if the index has no
// entries of its own.
func (x *Executor) StartReindex(index types.OID) (types.OID, error) {
	j := x.authorizer()
	old := x.Writer.Snapshot().Relation(index)
	if old == nil {
		return 0, nil
	}
	if t := x.Writer.Snapshot().Relation(old.Index.Table); t.Primary == index {
		// There is nothing to rebuild, but wait twice for the table's users, as PostgreSQL would.
		if _, err := j.indexes().relockIndex(index, kv.AccessExclusive); err != nil {
			return 0, err
		}
		_, err := j.indexes().relockIndex(index, kv.AccessExclusive)
		return 0, err
	}
	def := *old.Clone().Index
	def.Primary, def.Clustered, def.Replica, def.BareKeys = false, false, false, false
	return x.StartIndex(&logical.CreateIndex{Table: def.Table, Name: j.chooseRelationName(old.Schema, old.Name, "", "ccnew", nil), Def: def, Options: old.Options, Space: old.Space})
}

// SwapIndexStorage exchanges the storage of an index with that of its rebuilt copy, and marks the copy as
// invalid.
func (x *Executor) SwapIndexStorage(index, rebuilt types.OID) error {
	e := x.editor()
	a, b := x.Writer.Snapshot().Relation(index), x.Writer.Snapshot().Relation(rebuilt)
	if b == nil {
		return ErrChanged
	}
	if a == nil { // the index was dropped, so the copy must be dropped too
		return e.changeRelation(rebuilt, func(r *desc.Relation) { r.Index.Invalid = true })
	}
	if err := e.changeRelation(rebuilt, func(r *desc.Relation) {
		r.Storage, r.Index.Invalid, r.Index.BareKeys, r.Index.Compact = a.Storage, true, a.Index.BareKeys, a.Index.Compact
		r.Index.PostingLists = a.Index.PostingLists
	}); err != nil {
		return err
	}
	return e.changeRelation(index, func(r *desc.Relation) {
		r.Index.Unused, r.Index.Idle, r.Index.BareKeys, r.Index.Compact = false, false, false, b.Index.Compact
		r.Index.PostingLists = b.Index.PostingLists
		r.Storage, r.Since, r.Index.Invalid, r.Index.Unready = b.Storage, b.Since, false, false
	})
}

// Cluster marks an index for CLUSTER and rewrites the table in its order. A table that is stored by its primary key is
// not rewritten.
func (x *Executor) Cluster(on, index types.OID) error {
	j := x.authorizer()
	if err := j.lock(on, kv.AccessExclusive); err != nil {
		return err
	}
	r := x.Writer.Snapshot().Relation(on)
	if r == nil {
		return nil
	}
	if err := j.alterations().setMark(r, &logical.SetMark{Clustered: &index}); err != nil {
		return err
	}
	r = x.Writer.Snapshot().Relation(on)
	by := x.Writer.Snapshot().Relation(index)
	if r.Maintenance() != desc.Manual {
		// The view's maintenance state refers to its row numbers, which a rewrite changes.
		return pgerr.Unsupported("CLUSTER of an incremental materialized view")
	}
	if r.Primary != 0 || by == nil {
		return nil
	}
	return x.backfill().Rewrite(r, r.Clone(), nil, kv.StoragePrefix(nil, kv.StorageID(by.Storage)))
}
