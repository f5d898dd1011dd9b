package ddl

import (
	"cmp"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// plainWords are the kinds of object of one form (desc.Plain).
var plainWords = map[types.OID]string{desc.ClassEventTrigger: "event trigger", desc.ClassPublication: "publication", desc.ClassSubscription: "subscription",
	desc.ClassForeignWrapper: "foreign-data wrapper", desc.ClassForeignServer: "server", desc.ClassTablespace: "tablespace", desc.ClassAccessMethod: "access method"}

func (x *Executor) createPlain(u *logical.CreatePlain) error {
	o := u.Object.Copy()
	taken, err := x.claim(o.Lookup())
	if err != nil {
		return err
	}
	if taken && u.IfNotExists {
		x.notice(pgerr.DuplicateObject, "%s \"%s\" already exists, skipping", plainWords[o.ID().Class], o.Common().Name)
		return nil
	}
	if taken {
		return pgerr.Newf(pgerr.DuplicateObject, "%s \"%s\" already exists", plainWords[o.ID().Class], o.Common().Name)
	}
	p := o.Common()
	if p.OID, err = x.Writer.NewOID(x.Context); err != nil {
		return err
	}
	p.Owner = x.User
	if err := x.validObject(o); err != nil {
		return err
	}
	if err := x.Writer.Put(x.Context, o); err != nil {
		return err
	}
	if u.Parts != nil {
		for _, part := range u.Parts(o) {
			if err := x.Writer.Put(x.Context, part); err != nil {
				return err
			}
		}
	}
	if u.Done != nil {
		u.Done()
	}
	return nil
}

// changePlain replaces such an object of the user's by a changed copy, whose name must be free if it is another.
func (x *Executor) changePlain(id desc.ID, fn func(desc.PlainObject) error) error {
	old, ok := x.Writer.Snapshot().Get(id.Class, id.OID).(desc.PlainObject)
	if !ok {
		return x.unchangeable(id)
	}
	if err := x.owned(id); err != nil {
		return err
	}
	o := old.Copy()
	if err := fn(o); err != nil {
		return err
	}
	if o.Lookup() != old.Lookup() {
		if s, ok := o.(*desc.Subscription); ok && x.follows(compat.SubscriptionOwners) {
			if err := cmp.Or(x.mayCreateSchema(), privilege.CheckPasswordOption(x.Writer.Snapshot(), x.User, s)); err != nil {
				return err
			}
		}
		taken, err := x.claim(o.Lookup())
		if err != nil {
			return err
		}
		if taken {
			return pgerr.Newf(pgerr.DuplicateObject, "%s \"%s\" already exists", plainWords[id.Class], o.Common().Name)
		}
	}
	return x.Writer.Put(x.Context, o)
}

// givePlain gives one to another role, who must be a superuser for what superusers alone may make.
func (x *Executor) givePlain(id desc.ID, to types.OID) error {
	return x.changePlain(id, func(o desc.PlainObject) error {
		if p, ok := o.(*desc.Publication); ok {
			p.Owner = to
			return x.mayPublish(p, to)
		}
		o.Common().Grants = privilege.Reowned(slices.Clone(o.Common().Grants), o.Common().Owner, to)
		if t, ok := o.(*desc.Tablespace); ok {
			t.Owner = to
			return x.mayBe(to)
		}
		if s, ok := o.(*desc.ForeignServer); ok {
			return x.giveServer(s, to)
		}
		if s, ok := o.(*desc.Subscription); ok && (s.PasswordRequired || x.follows(compat.SubscriptionOwners)) {
			s.Owner = to
			return cmp.Or(privilege.CheckPasswordOption(x.Writer.Snapshot(), x.User, s), x.mayBe(to), x.mayCreateSchema())
		}
		if !privilege.Superuser(x.Writer.Snapshot(), to) {
			word := plainWords[id.Class]
			return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to change owner of %s \"%s\"", word, o.Common().Name).
				WithHint("The owner of %s %s must be a superuser.", article(word), word)
		}
		o.Common().Owner = to
		return nil
	})
}

// giveServer gives a foreign server to another role, who may use its wrapper.
func (x *Executor) giveServer(s *desc.ForeignServer, to types.OID) error {
	if s.Owner = to; x.me().Superuser {
		return nil
	}
	if err := x.mayBe(to); err != nil {
		return err
	}
	snapshot := x.Writer.Snapshot()
	return privilege.Plain(snapshot.Get(desc.ClassForeignWrapper, s.Wrapper).(desc.PlainObject)).Allows(snapshot, to, desc.Usage)
}

// plainObjects are all of them.
func (x *Executor) plainObjects() []desc.PlainObject {
	var list []desc.PlainObject
	for class := range plainWords {
		for o := range x.Writer.Snapshot().All(class) {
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
