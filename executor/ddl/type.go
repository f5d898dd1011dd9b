package ddl

import (
	"cmp"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/logical"
	"datapunk/types"
)

// typeDDL creates and alters base, enum, range and domain types.
type typeDDL struct{ authorizer }

func (x typeDDL) createType(u *logical.CreateType) error {
	t := u.Type.Clone()
	var err error
	if t.Schema, err = x.creationSchema(t.Schema, u.Temp); err != nil {
		return err
	}
	if t.Base != nil && t.Base.Like != 0 {
		return x.fillShell(t)
	}
	if err := x.claimTypeName(t.Schema, t.Name); err != nil {
		return err
	}
	t.Owner = x.User
	oids := []*types.OID{&t.OID, &t.Array}
	if t.Base != nil { // a shell type has no array type
		oids = oids[:1]
	}
	named := make(map[string]bool, len(t.Labels))
	for i := range t.Labels {
		l := &t.Labels[i]
		if err := checkLabelLength(l.Name); err != nil {
			return err
		}
		if named[l.Name] {
			return pgerr.New(pgerr.UniqueViolation, "duplicate key value violates unique constraint \"pg_enum_typid_label_index\"").
				WithDetail("Key (enumtypid, enumlabel)=(%d, %s) already exists.", t.OID, l.Name)
		}
		l.Position, l.Order, named[l.Name] = float64(i+1), float32(i+1), true
		oids = append(oids, &l.OID)
	}
	for _, oid := range oids {
		var err error
		if *oid, err = x.Writer.NewOID(x.Context); err != nil {
			return err
		}
	}
	if t.Domain != nil {
		if err := x.nameChecks(t); err != nil {
			return err
		}
		if err := x.useTypes([]desc.Column{{Type: t.Domain.Base}}); err != nil {
			return err
		}
	}
	return x.addType(t)
}

// fillShell turns a shell type into a base type.
func (x typeDDL) fillShell(t *desc.Type) error {
	shell := x.Writer.Snapshot().TypeNamed(t.Schema, t.Name)
	if shell == nil {
		return ErrChanged
	}
	old, err := x.lockType(shell.OID, kv.AccessExclusive)
	if err != nil {
		return err
	}
	if old.Base == nil || old.Base.Like != 0 {
		return ErrChanged
	}
	t.OID, t.Owner = old.OID, old.Owner
	if t.Array, err = x.Writer.NewOID(x.Context); err != nil {
		return err
	}
	return x.Writer.Put(x.Context, t)
}

// addType stores a new type, with its owner's default privileges.
func (x typeDDL) addType(t *desc.Type) error {
	if list := x.grants().initialGrants(x.User, t.Schema, 'T'); list != nil {
		if err := x.Writer.Put(x.Context, &desc.ObjectGrants{On: t.ID(), Grants: list}); err != nil {
			return err
		}
	}
	return x.Writer.Put(x.Context, t)
}

func checkLabelLength(name string) error {
	const limit = 63
	if len(name) > limit {
		return pgerr.Newf(pgerr.InvalidName, "invalid enum label \"%s\"", name).WithDetail("Labels must be %d bytes or less.", limit)
	}
	return nil
}

// alterBaseType sets properties of a base type. Domains over it inherit them.
func (x typeDDL) alterBaseType(u *logical.AlterBaseType) error {
	return x.changeType(u.Type, func(t *desc.Type) error {
		b := t.Base
		b.Storage = *cmp.Or(u.Storage, &b.Storage)
		b.Receive, b.Send, b.Subscript = *cmp.Or(u.Receive, &b.Receive), *cmp.Or(u.Send, &b.Send), *cmp.Or(u.Subscript, &b.Subscript)
		return nil
	})
}

// alterEnum adds or renames a label.
func (x typeDDL) alterEnum(u *logical.AlterEnum) error {
	t, err := x.lockType(u.Type, kv.ShareRowExclusive)
	if err != nil {
		return err
	}
	if err := x.checkOwner(t.ID()); err != nil {
		return err
	}
	if err := checkLabelLength(u.New); err != nil {
		return err
	}
	place := func(name string) int {
		return slices.IndexFunc(t.Labels, func(l types.Label) bool { return l.Name == name })
	}
	if u.Old != "" {
		i := place(u.Old)
		switch {
		case i < 0:
			return pgerr.Newf(pgerr.InvalidParameterValue, "\"%s\" is not an existing enum label", u.Old)
		case place(u.New) >= 0:
			return pgerr.Newf(pgerr.DuplicateObject, "enum label \"%s\" already exists", u.New)
		}
		t = t.Clone()
		t.Labels[i].Name = u.New
		if err := x.Writer.Put(x.Context, t); err != nil {
			return err
		}
		return x.alterations().rebuildLabelIndexes(t.OID)
	}
	if place(u.New) >= 0 {
		if u.IfNotExists {
			x.notice(pgerr.DuplicateObject, "enum label \"%s\" already exists, skipping", u.New)
			return nil
		}
		return pgerr.Newf(pgerr.DuplicateObject, "enum label \"%s\" already exists", u.New)
	}
	at := len(t.Labels)
	if u.Neighbor != "" {
		if at = place(u.Neighbor); at < 0 {
			return pgerr.Newf(pgerr.InvalidParameterValue, "\"%s\" is not an existing enum label", u.Neighbor)
		}
		if u.After {
			at++
		}
	}
	latest, err := x.env.Catalogs.Latest(x.Database)
	if err != nil {
		return err
	}
	committed := latest.Get(desc.ClassType, t.OID) != nil
	l := types.Label{Name: u.New, New: committed}
	if l.OID, err = x.Writer.NewOID(x.Context); err != nil {
		return err
	}
	if at == len(t.Labels) {
		labels := t.Labels
		t = t.CloneForAppend()
		if !committed && at < cap(labels) && labels[:at+1][at].OID == 0 {
			t.Labels = labels // append in place: the type is uncommitted, so no other transaction shares the slice
		}
	} else {
		t = t.Clone()
	}
	if t.Labels, err = insertLabel(t.Labels, t.Gone, l, at); err != nil {
		return err
	}
	return x.Writer.Put(x.Context, t)
}

