package ddl

import (
	"maps"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
)

// extensionDDL maintains the members of extensions and their privileges.
type extensionDDL struct{ authorizer }

// AddExtension stores a new extension. Its members are recorded after its script has run.
func (x *Executor) AddExtension(e *desc.Extension, comment string) error {
	var err error
	if e.OID == 0 {
		if e.OID, err = x.Writer.NewOID(x.Context); err != nil {
			return err
		}
	}
	if err := x.Writer.Put(x.Context, e); err != nil || comment == "" {
		return err
	}
	return x.Writer.Put(x.Context, &desc.Comment{On: e.ID(), Text: comment})
}

// AddBuiltinExtension creates an extension that has no script, with the built-in functions that are listed for it.
func (x *Executor) AddBuiltinExtension(schema types.OID, a *system.Available) error {
	j := x.authorizer()
	if err := j.mayCreate(schema); err != nil {
		return err
	}
	e := &desc.Extension{Name: a.Name, Owner: x.User, Schema: schema, Version: a.Version}
	if err := x.AddExtension(e, a.Comment); err != nil {
		return err
	}
	for _, a := range function.ExtensionFunctions(e.Name) {
		f := &desc.Function{Name: a.Name, Schema: schema, Owner: x.User, Language: system.Named(desc.ClassLanguage, "c"), Return: a.Return, Set: a.Set, Strict: a.Strict,
			Parallel: a.Parallel, Cost: 1, Source: a.Source, Extension: e.OID}
		if a.Volatility != 'v' {
			f.Volatility = a.Volatility
		}
		if a.Set {
			f.Rows = 1000
		}
		for i, t := range a.Args {
			arg := desc.Argument{Type: t}
			if a.Names != nil {
				arg.Name = a.Names[i]
			}
			if a.Modes != "" && a.Modes[i] != 'i' {
				arg.Mode = a.Modes[i]
			}
			f.Args = append(f.Args, arg)
		}
		taken, err := j.claimName(f.Lookup())
		if err != nil {
			return err
		}
		if taken {
			return pgerr.Newf(pgerr.DuplicateFunction, "function \"%s\" already exists with same argument types", f.Name)
		}
		if err := j.functions().addFunction(f); err != nil {
			return err
		}
	}
	return nil
}

// ChangeExtension replaces an extension by a changed copy.
func (x *Executor) ChangeExtension(oid types.OID, fn func(*desc.Extension) error) error {
	return x.editor().changeExtension(oid, fn)
}

// An extension's script must not adopt existing objects, since another user may have planted them for the installer to
// run or read. These constants are the DETAIL of the errors for CREATE OR REPLACE and for CREATE ... IF NOT EXISTS.
const (
	replaceOthers = "An extension is not allowed to replace an object that it does not own."
	skipOthers    = "An extension may only use CREATE ... IF NOT EXISTS to skip object creation if the conflicting object is one that it already owns."
)

// changeMembers runs ALTER EXTENSION ... ADD or DROP.
func (x extensionDDL) changeMembers(u *logical.ChangeMembers) error {
	snapshot := x.Writer.Snapshot()
	e, _ := snapshot.Find(desc.Lookup{Class: desc.ClassExtension, Name: u.Extension}).(*desc.Extension)
	if e == nil {
		return ErrChanged
	}
	if err := x.checkOwner(e.ID()); err != nil {
		return err
	}
	if u.Member.OID >= desc.FirstUser && u.Member.Class != desc.ClassCast {
		if err := x.checkOwner(u.Member); err != nil {
			return err
		}
	}
	what := x.describe(dropTarget{id: u.Member})
	of := system.ExtensionOf(snapshot, u.Member)
	switch {
	case u.Drop && (of == nil || of.OID != e.OID):
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "%s is not a member of extension \"%s\"", what, e.Name)
	case !u.Drop && of != nil:
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "%s is already a member of extension \"%s\"", what, of.Name)
	case !u.Drop && u.Member.Class == desc.ClassSchema && u.Member.OID == e.Schema:
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "cannot add schema \"%s\" to extension \"%s\" because the schema contains the extension",
			snapshot.Schema(e.Schema).Name, e.Name)
	}
	if f, ok := snapshot.Get(u.Member.Class, u.Member.OID).(*desc.Function); ok && f.Extension != 0 {
		return pgerr.Unsupported("taking %s from extension \"%s\"", what, e.Name)
	}
	return x.changeExtension(e.OID, func(e *desc.Extension) error {
		if !u.Drop {
			e.Members = append(e.Members, u.Member)
			x.recordInitialPrivileges(e, u.Member)
			return nil
		}
		e.Members = slices.DeleteFunc(e.Members, func(id desc.ID) bool { return id == u.Member })
		e.Tables = slices.DeleteFunc(e.Tables, func(t desc.DumpedTable) bool { return t.Relation == u.Member.OID })
		forgetInitial(e, u.Member)
		return nil
	})
}

