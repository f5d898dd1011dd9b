package object

import (
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

// The privileges on objects.
const (
	selectPrivilege = "SELECT" // to see and dump it
	usagePrivilege  = "USAGE"  // to run, pause and resume it
)

// hasGrants reports whether this package keeps the kind's privileges. The others have those of their relations.
func (k *Kind) hasGrants() bool {
	return k.Root.Owner != "" && !k.Internal && !k.PlainDump && k.Root.Class != ext.LocalState && len(k.root().key()) == 1
}

func (k *Kind) grantsTable() ext.ObjectTable {
	return k.supportTable("grants", ext.DefinitionState)
}

func (o *Object) grants() []row {
	grants := o.Kind.table(o.Kind.grantsTable().Name)
	return slices.DeleteFunc(slices.Clone(o.parts), func(r row) bool { return r.table != grants })
}

func (o *Object) granted(role types.OID, wanted string) bool {
	return slices.ContainsFunc(o.grants(), func(r row) bool {
		grantee, named := r.values["grantee"]
		return r.values["privilege"] == wanted && (!named || privilege.Inherits(o.Kind.catalog, role, oidOf(grantee)))
	})
}

// Operation wraps a function that runs, pauses or resumes the object that its first argument names. If that refuses the current role
// before it has done anything, and the role has USAGE on the object, it runs again as the owner.
func Operation(kind string, run func(ext.Session, ext.Row) (any, error)) func(ext.Session, ext.Row) (any, error) {
	return func(s ext.Session, args ext.Row) (result any, err error) {
		if result, err = run(s, args); !pgerr.Is(err, pgerr.InsufficientPrivilege) {
			return result, err
		}
		if o, _ := find(s, kind, args.Text(0)); o != nil && o.checkOwner(s) != nil && o.Kind.catalog.Role(o.Owner) != nil && o.granted(s.User().OID, usagePrivilege) {
			err = s.As(o.Owner, func() (err error) { result, err = run(s, args); return err })
		}
		return result, err
	}
}

// Visible reports whether the current role may see the object's definition.
func (o *Object) Visible(s ext.Session) bool {
	return privilege.Inherits(o.Kind.catalog, s.User().OID, o.Owner) || o.granted(s.User().OID, selectPrivilege) || o.checkOwner(s) == nil
}

// ActsAs reports whether a role gains nothing by running code as another.
func ActsAs(c catalog.Snapshot, role, owner types.OID) bool {
	return role == owner || privilege.Superuser(c, role) || privilege.Inherits(c, role, owner) && privilege.CanSet(c, role, owner) && !privilege.Masked(c, role)
}

func ownsDatabase(s ext.Session, c catalog.Snapshot) bool {
	return privilege.Inherits(c, s.User().OID, c.Get(desc.ClassDatabase, s.Database().OID).(*desc.Database).Owner)
}

// checkOwner requires the right to change an object. One without an owner is also the database owner's, if that may create it.
func (o *Object) checkOwner(s ext.Session) error {
	k := o.Kind
	if ActsAs(k.catalog, s.User().OID, o.Owner) || k.Root.Owner == "" && k.Root.References == nil && ownsDatabase(s, k.catalog) && k.checkCreator(s) == nil {
		return nil
	}
	return pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of %s", o)
}

func (o *Object) checkDrop(s ext.Session) error {
	if err := o.checkOwner(s); err != nil || o.Kind.Merge != ext.MergeRefused {
		return err
	}
	return pgerr.Newf(pgerr.WrongObjectType, "only its own function can end %s", indefinite(o.Kind.Name))
}

func (k *Kind) checkCreator(s ext.Session) error {
	if s.Superuser() {
		return nil
	}
	schema, name, _ := strings.Cut(k.Creator, ".")
	rows, err := s.System(`SELECT 1 FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace JOIN pg_roles r ON r.oid = proowner
		WHERE proname = $2 AND ($1 IN (nspname, '') OR $1 = 'datapunk' AND nspname = 'pg_datapunk') AND rolsuper AND has_function_privilege($3::oid, p.oid, 'EXECUTE')
			AND has_schema_privilege($3::oid, n.oid, 'USAGE')`, schema, name, s.User().OID)
	if rows == nil && err == nil {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to create %s", indefinite(k.Name))
	}
	return err
}

// checkNew keeps O3 for an object that is about to be written.
func (o *Object) checkNew(s ext.Session) error {
	if o.Kind.Is != nil && !o.Kind.Is(o.Row) {
		return o.Kind.invalid("It describes an object of another kind.")
	} else if err := o.checkOwner(s); err != nil || s.Superuser() {
		return err
	}
	for _, ref := range o.Kind.Root.References {
		for _, m := range o.resolve(o.Kind.catalog, ref, o.Row) {
			if r := o.Kind.catalog.Relation(m.ID.OID); ref.Owned && r != nil {
				if err := privilege.Relation(r).Owned(o.Kind.catalog, s.User().OID); err != nil {
					return err
				}
			}
		}
	}
	if o.Kind.Creator == "" && o.Kind.Root.Owner == "" {
		return nil // it is a part of the role's relation
	}
	return o.Kind.checkCreator(s)
}

// readsAllData reports whether a role can read every row of the database, so that objects' state shows it nothing new.
func readsAllData(c catalog.Snapshot, role types.OID) bool {
	for o := range c.All(desc.ClassRelation) {
		if r := o.(*desc.Relation); !privilege.Internal(c, r.OID) && privilege.Secured(c, role, r, false) {
			return false
		}
	}
	return privilege.Inherits(c, role, privilege.ReadAllData) && !privilege.Masked(c, role)
}

// setGrant grants or revokes a privilege. The arguments are those of datapunk.grant_object.
func setGrant(s ext.Session, args ext.Row, wanted bool) error {
	o, err := findOwned(s, args)
	if err != nil {
		return err
	}
	k, name := o.Kind, strings.ToUpper(args.Text(2))
	grant := row{k.table(k.grantsTable().Name), ext.Record{"object": o.Row[k.root().key()[0]], "privilege": name}}
	switch {
	case !k.hasGrants() || name != selectPrivilege && (name != usagePrivilege || !k.Operable):
		return pgerr.Newf(pgerr.InvalidGrantOperation, "invalid privilege type %s for %s", name, indefinite(k.Name))
	case grant.table == nil:
		return pgerr.Newf(pgerr.FeatureNotSupported, "privileges on %s cannot be used until all nodes are upgraded", indefinite(k.Name))
	case !strings.EqualFold(args.Text(3), "public"):
		role, err := roleNamed(k.catalog, args.Text(3))
		if err != nil {
			return err
		}
		grant.values["grantee"] = fmt.Sprint(role)
	}
	if err := grant.delete(s); err != nil || !wanted {
		return err
	}
	return grant.insert(s)
}

func roleNamed(c catalog.Snapshot, name string) (types.OID, error) {
	if role := named(c, desc.ClassRole, name); role.OID != 0 {
		return role.OID, nil
	}
	return 0, pgerr.Newf(pgerr.UndefinedObject, "role \"%s\" does not exist", name)
}
