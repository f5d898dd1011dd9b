package ddl

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/types"
)

// authorizer checks the privileges of the current user.
type authorizer struct {
	describer
	*pending
}

// These are the privileges that DDL requires for every kind of object:
//
//	CREATE      CREATE on the schema
//	ALTER       ownership
//	RENAME      also CREATE on the schema
//	SET SCHEMA  also CREATE on the new schema (checked first, except for relations)
//	OWNER TO    also SET ROLE to the new owner, who needs CREATE on the schema
//	DROP        ownership of the object or of its schema

// securable returns the owner of an object, and its kind and name for errors.
func (x authorizer) securable(id desc.ID) privilege.Object {
	snapshot := x.Writer.Snapshot()
	of := func(word, name string, owner types.OID) privilege.Object {
		return privilege.Object{Word: word, Name: name, Owner: owner}
	}
	switch o := snapshot.Get(id.Class, id.OID).(type) {
	case *desc.Relation:
		if o.Kind == desc.CompositeRel {
			return of("type", x.typeNamed(o.RowType), o.Owner)
		}
		return privilege.Relation(o)
	case *desc.Schema:
		return privilege.Schema(o)
	case *desc.Database:
		return privilege.Database(o)
	case *desc.Type:
		return of("type", x.typeNamed(o.OID), o.Owner)
	case *desc.Function:
		return of("function", o.Name, o.Owner)
	case *desc.Operator:
		return of("operator", o.Name, o.Owner)
	case *desc.OperatorClass, *desc.OperatorFamily:
		word, f := classOf(o)
		return of(word, f.Name, f.Owner)
	case desc.PlacedObject:
		return of(schemaObjectKinds[id.Class], o.Place().Name, o.Place().Owner)
	case *desc.Extension:
		return of("extension", o.Name, o.Owner)
	case *desc.ForeignServer:
		return of("foreign server", o.Name, o.Owner)
	case desc.PlainObject:
		return of(globalObjectKinds[id.Class], o.Common().Name, o.Common().Owner)
	}
	switch id.Class {
	case desc.ClassType:
		return of("type", x.typeNamed(id.OID), desc.Superuser)
	case desc.ClassProc:
		return of("function", x.Env.Functions.Func(id.OID).Name, system.OwnerOf(snapshot, id.OID, desc.Superuser))
	case desc.ClassOperator:
		return of("operator", x.Env.Functions.Operator(id.OID).Name, desc.Superuser)
	}
	o, _, _ := x.Env.Objects.Identify(id.Class, id.OID, 0)
	return of(o.Kind, strings.Trim(o.Name, `"`), desc.Superuser) // no built-in name contains quotes
}

// checkOwner returns an error unless the user has the privileges of the object's owner.
func (x authorizer) checkOwner(id desc.ID) error {
	return x.securable(id).Owned(x.Writer.Snapshot(), x.User)
}

// checkOwnerAs is like checkOwner, but its error calls the object by name, as the statement has spelled it. For a
// routine, the error also uses word, the statement's keyword, such as FUNCTION or PROCEDURE.
func (x authorizer) checkOwnerAs(id desc.ID, word, name string) error {
	o := x.securable(id)
	if o.Name = name; id.Class == desc.ClassProc {
		o.Word = strings.ToLower(word)
	}
	return o.Owned(x.Writer.Snapshot(), x.User)
}

// unchangeableError returns the error for an attempt to change an object that the catalog has no descriptor for. That
// is a permission error for a built-in object, and ErrChanged for a user's object that was dropped concurrently.
func (x authorizer) unchangeableError(id desc.ID) error {
	if id.OID >= desc.FirstUser {
		return ErrChanged
	}
	if err := x.checkOwner(id); err != nil {
		return err
	}
	o := x.securable(id)
	return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied: %s %s is the system's", o.Word, o.Name)
}

// isOwner reports whether the user is the role owner, inherits its privileges, or is a superuser.
func (x authorizer) isOwner(owner types.OID) bool {
	return privilege.Inherits(x.Writer.Snapshot(), x.User, owner)
}

// checkRelationOwner returns an error unless the user owns a relation.
func (x authorizer) checkRelationOwner(r *desc.Relation) error {
	o := privilege.Relation(r)
	if r.Kind == desc.CompositeRel {
		o.Word = "table" // as PostgreSQL calls it here
	}
	return o.Owned(x.Writer.Snapshot(), x.User)
}

// checkOwnerForDrop checks that the user owns a relation, with PostgreSQL's error wording for dropping a trigger, rule
// or policy.
func (x authorizer) checkOwnerForDrop(r *desc.Relation) error {
	o := privilege.Relation(r)
	o.Word = "relation"
	return o.Owned(x.Writer.Snapshot(), x.User)
}

// mayDrop checks that the user owns an object or its schema.
func (x authorizer) mayDrop(id desc.ID, schema types.OID, u *logical.Drop) error {
	if s := x.Writer.Snapshot().Schema(schema); s != nil && x.isOwner(s.Owner) {
		return nil
	}
	if i := slices.Index(u.Objects, id); u.Called != nil && i >= 0 {
		return x.checkOwnerAs(id, u.What, u.Called[i])
	}
	return x.checkOwner(id)
}

