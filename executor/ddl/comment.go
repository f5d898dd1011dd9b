package ddl

import (
	"maps"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/logical"
	"datapunk/types"
)

// commentDDL runs COMMENT and SECURITY LABEL.
type commentDDL struct{ authorizer }

// comment runs COMMENT ON.
func (x commentDDL) comment(u *logical.Comment) error {
	if u.On.OID == 0 {
		// The object has no OID to attach a comment to: it is a missing database.
		return nil
	}
	record := x.recordedID
	if u.NotNull {
		record = x.recordedNotNull
	}
	on, err := record(u.On)
	if err != nil {
		return err
	}
	u = &logical.Comment{What: u.What, On: on, Text: u.Text}
	c, err := x.commentToChange(u)
	if err != nil {
		return err
	}
	if c.Text = ""; u.Text != nil {
		c.Text = *u.Text
	}
	if _, builtin := system.Comment(u.On); c.Text == "" && len(c.Labels) == 0 && !builtin {
		// Delete an empty comment, unless the object has a built-in one, which the stored empty comment must hide.
		return x.deleteComment(u.On)
	}
	return x.Writer.Put(x.Context, c)
}

// securityLabel sets or removes a label, which is stored with the object's comment.
func (x commentDDL) securityLabel(u *logical.SecurityLabel) error {
	c, err := x.commentToChange(&u.Comment)
	if err != nil {
		return err
	}
	if err := x.CheckLabel(u.Provider, u.On, u.Text); err != nil {
		return err
	}
	if u.Text != nil {
		c.Labels[u.Provider] = *u.Text
	} else if delete(c.Labels, u.Provider); len(c.Labels) == 0 && c.Text == builtinComment(u.On) {
		return x.deleteComment(u.On)
	}
	return x.Writer.Put(x.Context, c)
}

// builtinComment returns the comment that an object has while none is stored.
func builtinComment(on desc.ID) string {
	text, _ := system.Comment(on)
	if on.Class == desc.ClassDatabase {
		text, _ = system.DatabaseComment(on.OID)
	}
	return text
}

// commentToChange checks that the user owns an object, locks the object's comment and security labels, and returns a
// copy of them for the caller to modify.
func (x commentDDL) commentToChange(u *logical.Comment) (*desc.Comment, error) {
	if err := x.lockToComment(u.On); err != nil {
		return nil, err
	}
	owners, what, err := x.commentOwners(u)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(owners, x.isOwner) && !x.controls(u.On) {
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of %s", what)
	}
	if err := x.Writer.Lock(x.Context, desc.CommentID(u.On)); err != nil {
		return nil, err
	}
	c := &desc.Comment{On: u.On, Labels: map[string]string{}}
	if old := x.Writer.Snapshot().Comment(u.On); old != nil {
		c.Text = old.Text
		maps.Copy(c.Labels, old.Labels)
	} else {
		c.Text = builtinComment(u.On)
	}
	return c, nil
}

// lockToComment locks an object, or the table that it is a part of.
func (x commentDDL) lockToComment(on desc.ID) error {
	switch o := x.Writer.Snapshot().Get(on.Class, on.OID).(type) {
	case *desc.TriggerDef:
		return x.lock(o.Table, kv.AccessShare)
	case nil:
		if r := x.Writer.Snapshot().OwningRelation(on.OID); r != nil && on.Class != desc.ClassLargeObject {
			return x.lock(r.OID, kv.AccessShare)
		}
		return nil
	}
	return x.lockObject(desc.ID{Class: on.Class, OID: on.OID}, kv.ShareUpdateExclusive)
}

// commentOwners returns the roles that may comment on an object, and the object's description for the error.
func (x commentDDL) commentOwners(u *logical.Comment) (owners []types.OID, what string, err error) {
	snapshot := x.Writer.Snapshot()
	of := func(owner types.OID, what string) ([]types.OID, string, error) { return []types.OID{owner}, what, nil }
	ofType := func(oid types.OID) ([]types.OID, string, error) {
		t := snapshot.Type(oid)
		return of(t.Owner, "type "+x.typeName(t))
	}
	switch u.On.Class {
	case desc.ClassLargeObject:
		head, err := x.largeObjects(x.Database).Lock(x.Context, u.On.OID)
		if err != nil {
			return nil, "", err
		}
		return of(head.Owner, "large object "+oidText(u.On.OID))
	case desc.ClassConstraint, desc.ClassRewrite, desc.ClassPolicy:
		if r := snapshot.OwningRelation(u.On.OID); r != nil {
			return of(r.Owner, "relation "+r.Name)
		}
		if t := system.DomainOf(snapshot, u.On.OID); t != nil {
			return ofType(t.OID)
		}
	case desc.ClassType:
		return ofType(u.On.OID)
	case desc.ClassCast:
		var source, target types.OID
		if c, ok := snapshot.Get(u.On.Class, u.On.OID).(*desc.Cast); ok {
			source, target = c.Source, c.Target
		}
		for _, c := range types.Casts() {
			if c.OID == u.On.OID {
				source, target = c.Source, c.Target
			}
		}
		if source == 0 { // the cast from a range to its multirange
			break
		}
		owners, from, _ := ofType(source)
		others, to, _ := ofType(target)
		return append(owners, others...), from + " or " + to, nil
	case desc.ClassAccessMethod, desc.ClassTSParser, desc.ClassTSTemplate:
		if !x.currentRole().Superuser {
			return nil, "", pgerr.New(pgerr.InsufficientPrivilege, "must be superuser")
		}
	}
	switch o := snapshot.Get(u.On.Class, u.On.OID).(type) {
	case *desc.Relation:
		if u.On.Sub != 0 {
			return of(o.Owner, "relation "+o.Name)
		}
		return of(o.Owner, relationKindNames[o.Kind]+" "+o.Name)
	case *desc.TriggerDef:
		r := snapshot.Relation(o.Table)
		return of(r.Owner, "relation "+r.Name)
	case *desc.Role:
		if err := x.roles().mayCommentOnRole(o); err != nil {
			return nil, "", err
		}
		return of(x.User, "")
	case *desc.Schema:
		return of(o.Owner, u.What)
	case *desc.Database:
		return of(o.Owner, u.What)
	case *desc.Extension:
		return of(o.Owner, u.What)
	case *desc.Function:
		return of(o.Owner, u.What)
	case *desc.Operator:
		return of(o.Owner, u.What)
	case *desc.OperatorFamily:
		return of(o.Owner, u.What)
	case *desc.OperatorClass:
		return of(o.Owner, u.What)
	case desc.PlacedObject:
		return of(o.Place().Owner, u.What)
	case desc.PlainObject:
		return of(o.Common().Owner, u.What)
	}
	return of(desc.Superuser, u.What)
}
