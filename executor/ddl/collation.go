package ddl

import (
	"cmp"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
	"datapunk/types/collate"
)

func (x objectDDL) createCollation(u *logical.CreateCollation) error {
	c := u.Collation
	if err := x.mayCreate(c.Schema); err != nil {
		return err
	}
	taken, err := x.claimName(c.Lookup())
	switch {
	case err != nil:
		return err
	case taken && u.IfNotExists:
		x.notice(pgerr.DuplicateObject, "collation \"%s\" for encoding \"UTF8\" already exists, skipping", c.Name)
		return nil
	case taken:
		return pgerr.Newf(pgerr.DuplicateObject, "collation \"%s\" for encoding \"UTF8\" already exists", c.Name)
	}
	if c.OID, err = x.Writer.NewOID(x.Context); err != nil {
		return err
	}
	c.Owner = x.User
	collate.Register(uint32(c.OID), uint32(c.Like), cmp.Or(c.Locale, c.Ctype), c.Loose)
	return x.Writer.Put(x.Context, &c)
}

// refreshCollation runs ALTER COLLATION ... REFRESH VERSION.
func (x objectDDL) refreshCollation(u *logical.RefreshCollation) error {
	id := desc.ID{Class: desc.ClassCollation, OID: u.Collation}
	if err := x.checkOwner(id); err != nil {
		return err
	}
	c, ok := x.Writer.Snapshot().Get(id.Class, id.OID).(*desc.Collation)
	if !ok || c.Provider == 'b' || c.Version == collate.VersionOf(uint32(c.Like)) {
		x.notice(pgerr.SuccessfulCompletion, "version has not changed")
		return nil
	}
	x.notice(pgerr.SuccessfulCompletion, "changing version from %s to %s", c.Version, collate.VersionOf(uint32(c.Like)))
	changed := *c
	changed.Version = collate.VersionOf(uint32(c.Like))
	return x.Writer.Put(x.Context, &changed)
}