// mayCreate checks the CREATE privilege on a schema.
func (x authorizer) mayCreate(schema types.OID) error {
	snapshot := x.Writer.Snapshot()
	s := snapshot.Schema(schema)
	switch {
	case s == nil:
		return pgerr.Internal("schema %d is gone", schema)
	case s.Temp && schema == x.Temporary:
		return nil
	}
	if err := privilege.Schema(s).Allows(snapshot, x.User, desc.Create); err != nil {
		return err
	}
	if s.Temp {
		return pgerr.New(pgerr.InvalidTableDefinition, "cannot create relations in temporary schemas of other sessions")
	}
	if s.Name == "information_schema" {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to create in schema \"%s\"", s.Name)
	}
	return nil
}

// mayReference checks the REFERENCES privilege on columns of a table. A foreign key reveals which values exist in the
// referenced table, so a user who is subject to data masking may reference only their own tables.
func (x authorizer) mayReference(r *desc.Relation, columns []int16) error {
	snapshot := x.Writer.Snapshot()
	if r.Owner != x.User {
		if err := privilege.CheckUnmasked(snapshot, x.User, "reference another role's table"); err != nil {
			return err
		}
	}
	if held, _ := privilege.Relation(r).Held(snapshot, x.User); held&desc.References != 0 {
		return nil
	}
	for _, n := range columns {
		if privilege.HasColumn(snapshot, x.User, r, n)&desc.References == 0 {
			return privilege.Relation(r).Denied()
		}
	}
	return nil
}

// mayCreateSchema checks the CREATE privilege on the database.
func (x authorizer) mayCreateSchema() error {
	d, _ := x.Writer.Snapshot().Get(desc.ClassDatabase, x.Database).(*desc.Database)
	return privilege.Database(d).Allows(x.Writer.Snapshot(), x.User, desc.Create)
}

// maySetRole checks that the user could SET ROLE to another role.
func (x authorizer) maySetRole(owner types.OID) error {
	switch snapshot := x.Writer.Snapshot(); {
	case privilege.CanSet(snapshot, x.User, owner):
		return nil
	case x.levelHas(compat.MembershipOptions) || privilege.Member(snapshot, x.User, owner):
		return pgerr.Newf(pgerr.InsufficientPrivilege, "must be able to SET ROLE \"%s\"", x.roleName(owner))
	}
	return pgerr.Newf(pgerr.InsufficientPrivilege, "must be member of role \"%s\"", x.roleName(owner))
}

// mayChangeOwner checks that the user may transfer an object in a schema to another owner.
func (x authorizer) mayChangeOwner(to, schema types.OID) error {
	snapshot := x.Writer.Snapshot()
	if privilege.Superuser(snapshot, x.User) {
		return nil
	}
	if err := x.maySetRole(to); err != nil {
		return err
	}
	if s := snapshot.Schema(schema); s != nil {
		return privilege.Schema(s).Allows(snapshot, to, desc.Create)
	}
	return nil
}

// reown sets the owner of a relation, and transfers the old owner's entries in its ACLs.
func reown(r *desc.Relation, to types.OID) {
	r.Grants = privilege.Reowned(r.Grants, r.Owner, to)
	for n := range r.Numbers() {
		if list := r.ColumnGrants(n); list != nil {
			r.SetColumnGrants(n, privilege.Reowned(slices.Clone(list), r.Owner, to))
		}
	}
	r.Owner = to
}

// creationSchema returns the schema for a new object: the session's temporary schema, or the named one after a check of
// privileges.
func (x authorizer) creationSchema(schema types.OID, temp bool) (types.OID, error) {
	if temp {
		return x.CreateTempSchema(x.Context)
	}
	return schema, x.mayCreate(schema)
}

// checkExtensionMember returns an error if a running extension script applies CREATE OR REPLACE or IF NOT EXISTS to an
// existing object that does not belong to the extension. why is the error's detail: replaceOthers or skipOthers.
func (x authorizer) checkExtensionMember(id desc.ID, why string) error {
	if x.Extension == 0 || x.Made(id) {
		return nil
	}
	snapshot := x.Writer.Snapshot()
	of := system.ExtensionOf(snapshot, id)
	if of != nil && of.OID == x.Extension {
		return nil
	}
	what := x.describe(dropTarget{id: id})
	if of != nil && why == replaceOthers {
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "%s is already a member of extension \"%s\"", what, of.Name)
	}
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "%s is not a member of extension \"%s\"", what, snapshot.Get(desc.ClassExtension, x.Extension).(*desc.Extension).Name).
		WithDetail("%s", why)
}

// skipExisting handles IF NOT EXISTS for a relation whose name is taken.
func (x authorizer) skipExisting(schema types.OID, name string) error {
	if err := x.checkExtensionMember(x.Writer.Snapshot().RelationNamed(schema, name).ID(), skipOthers); err != nil {
		return err
	}
	x.notice(pgerr.DuplicateTable, "relation \"%s\" already exists, skipping", name)
	return nil
}