// followExtension runs ALTER ... [NO] DEPENDS ON EXTENSION for a function, index, trigger or materialized view.
func (x extensionDDL) followExtension(u *logical.FollowExtension) error {
	if err := x.lockToFollow(u); err != nil {
		return err
	}
	e := x.Writer.Snapshot().Find(desc.Lookup{Class: desc.ClassExtension, Name: u.Extension})
	if e == nil {
		return pgerr.Newf(pgerr.UndefinedObject, "extension \"%s\" does not exist", u.Extension)
	}
	if err := x.lockObject(e.ID(), kv.AccessShare); err != nil {
		return err
	}
	if x.object(e.ID()) == nil {
		return ErrChanged
	}
	need := desc.Need{On: e.ID(), Kind: desc.Follows}
	changed := func(list []desc.Need) []desc.Need {
		if list = slices.DeleteFunc(list, func(n desc.Need) bool { return n == need }); u.No {
			return list
		}
		return append(list, need)
	}
	switch o := x.object(u.Object).(type) {
	case *desc.Function:
		return x.functions().changeFunction(o.ID(), func(f *desc.Function) error {
			f.Depends = changed(f.Depends)
			return nil
		})
	case *desc.TriggerDef:
		return x.changeTrigger(o.OID, func(t *desc.TriggerDef) { t.Depends = changed(t.Depends) })
	case *desc.Relation:
		if o.OID >= desc.FirstUser {
			return x.changeRelation(o.OID, func(r *desc.Relation) { r.Depends = changed(r.Depends) })
		}
	}
	return x.unchangeableError(u.Object)
}

// lockToFollow checks that the user owns the object of DEPENDS ON EXTENSION, and locks its relation if it has one.
func (x extensionDDL) lockToFollow(u *logical.FollowExtension) error {
	switch o := x.object(u.Object).(type) {
	case *desc.TriggerDef:
		if err := x.checkOwnerForDrop(x.Writer.Snapshot().Relation(o.Table)); err != nil {
			return err
		}
		return x.lock(o.Table, kv.AccessExclusive)
	case *desc.Relation:
		if err := x.checkRelationOwner(o); err != nil {
			return err
		}
		return x.lock(o.OID, kv.AccessExclusive)
	case *desc.Function:
		return x.checkOwnerAs(u.Object, u.What, u.Called)
	}
	return x.unchangeableError(u.Object)
}

// recordInitialPrivileges records the current ACLs of a member and its columns for pg_init_privs.
func (x extensionDDL) recordInitialPrivileges(e *desc.Extension, id desc.ID) {
	forgetInitial(e, id)
	note := func(column int16, grants []desc.Grant) {
		if grants != nil && (column == 0 || len(grants) > 0) {
			e.Initial = append(e.Initial, desc.InitialGrants{On: desc.ID{Class: id.Class, OID: id.OID, Sub: column}, Grants: grants})
		}
	}
	switch o := x.Writer.Snapshot().Get(id.Class, id.OID).(type) {
	case *desc.Relation:
		note(0, o.Grants)
		for i := range o.Columns {
			note(int16(i+1), o.Columns[i].Grants)
		}
	case *desc.Schema:
		note(0, o.Grants)
	case desc.PlainObject:
		note(0, o.Common().Grants)
	case *desc.Function, *desc.Type:
		note(0, system.GrantsOn(x.Writer.Snapshot(), id))
	}
}

