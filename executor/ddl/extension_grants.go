package ddl

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/types"
)

// ALTER DEFAULT PRIVILEGES does not apply to the objects in which a bundled extension keeps its own state (decision
// 061). Earlier releases did apply it to them, and this file revokes the privileges that were granted that way.

// withoutPrivileges returns a copy of an ACL in which each entry has lost the privileges that lost returns for it.
// Entries that become empty are omitted. The result is never nil, which would stand for the default privileges.
func withoutPrivileges(list []desc.Grant, lost func(desc.Grant) desc.Privilege) []desc.Grant {
	kept := []desc.Grant{}
	for _, g := range list {
		g.Privileges &^= lost(g)
		if g.Options &= g.Privileges; g.Privileges != 0 {
			kept = append(kept, g)
		}
	}
	return kept
}

func grantedTo(list []desc.Grant, grantee types.OID) (held desc.Privilege) {
	for _, g := range list {
		if g.Grantee == grantee {
			held |= g.Privileges
		}
	}
	return held
}

// internalObject is a table, schema or function in which a bundled extension keeps its own state, with its owner and
// ACL.
type internalObject struct {
	privilege.Object
	id     desc.ID
	schema types.OID
	table  bool
}

func (x extensionDDL) internalObjects(e *desc.Extension) (list []internalObject) {
	for _, id := range e.Members {
		o := internalObject{id: id}
		switch d := x.Writer.Snapshot().Get(id.Class, id.OID).(type) {
		case *desc.Relation:
			o.Object, o.schema, o.table = privilege.Relation(d), d.Schema, d.Kind == desc.Table
		case *desc.Schema:
			o.Object, o.schema = privilege.Schema(d), d.OID
		case *desc.Function:
			o.Object, o.schema = x.separateACL(id, 'f'), d.Schema
		default:
			continue
		}
		if privilege.InternalSchema(e, o.schema, func(id desc.ID) bool { return slices.Contains(e.Members, id) }) {
			list = append(list, o)
		}
	}
	return list
}

// ScriptGrants returns the privileges that an extension's scripts explicitly grant to grantee on the object
// schema.name. class is the kind of object, as a key of privilege.Defaults, such as 'r' for a table.
type ScriptGrants func(class byte, schema, name string, grantee types.OID) desc.Privilege

// RevokeDefaults revokes the privileges that ALTER DEFAULT PRIVILEGES has put on an extension's internal objects, and
// returns the names of the objects that changed.
//
// An ACL entry does not record why it was granted, so that is inferred. A privilege that the extension's scripts do not
// grant is revoked if the owner's default privileges include it, if the object already had it during installation, or
// if the grantee holds it on all of the extension's tables as part of more than read-only access.
func (x *Executor) RevokeDefaults(extension types.OID, scripted ScriptGrants) (changed []string, err error) {
	j := x.authorizer()
	err = x.ChangeExtension(extension, func(e *desc.Extension) error {
		e.NoDefaultGrants = true
		for _, o := range j.extensions().internalObjects(e) {
			if err := x.Writer.Lock(x.Context, o.id); err != nil {
				return err
			}
		}
		objects := j.extensions().internalObjects(e)
		for _, o := range objects {
			schema, defaults := x.Writer.Snapshot().Schema(o.schema).Name, j.grants().initialGrants(o.Owner, o.schema, o.Class)
			initial := slices.IndexFunc(e.Initial, func(g desc.InitialGrants) bool { return g.On == o.id })
			if initial >= 0 {
				defaults = slices.Concat(defaults, e.Initial[initial].Grants)
			}
			leaked := func(g desc.Grant) desc.Privilege {
				if g.Grantee == o.Owner {
					return 0
				}
				lost := grantedTo(defaults, g.Grantee)
				if o.Class == 'r' {
					lost |= writesAll(objects, g.Grantee)
				}
				return lost &^ grantedTo(privilege.Usual(o.Class, o.Owner), g.Grantee) &^ scripted(o.Class, schema, o.Name, g.Grantee)
			}
			kept := withoutPrivileges(o.Grants, leaked)
			if slices.Equal(kept, o.Grants) {
				continue
			}
			if initial >= 0 {
				e.Initial[initial].Grants = withoutPrivileges(e.Initial[initial].Grants, leaked)
			}
			if err := j.extensions().replaceGrants(o, kept); err != nil {
				return err
			}
			changed = append(changed, o.Name)
		}
		return nil
	})
	return changed, err
}

// writesAll returns the privileges that grantee holds on every table among objects, which suggests that they came from
// default privileges. It returns 0 if that is only SELECT.
func writesAll(objects []internalObject, grantee types.OID) desc.Privilege {
	held, tables := ^desc.Privilege(0), false
	for _, o := range objects {
		if o.table {
			held, tables = held&grantedTo(o.Grants, grantee), true
		}
	}
	if !tables || held == desc.Select {
		return 0
	}
	return held
}

// replaceGrants stores an object's remaining privileges, without those that other roles have passed on.
func (x extensionDDL) replaceGrants(o internalObject, kept []desc.Grant) error {
	passedOn := func(g desc.Grant) bool { return g.Grantor != o.Owner }
	kept = slices.DeleteFunc(kept, passedOn)
	switch d := x.Writer.Snapshot().Get(o.id.Class, o.id.OID).(type) {
	case *desc.Schema:
		c := *d
		c.Grants = kept
		return x.put(&c, nil)
	case *desc.Relation:
		c := d.Clone()
		c.Grants = kept
		for n := range d.Numbers() {
			if list := d.ColumnGrants(n); slices.ContainsFunc(list, passedOn) {
				c.SetColumnGrants(n, slices.DeleteFunc(slices.Clone(list), passedOn))
			}
		}
		if err := x.put(c, nil); err != nil {
			return err
		}
		return x.disableUntrustedTriggers(d)
	}
	return x.put(&desc.ObjectGrants{On: o.id, Grants: kept, Owner: system.OwnerOf(x.Writer.Snapshot(), o.id.OID, 0)}, nil)
}

// disableUntrustedTriggers disables the triggers on an extension's internal table that another role may have planted,
// if any role besides the owner had the TRIGGER privilege. A trigger is trusted only if it has no WHEN condition and no
// arguments, and its function belongs to the table's owner or a superuser.
func (x extensionDDL) disableUntrustedTriggers(r *desc.Relation) error {
	if !slices.ContainsFunc(r.Grants, func(g desc.Grant) bool { return g.Grantee != r.Owner && g.Privileges&desc.Trigger != 0 }) {
		return nil
	}
	for _, oid := range r.Triggers {
		c := x.Writer.Snapshot()
		t := c.Get(desc.ClassTrigger, oid).(*desc.TriggerDef)
		f, _ := c.Get(desc.ClassProc, t.Function).(*desc.Function)
		if t.When == "" && len(t.Args) == 0 && f != nil && (f.Owner == r.Owner || privilege.Superuser(c, f.Owner)) {
			continue
		}
		if err := x.changeTrigger(oid, func(t *desc.TriggerDef) { t.Enabled = 'D' }); err != nil {
			return err
		}
	}
	return nil
}