// controls reports whether the user may drop or comment on the extension id without owning it. The database's owner may
// do so for an extension that the server has installed automatically, so that they can restore a dump.
func (x authorizer) controls(id desc.ID) bool {
	e, ok := x.object(id).(*desc.Extension)
	return ok && x.Objects != nil && x.Objects.Controls(e)
}

// lockFunction locks a function and returns its latest descriptor.
func (x authorizer) lockFunction(oid types.OID, mode kv.Mode) (*desc.Function, error) {
	if err := x.lockObject(desc.ID{Class: desc.ClassProc, OID: oid}, mode); err != nil {
		return nil, err
	}
	f, _ := x.Writer.Snapshot().Get(desc.ClassProc, oid).(*desc.Function)
	if f == nil {
		return nil, x.unchangeableError(desc.ID{Class: desc.ClassProc, OID: oid})
	}
	return f, nil
}

// separateACL returns the owner and ACL of a function, type, language or built-in tablespace, whose ACL is not stored
// in a descriptor of the object.
func (x authorizer) separateACL(id desc.ID, class byte) privilege.Object {
	snapshot := x.Writer.Snapshot()
	o := privilege.Object{Class: class, Owner: desc.Superuser, Grants: system.GrantsOn(snapshot, id)}
	switch id.Class {
	case desc.ClassProc:
		o.Word = "function"
		if f, ok := snapshot.Get(id.Class, id.OID).(*desc.Function); ok {
			o.Name, o.Owner = f.Name, f.Owner
		} else {
			o.Name, o.Owner = x.Env.Functions.Func(id.OID).Name, system.OwnerOf(snapshot, id.OID, o.Owner)
		}
	case desc.ClassType:
		t := snapshot.Type(id.OID)
		o.Word, o.Name, o.Owner = "type", t.Name, t.Owner
	case desc.ClassTablespace:
		o.Word, o.Name = "tablespace", builtinTablespaceName(id.OID)
	default:
		o.Word, o.Name = "language", system.LanguageName(x.Writer.Snapshot(), id.OID)
	}
	return o
}

func (x authorizer) currentRole() *desc.Role {
	if r := x.Writer.Snapshot().Role(x.User); r != nil {
		return r
	}
	return &desc.Role{}
}

// hasCreateRole reports whether the user has CREATEROLE or is a superuser.
func (x authorizer) hasCreateRole() bool {
	me := x.currentRole()
	return me.Superuser || me.CreateRole
}

// mayActFor checks that the user has the privileges of a role, as DROP OWNED and REASSIGN OWNED require. verb ("drop"
// or "reassign") and relation ("owned by" or "to") are words for the error message.
func (x authorizer) mayActFor(role types.OID, verb, relation string) error {
	if privilege.Inherits(x.Writer.Snapshot(), x.User, role) {
		return nil
	}
	err := deniedTo("%s objects", verb)
	if x.levelHas(compat.RestrictedCreateRole) {
		return err.WithDetail("Only roles with privileges of role \"%s\" may %s objects %s it.", x.roleName(role), verb, relation)
	}
	return err
}

// tablespaceSecurable returns the owner and ACL of a tablespace.
func (x authorizer) tablespaceSecurable(space types.OID) privilege.Object {
	if t, ok := x.Writer.Snapshot().Get(desc.ClassTablespace, space).(*desc.Tablespace); ok {
		return privilege.Plain(t)
	}
	return x.separateACL(desc.ID{Class: desc.ClassTablespace, OID: space}, 't')
}

// lockType locks a type and returns its latest descriptor.
func (x authorizer) lockType(oid types.OID, mode kv.Mode) (*desc.Type, error) {
	if err := x.lockObject(desc.ID{Class: desc.ClassType, OID: oid}, mode); err != nil {
		return nil, err
	}
	t, _ := x.Writer.Snapshot().Get(desc.ClassType, oid).(*desc.Type)
	if t == nil {
		return nil, x.unchangeableError(desc.ID{Class: desc.ClassType, OID: oid})
	}
	return t, nil
}

// useTypes checks the USAGE privilege on the types of some columns, and locks the types against DROP.
func (x authorizer) useTypes(columns []desc.Column) error {
	for i := range columns {
		t := x.Writer.Snapshot().Type(columns[i].Type)
		if t != nil && t.IsArray() {
			t = t.Elem
		}
		if t == nil || columns[i].Dropped {
			continue
		}
		if !bind.MayUse(x.Writer.Snapshot(), x.User, t) {
			return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for type %s", x.typeName(t))
		}
		if t.OID < desc.FirstUser {
			continue
		}
		if t.Kind == types.Composite {
			if err := x.lock(t.Rel, kv.AccessShare); err != nil {
				return err
			}
			if x.Writer.Snapshot().Relation(t.Rel) == nil {
				return ErrChanged
			}
		} else if _, err := x.lockType(t.OID, kv.AccessShare); err != nil {
			return err
		}
	}
	return nil
}
