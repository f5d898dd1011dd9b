package ddl

import (
	"cmp"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// objectDDL creates and alters the objects that need little more than a descriptor: schemas, publications, foreign
// servers, collations, text search objects, statistics objects and the like.
type objectDDL struct{ authorizer }

// globalObjectKinds has the names, for messages, of the kinds of objects that belong to no schema and share their DDL
// code (desc.PlainObject).
var globalObjectKinds = map[types.OID]string{desc.ClassEventTrigger: "event trigger", desc.ClassPublication: "publication", desc.ClassSubscription: "subscription",
	desc.ClassForeignWrapper: "foreign-data wrapper", desc.ClassForeignServer: "server", desc.ClassTablespace: "tablespace", desc.ClassAccessMethod: "access method"}

func (x objectDDL) createGlobalObject(u *logical.CreatePlain) error {
	o := u.Object.Copy()
	taken, err := x.claimName(o.Lookup())
	if err != nil {
		return err
	}
	if taken && u.IfNotExists {
		x.notice(pgerr.DuplicateObject, "%s \"%s\" already exists, skipping", globalObjectKinds[o.ID().Class], o.Common().Name)
		return nil
	}
	if taken {
		return pgerr.Newf(pgerr.DuplicateObject, "%s \"%s\" already exists", globalObjectKinds[o.ID().Class], o.Common().Name)
	}
	p := o.Common()
	if p.OID, err = x.Writer.NewOID(x.Context); err != nil {
		return err
	}
	p.Owner = x.User
	if err := x.validateObjectOptions(o); err != nil {
		return err
	}
	if err := x.Writer.Put(x.Context, o); err != nil {
		return err
	}

	if u.Done != nil {
		u.Done()
	}
	return nil
}

// changeGlobalObject alters an object that belongs to no schema, such as a publication or foreign server. It checks
// that the user owns the object, applies fn to a copy, and stores that. A new name must be unused.
func (x objectDDL) changeGlobalObject(id desc.ID, fn func(desc.PlainObject) error) error {
	old, ok := x.Writer.Snapshot().Get(id.Class, id.OID).(desc.PlainObject)
	if !ok {
		return x.unchangeableError(id)
	}
	if err := x.checkOwner(id); err != nil {
		return err
	}
	o := old.Copy()
	if err := fn(o); err != nil {
		return err
	}
	if o.Lookup() != old.Lookup() {
		if s, ok := o.(*desc.Subscription); ok && x.levelHas(compat.SubscriptionOwners) {
			if err := cmp.Or(x.mayCreateSchema(), privilege.CheckPasswordOption(x.Writer.Snapshot(), x.User, s)); err != nil {
				return err
			}
		}
		taken, err := x.claimName(o.Lookup())
		if err != nil {
			return err
		}
		if taken {
			return pgerr.Newf(pgerr.DuplicateObject, "%s \"%s\" already exists", globalObjectKinds[id.Class], o.Common().Name)
		}
	}
	return x.Writer.Put(x.Context, o)
}

// setGlobalObjectOwner changes the owner of an object that belongs to no schema, such as a publication or event
// trigger. Kinds that only a superuser can create must stay with a superuser.
func (x objectDDL) setGlobalObjectOwner(id desc.ID, to types.OID) error {
	return x.changeGlobalObject(id, func(o desc.PlainObject) error {
		if p, ok := o.(*desc.Publication); ok {
			p.Owner = to
			return x.mayPublish(p, to)
		}
		o.Common().Grants = privilege.Reowned(slices.Clone(o.Common().Grants), o.Common().Owner, to)
		if t, ok := o.(*desc.Tablespace); ok {
			t.Owner = to
			return x.maySetRole(to)
		}
		if s, ok := o.(*desc.ForeignServer); ok {
			return x.setServerOwner(s, to)
		}
		if s, ok := o.(*desc.Subscription); ok && (s.PasswordRequired || x.levelHas(compat.SubscriptionOwners)) {
			s.Owner = to
			return cmp.Or(privilege.CheckPasswordOption(x.Writer.Snapshot(), x.User, s), x.maySetRole(to), x.mayCreateSchema())
		}
		if !privilege.Superuser(x.Writer.Snapshot(), to) {
			word := globalObjectKinds[id.Class]
			return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to change owner of %s \"%s\"", word, o.Common().Name).
				WithHint("The owner of %s %s must be a superuser.", article(word), word)
		}
		o.Common().Owner = to
		return nil
	})
}

// setServerOwner changes the owner of a foreign server. The new owner needs USAGE on its wrapper.
func (x objectDDL) setServerOwner(s *desc.ForeignServer, to types.OID) error {
	if s.Owner = to; x.currentRole().Superuser {
		return nil
	}
	if err := x.maySetRole(to); err != nil {
		return err
	}
	snapshot := x.Writer.Snapshot()
	return privilege.Plain(snapshot.Get(desc.ClassForeignWrapper, s.Wrapper).(desc.PlainObject)).Allows(snapshot, to, desc.Usage)
}

// globalObjects returns all objects of the kinds in globalObjectKinds, such as publications and foreign servers.
func globalObjects(c catalog.Snapshot) []desc.PlainObject {
	var list []desc.PlainObject
	for class := range globalObjectKinds {
		for o := range c.All(class) {
			list = append(list, o.(desc.PlainObject))
		}
	}
	return list
}

func article(word string) string {
	if word[0] == 'e' {
		return "an"
	}
	return "a"
}

func (x objectDDL) createSchema(u *logical.CreateSchema) error {
	if err := x.mayCreateSchema(); err != nil {
		return err
	}
	if err := x.maySetRole(u.Owner); err != nil {
		return err
	}
	if strings.HasPrefix(u.Name, "pg_") {
		return pgerr.Newf(pgerr.ReservedName, "unacceptable schema name \"%s\"", u.Name).
			WithDetail("The prefix \"pg_\" is reserved for system schemas.")
	}
	taken, err := x.claimName(desc.Lookup{Class: desc.ClassSchema, Name: u.Name})
	if err != nil {
		return err
	}
	if taken {
		if u.IfNotExists {
			old := x.Writer.Snapshot().Find(desc.Lookup{Class: desc.ClassSchema, Name: u.Name})
			if err := x.checkExtensionMember(old.ID(), skipOthers); err != nil {
				return err
			}
			x.notice(pgerr.DuplicateSchema, "schema \"%s\" already exists, skipping", u.Name)
			return nil
		}
		return pgerr.Newf(pgerr.DuplicateSchema, "schema \"%s\" already exists", u.Name)
	}
	oid, err := x.Writer.NewOID(x.Context)
	if err != nil {
		return err
	}
	return x.Writer.Put(x.Context, &desc.Schema{OID: oid, Name: u.Name, Owner: u.Owner, Grants: x.grants().initialGrants(u.Owner, 0, 'n')})
}
