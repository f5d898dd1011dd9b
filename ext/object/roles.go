package object

import (
	"maps"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
)

// Roles implements ddl.FeatureObjects for a session.
type Roles struct{ Session ext.Session }

// eachWithRole visits the rows that may have an owner or a grantee.
func (src Source) eachWithRole(visit func(*Object, row) error) error {
	for _, k := range Kinds(src.Catalog) {
		if !slices.ContainsFunc(k.tables, (*table).namesRoles) {
			continue
		}
		c := newCursor(k, ext.LocalState)
		for c.tables = slices.DeleteFunc(c.tables, func(t *table) bool { return t != k.root() && !t.namesRoles() }); !c.done(); {
			if err := c.next(src, visit); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t *table) namesRoles() bool {
	return t.Owner != "" || slices.ContainsFunc(t.relation.Columns, func(c desc.Column) bool { return c.Type == types.OIDRegrole })
}

func (r row) ownedBy(roles ...types.OID) bool {
	return r.Owner != "" && slices.Contains(roles, r.ownerIn(r.values))
}

func (r row) grantsTo(roles []types.OID) bool {
	return slices.ContainsFunc(r.relation.Columns, func(c desc.Column) bool {
		return c.Type == types.OIDRegrole && slices.Contains(roles, oidOf(r.values[c.Name]))
	})
}

// OwnedBy implements ddl.FeatureObjects. A grant does not keep a role from being dropped: it is void then, and is not dumped.
func (x Roles) OwnedBy(c catalog.Snapshot, role types.OID) (uses []string, err error) {
	err = Source{Session: x.Session, Catalog: c}.eachWithRole(func(o *Object, r row) error {
		switch {
		case !r.ownedBy(role) || o.Kind.Internal:
		case r.table == o.Kind.root():
			uses = append(uses, "owner of "+o.String())
		default:
			uses = append(uses, "owner of a part of "+o.String())
		}
		return nil
	})
	return slices.Compact(uses), err
}

// HasKinds implements ddl.FeatureObjects.
func (Roles) HasKinds(installed *desc.Extension) bool {
	e := ext.Find(installed.Name)
	return e != nil && e.Kinds != nil
}

// Reassign implements ddl.FeatureObjects.
func (x Roles) Reassign(from []types.OID, to types.OID) error {
	src, err := Current(x.Session)
	if err != nil {
		return err
	}
	return src.eachWithRole(func(o *Object, r row) error {
		if !r.ownedBy(from...) {
			return nil
		}
		return o.giveTo(x.Session, r, to)
	})
}

// giveTo changes the owner in one of the object's rows.
func (o *Object) giveTo(s ext.Session, r row, owner types.OID) error {
	role, err := LockRole(s, owner)
	if err != nil {
		return err
	} else if !ActsAs(o.Kind.catalog, s.User().OID, owner) {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "must be able to SET ROLE \"%s\"", role.Name)
	}
	values := maps.Clone(r.values)
	if values[r.Owner] = r.ownerValue(role); r.table == o.Kind.root() {
		return o.save(s, values)
	}
	return r.update(s, values)
}

// LockRole keeps a role that is about to own an object from being dropped until the transaction ends.
func LockRole(s ext.Session, oid types.OID) (*desc.Role, error) {
	if err := s.Store().LockRelation(s.Context(), kv.ObjectID{Class: uint32(desc.ClassRole), Object: uint32(oid)}, kv.AccessShare, kv.Wait{}); err != nil {
		return nil, err
	}
	c, err := s.Catalog()
	if err != nil {
		return nil, err
	} else if role := c.Role(oid); role != nil {
		return role, nil
	}
	return nil, pgerr.Newf(pgerr.UndefinedObject, "role with OID %d does not exist", oid)
}

// DropOwned implements ddl.FeatureObjects.
func (x Roles) DropOwned(roles []types.OID) error {
	src, err := Current(x.Session)
	if err != nil {
		return err
	}
	return src.eachWithRole(func(o *Object, r row) error {
		switch {
		case r.ownedBy(roles...) && r.table == o.Kind.root():
			return o.Drop(x.Session)
		case r.ownedBy(roles...), r.grantsTo(roles) && privilege.Inherits(src.Catalog, x.Session.User().OID, o.Owner):
			return r.delete(x.Session)
		}
		return nil
	})
}

// OnDemand reports whether an extension is one that the server installs when a built-in function first needs it.
func OnDemand(extension string) bool {
	return strings.HasPrefix(extension, "datapunk_") && ext.Find(extension) != nil
}

// Controls implements ddl.FeatureObjects.
func (x Roles) Controls(e *desc.Extension) bool {
	src, err := Current(x.Session)
	if err != nil || !OnDemand(e.Name) || !ownsDatabase(x.Session, src.Catalog) {
		return false
	}
	if kinds := ext.Find(e.Name).Kinds; kinds == nil || slices.ContainsFunc(kinds, hasTransfer) { // it works for the relations of all roles
		for o := range src.Catalog.All(desc.ClassRelation) {
			if r := o.(*desc.Relation); r.OID >= desc.FirstUser && (r.Kind == desc.Table || r.Kind == desc.MatView) && r.Persistence != desc.Temp &&
				system.ExtensionOf(src.Catalog, r.ID()) == nil && !privilege.Inherits(src.Catalog, x.Session.User().OID, r.Owner) {
				return false
			}
		}
	}
	return !slices.ContainsFunc(Kinds(src.Catalog), func(k *Kind) bool {
		return k.Extension == e.Name && k.Transfer == nil && src.each(k, ext.DefinitionState, func(o *Object, _ row) error { return o.checkDrop(x.Session) }) != nil
	})
}
