package ddl

import (
	"encoding/binary"
	"fmt"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/store"
	"datapunk/executor/largeobject"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
)

// Source is a database to copy: a template, or a database in a store that was restored from this node's backup.
type Source struct {
	Catalog catalog.Snapshot
	Txn     kv.Txn // a transaction in the source's store
}

// copyDatabase creates the database d as a copy of source, and assigns d.OID.
func (x databaseDDL) copyDatabase(d *desc.Database, source Source) (err error) {
	if d.OID, err = x.Writer.NewOID(x.Context); err != nil {
		return err
	}
	// Objects in a tablespace that has since been dropped go to the database's default tablespace.
	gone := func(space types.OID) bool {
		return space >= desc.FirstUser && x.Writer.Snapshot().Get(desc.ClassTablespace, space) == nil
	}
	if gone(d.Space) {
		d.Space = 0
	}
	if err := x.Writer.Put(x.Context, d); err != nil {
		return err
	}
	if err := x.largeObjects(source.Catalog.Database()).Copy(x.Context, largeobject.Newest{Txn: source.Txn}, d.OID); err != nil {
		return err
	}
	placer := x.backfill().Placer()
	placer.Catalog, placer.Database = source.Catalog, d.OID
	// storages maps old storages to new ones. A primary key may share its table's storage.
	storages := map[uint32]uint32{}
	return x.env.Catalogs.Clone(x.Context, x.Txn, source.Catalog, d.OID, func(o desc.Object) (desc.Object, error) {
		r, ok := o.(*desc.Relation)
		if ok && gone(r.Space) {
			r = r.Clone()
			r.Space, o = 0, r
		}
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
			if err := placer.Copy(source.Txn, r, made); err != nil {
				return nil, err
			}
			if err := x.CopyCells(x.Context, source.Txn, r.Storage, uint32(made)); err != nil {
				return nil, err
			}
			if err := x.backfill().CopyStorage(source.Txn, kv.StorageID(r.Storage), made); err != nil {
				return nil, err
			}
		}
		c.Storage = storages[r.Storage]
		return c, nil
	})
}

// RestoreDatabase copies a database from a restored store, under a new name. roles lists the roles that its objects
// refer to.
func (x *Executor) RestoreDatabase(name string, source Source, roles []types.OID) error {
	j := x.authorizer()
	d := *source.Catalog.Get(desc.ClassDatabase, source.Catalog.Database()).(*desc.Database)
	d.Name, d.Root = name, 0
	if taken, err := j.claimName(d.Lookup()); err != nil {
		return err
	} else if taken {
		return pgerr.Newf(pgerr.DuplicateDatabase, "database \"%s\" already exists", name)
	}
	// This node may itself have been restored to an earlier point in time, so the source may use OIDs that the node has
	// not handed out yet. Advance the node's OID counter past the source's.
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
			err = j.databases().restoreRole(r)
		}
	}
	if err != nil {
		return err
	}
	comment := source.Catalog.Comment(d.ID())
	if err := j.databases().copyDatabase(&d, source); err != nil || comment == nil {
		return err
	}
	return x.Writer.Put(x.Context, &desc.Comment{On: d.ID(), Text: comment.Text, Labels: comment.Labels})
}

// RestoreGrants gives a relation that was restored from a backup its former privileges, with their grantors. now is the
// recreated relation; old is the original, and then is the catalog of the backup. Roles are matched by name. The
// privileges of a role that no longer exists are omitted, with those that it had granted.
func (x *Executor) RestoreGrants(now *desc.Relation, then catalog.Snapshot, old *desc.Relation) error {
	roles, gone := map[types.OID]types.OID{0: 0, old.Owner: now.Owner}, map[types.OID]bool{}
	find := func(role types.OID) bool {
		if _, known := roles[role]; !known && !gone[role] {
			name, namesake := oidText(role), desc.Object(nil)
			if r := then.Role(role); r != nil { // the old catalog lacks a role whose name was reused
				name, namesake = r.Name, x.Writer.Snapshot().Find(r.Lookup())
			}
			if namesake != nil {
				roles[role] = namesake.ID().OID
			} else {
				gone[role] = true
				x.editor().warning(pgerr.Warning, "the grants to and by role \"%s\" on \"%s\" were left out: it does not exist", name, now.Name)
			}
		}
		return !gone[role]
	}
	restored := func(grants []desc.Grant) []desc.Grant {
		list := slices.Clone(grants)
		for _, g := range grants {
			if !find(g.Grantee) || !find(g.Grantor) {
				list, _ = privilege.Take(then, list, g, old.Owner, true)
			}
		}
		for i, g := range list {
			list[i].Grantee, list[i].Grantor = roles[g.Grantee], roles[g.Grantor]
		}
		return privilege.Reowned(list, now.Owner, now.Owner) // merges entries that have become equal
	}
	c := now.Clone()
	c.Grants = restored(old.Grants)
	for n := range old.Numbers() {
		if list := old.ColumnGrants(n); len(list) > 0 {
			c.SetColumnGrants(now.Number(old.ColumnName(n)), restored(list))
		}
	}
	return x.Writer.Put(x.Context, c)
}

// restoreRole ensures that a role of the backup exists. A dropped role is recreated without LOGIN or other attributes.
func (x databaseDDL) restoreRole(then *desc.Role) error {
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
		if taken, err := x.claimName(r.Lookup()); err != nil {
			return err
		} else if !taken {
			x.notice(pgerr.SuccessfulCompletion, "role \"%s\" was dropped since, and is made again as \"%s\", without LOGIN", then.Name, r.Name)
			return x.Writer.Put(x.Context, r)
		} else if r.Name != then.Name {
			return pgerr.Newf(pgerr.DuplicateObject, "role \"%s\" already exists", r.Name)
		}
	}
}