func forgetInitial(e *desc.Extension, id desc.ID) {
	e.Initial = slices.DeleteFunc(e.Initial, func(g desc.InitialGrants) bool { return g.On.Class == id.Class && g.On.OID == id.OID })
}

// moveExtension moves all members of an extension to another schema.
func (x extensionDDL) moveExtension(u *logical.SetSchema) error {
	snapshot := x.Writer.Snapshot()
	e, _ := snapshot.Get(desc.ClassExtension, u.Object.OID).(*desc.Extension)
	if e == nil {
		return ErrChanged
	}
	if err := x.checkOwner(e.ID()); err != nil {
		return err
	}
	if err := x.mayCreate(u.Schema); err != nil {
		return err
	}
	switch {
	case slices.Contains(e.Members, desc.ID{Class: desc.ClassSchema, OID: u.Schema}):
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "cannot move extension \"%s\" into schema \"%s\" because the extension contains the schema", e.Name, snapshot.Schema(u.Schema).Name)
	case e.Schema == u.Schema:
		return nil
	case e.Settled || e.OID == system.PLpgSQL:
		return pgerr.Newf(pgerr.FeatureNotSupported, "extension \"%s\" does not support SET SCHEMA", e.Name)
	}
	for o := range snapshot.All(desc.ClassExtension) {
		if other := o.(*desc.Extension); slices.Contains(other.Requires, e.OID) && slices.Contains(other.NoRelocate, e.Name) {
			return pgerr.Newf(pgerr.FeatureNotSupported, `cannot SET SCHEMA of extension "%s" because other extensions prevent it`, e.Name).
				WithDetail(`Extension "%s" requests no relocation of extension "%s".`, other.Name, e.Name)
		}
	}
	for _, id := range system.MembersOf(snapshot, e) {
		switch o := x.Writer.Snapshot().Get(id.Class, id.OID).(type) {
		case nil, *desc.Cast, *desc.Schema, desc.PlainObject:
			continue // not in a schema
		case *desc.Relation:
			if o.Schema == u.Schema || o.Owned != nil {
				continue // moved with its table
			}
		}
		if schema := schemaOf(x.Writer.Snapshot().Get(id.Class, id.OID)); schema != 0 && schema != e.Schema {
			return pgerr.Newf(pgerr.FeatureNotSupported, "extension \"%s\" does not support SET SCHEMA", e.Name).
				WithDetail("%s is not in the extension's schema \"%s\"", x.describe(dropTarget{id: id}), snapshot.Schema(e.Schema).Name)
		}
		if err := x.renames().setSchema(&logical.SetSchema{Object: id, Schema: u.Schema}); err != nil {
			return err
		}
	}
	return x.changeExtension(e.OID, func(e *desc.Extension) error {
		e.Schema = u.Schema
		return nil
	})
}

// schemaOf returns the schema that contains an object, or 0.
func schemaOf(o desc.Object) types.OID {
	for _, n := range o.Needs() {
		if n.On.Class == desc.ClassSchema {
			return n.On.OID
		}
	}
	return 0
}

// builtinOperatorClasses returns the operator classes of an extension that are compiled into the server instead of
// being stored in the catalog (those of btree_gist), in descending OID order.
func builtinOperatorClasses(e *desc.Extension) []desc.ID {
	var list []desc.ID
	if e.Name == system.BtreeGist {
		for _, class := range slices.Backward(slices.Sorted(maps.Keys(system.ExtendedClasses()))) {
			list = append(list, desc.ID{Class: desc.ClassOpClass, OID: class})
		}
	}
	return list
}
