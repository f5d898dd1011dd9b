package object

import (
	"slices"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/sql/mention"
	"datapunk/types"
)

// LockRelations keeps the relations that an object is about to refer to from being dropped or renamed until the transaction ends.
// It ignores the OID 0.
func LockRelations(s ext.Session, relations ...types.OID) error {
	c, err := s.Catalog()
	if err != nil {
		return err
	}
	ids := sliceutil.Map(relations, func(oid types.OID) desc.ID { return desc.ID{Class: desc.ClassRelation, OID: oid} })
	return lock(s, c, ids)
}

// LockMentioned is LockRelations for those that texts of SQL name under the session's search path.
func LockMentioned(s ext.Session, texts ...string) error {
	c, err := s.Catalog()
	if err != nil {
		return err
	}
	var ids []desc.ID
	for _, sql := range texts {
		for _, m := range mention.Find(c, schemasOf(c, s.Setting("search_path"), s.User().OID), sql) {
			ids = append(ids, m.ID)
		}
	}
	return lock(s, c, ids)
}

// lockReferences is LockRelations for one of the object's rows.
func (o *Object) lockReferences(s ext.Session, r row) error {
	var ids []desc.ID
	for _, ref := range r.References {
		for _, m := range o.resolve(o.Kind.catalog, ref, r.values) {
			ids = append(ids, m.ID)
		}
	}
	return lock(s, o.Kind.catalog, ids)
}

// lock fails if a relation or column no longer has the name under which it was found in a catalog.
func lock(s ext.Session, found catalog.Snapshot, ids []desc.ID) error {
	if ids = slices.DeleteFunc(ids, func(id desc.ID) bool { return id.Class != desc.ClassRelation || id.OID == 0 }); len(ids) == 0 {
		return nil
	}
	rows, err := s.System("SELECT current_setting('lock_timeout')::interval")
	if err != nil {
		return err
	}
	for _, id := range ids {
		relation := kv.ObjectID{Database: uint32(s.Database().OID), Class: uint32(id.Class), Object: uint32(id.OID)}
		if err := s.Store().LockRelation(s.Context(), relation, kv.AccessShare, kv.Wait{Timeout: rows[0][0].(time.Duration).Milliseconds()}); err != nil {
			return err
		}
		now, err := s.Catalog()
		if err != nil {
			return err
		} else if name := mention.NameOf(now, id); name.Name == "" || name != mention.NameOf(found, id) {
			return pgerr.New(pgerr.TRSerializationFailure, "could not serialize access due to a concurrent drop or rename of a relation")
		}
	}
	return nil
}