// insertLabel inserts an enum label at index at, and gives it a Position between those of its neighbours. Rows and
// index keys store that number, so existing positions never change, and those of deleted labels (listed in gone) are
// not reused. The separate values of pg_enum.enumsortorder are renumbered when no new one fits between two neighbours.
func insertLabel(labels []types.Label, gone []float64, l types.Label, at int) ([]types.Label, error) {
	next := func(step func(float64) float64) {
		for l.Position = step(l.Position); slices.Contains(gone, l.Position); {
			l.Position = step(l.Position)
		}
	}
	up, down := func(p float64) float64 { return p + 1 }, func(p float64) float64 { return p - 1 }
	switch n := len(labels); {
	case n == 0:
		l.Order = 1
		next(up)
	case at == 0:
		l.Position, l.Order = labels[0].Position, labels[0].Order-1
		next(down)
	case at == n:
		l.Position, l.Order = labels[n-1].Position, labels[n-1].Order+1
		next(up)
	default:
		a, b := &labels[at-1], &labels[at]
		l.Position, l.Order = a.Position, (a.Order+b.Order)/2
		share := gapShare(labels, at)
		next(func(p float64) float64 { return p + (b.Position-p)*share })
		if l.Position == a.Position || l.Position == b.Position {
			return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "there is no room for another label between \"%s\" and \"%s\"", a.Name, b.Name)
		}
		if l.Order == a.Order || l.Order == b.Order {
			for i := range labels {
				labels[i].Order = float32(i + 1)
			}
			l.Order = (a.Order + b.Order) / 2
		}
	}
	return slices.Insert(labels, at, l), nil
}

// gapShare returns how far between the positions of its two neighbours a new enum label is placed, as a fraction.
// Always choosing the middle would exhaust a float64 after 52 insertions at one spot. So if labels have repeatedly been
// added before or after the same one, the new label stays close to the last, and leaves most of the gap for the next.
func gapShare(labels []types.Label, at int) float64 {
	rising, falling := 0, 0
	for i := at - 1; i > 0 && labels[i].OID > max(labels[i-1].OID, labels[at].OID); i-- {
		rising++
	}
	for i := at; i+1 < len(labels) && labels[i].OID > max(labels[i+1].OID, labels[at-1].OID); i++ {
		falling++
	}
	if falling > 2 {
		return 1 - 1/float64(falling)
	}
	return 1 / float64(max(rising, 2))
}

// changeType locks a type, checks its ownership, and replaces it by a changed copy.
func (x typeDDL) changeType(oid types.OID, fn func(*desc.Type) error) error {
	t, err := x.lockType(oid, kv.ShareRowExclusive)
	if err != nil {
		return err
	}
	if err := x.checkOwner(t.ID()); err != nil {
		return err
	}
	t = t.Clone()
	if err := fn(t); err != nil {
		return err
	}
	return x.Writer.Put(x.Context, t)
}

func (x typeDDL) renameType(u *logical.Rename) error {
	return x.changeType(u.Object.OID, func(t *desc.Type) error {
		if err := x.claimTypeName(t.Schema, u.New); err != nil {
			return err
		}
		t.Name = u.New
		return nil
	})
}

func (x typeDDL) moveType(u *logical.SetSchema) error {
	return x.changeType(u.Object.OID, func(t *desc.Type) error {
		if t.Schema == u.Schema {
			return nil
		}
		if err := x.claimTypeName(u.Schema, t.Name); err != nil {
			return pgerr.Newf(pgerr.DuplicateObject, "type \"%s\" already exists in schema \"%s\"", t.Name, x.Writer.Snapshot().Schema(u.Schema).Name)
		}
		t.Schema = u.Schema
		return nil
	})
}

func (x typeDDL) setTypeOwner(t *desc.Type, owner types.OID) error {
	if err := x.mayChangeOwner(owner, t.Schema); err != nil {
		return err
	}
	return x.changeType(t.OID, func(t *desc.Type) error { return x.reownType(t, owner) })
}

// reownType sets the owner of a type, and transfers the old owner's entries in its ACL.
func (x typeDDL) reownType(t *desc.Type, owner types.OID) error {
	from := t.Owner
	t.Owner = owner
	return x.grants().reownGrants(t.ID(), from, owner)
}
