package ddl

import (
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/types"
)

// checkTypeUsage checks the USAGE privilege on types; nil entries are skipped.
func (b *Binder) checkTypeUsage(list ...*types.Type) error {
	for _, t := range list {
		if t != nil && t.IsArray() {
			t = t.Elem
		}
		if t != nil && !bind.MayUse(b.Catalog, b.User, t) {
			return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for type %s", b.FormatType(t))
		}
	}
	return nil
}

// pinned returns the error for dropping a system object, described by what: an ownership error, or else that it is required.
func (b *Binder) pinned(word, name, what string) error {
	if err := (privilege.Object{Word: word, Name: name, Owner: desc.Superuser}).Owned(b.Catalog, b.User); err != nil {
		return err
	}
	return pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot drop %s because it is required by the database system", what)
}

// checkOwner checks that the user owns a relation.
func (b *Binder) checkOwner(rel *desc.Relation) error {
	o := privilege.Relation(rel)
	if rel.Kind == desc.CompositeRel {
		o.Word = "table" // as PostgreSQL calls it here
	}
	return o.Owned(b.Catalog, b.User)
}
