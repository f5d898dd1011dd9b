package ddl

import (
	"cmp"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/types"
)

// renameDDL runs RENAME and SET SCHEMA for every kind of object.
type renameDDL struct{ authorizer }

func (x renameDDL) rename(u *logical.Rename) error {
	if u.Missing != "" {
		x.noticeSkipped(u.Missing)
		return nil
	}
	switch u.Object.Class {
	case desc.ClassSchema:
		return x.renameSchema(u)
	case desc.ClassType:
		return x.userTypes().renameType(u)
	case desc.ClassProc:
		return x.functions().renameFunction(u)
	case desc.ClassTrigger:
		return x.triggers().renameTrigger(u)
	case desc.ClassOpClass, desc.ClassOpFamily:
		return x.operators().changeClass(u.Object, func(f *desc.OperatorFamily) error {
			f.Name = u.New
			return x.mayCreate(f.Schema)
		})
	case desc.ClassTablespace:
		if x.checkOwner(u.Object) != nil {
			return x.tablespaceSecurable(u.Object.OID).Denied()
		}
		if err := checkTablespaceName(u.New); err != nil {
			return err
		}
		return x.objects().changeGlobalObject(u.Object, func(o desc.PlainObject) error {
			o.Common().Name = u.New
			return nil
		})
	case desc.ClassEventTrigger, desc.ClassPublication, desc.ClassSubscription, desc.ClassForeignWrapper, desc.ClassForeignServer:
		return x.objects().changeGlobalObject(u.Object, func(o desc.PlainObject) error {
			o.Common().Name = u.New
			return nil
		})
	case desc.ClassRelation:
	default:
		if schemaObjectKinds[u.Object.Class] == "" {
			return x.renameShared(u)
		}
		return x.objects().changeSchemaObject(u.Object, func(o desc.PlacedObject) error {
			o.Place().Name = u.New
			return x.mayCreate(o.Place().Schema)
		})
	}
	mode := kv.AccessExclusive
	if r := x.Writer.Snapshot().Relation(u.Object.OID); r != nil && r.Index != nil && u.Part == logical.Whole && u.What == "INDEX" {
		// As in PostgreSQL, renaming an index takes a lock that does not block queries.
		mode = kv.ShareUpdateExclusive
	}
	if err := x.lock(u.Object.OID, mode); err != nil {
		return err
	}
	r := x.Writer.Snapshot().Relation(u.Object.OID)
	if r == nil {
		return pgerr.Newf(pgerr.UndefinedTable, "relation with OID %d does not exist", u.Object.OID)
	}
	if err := x.checkRelationOwner(r); err != nil {
		return err
	}
	switch u.Part {
	case logical.ColumnPart:
		for _, oid := range u.Typed {
			if err := x.lock(oid, kv.AccessExclusive); err != nil {
				return err
			}
			if err := x.renameColumn(x.Writer.Snapshot().Relation(oid), u); err != nil {
				return err
			}
		}
		return x.alterations().renameRecursively(x.Writer.Snapshot().Relation(r.OID), u)
	case logical.ConstraintPart:
		return x.alterations().renameRecursively(r, u)
	}
	if err := x.mayCreate(r.Schema); err != nil {
		return err
	}
	if err := x.claimRelationName(r.Schema, u.New); err != nil {
		return err
	}
	if r.RowType != 0 {
		if err := x.claimTypeName(r.Schema, u.New); err != nil {
			return err
		}
	}
	if err := x.changeRelation(r.OID, func(r *desc.Relation) { r.Name = u.New }); err != nil {
		return err
	}
	// A constraint has the same name as its index.
	if r.Index != nil {
		t := x.Writer.Snapshot().Relation(r.Index.Table)
		for i := range t.Uniques {
			if t.Uniques[i].Index == r.OID {
				return x.changeRelation(t.OID, func(t *desc.Relation) { t.Uniques[i].Name = u.New })
			}
		}
	}
	return nil
}

func (x renameDDL) renameColumn(r *desc.Relation, u *logical.Rename) error {
	n, _ := r.Column(u.Old)
	if n == 0 {
		return pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" does not exist", u.Old)
	}
	if bind.SystemColumn(u.New) {
		return pgerr.Newf(pgerr.DuplicateColumn, "column name \"%s\" conflicts with a system column name", u.New)
	}
	if taken, _ := r.Column(u.New); taken != 0 {
		return pgerr.Newf(pgerr.DuplicateColumn, "column \"%s\" of relation \"%s\" already exists", u.New, r.Name)
	}
	published := r.Columns[n-1].Shadow && !desc.IsShadowName(u.New)
	if err := x.changeRelation(r.OID, func(r *desc.Relation) {
		setColumnName(r, n, u.New)
		if published {
			r.Columns[n-1].Shadow = false
		}
	}); err != nil {
		return err
	}
	for _, oid := range r.Indexes {
		for k, key := range x.Writer.Snapshot().Relation(oid).Index.Keys {
			if key.Column == n {
				if err := x.changeRelation(oid, func(i *desc.Relation) { i.Index.Keys[k].Name = u.New }); err != nil {
					return err
				}
			}
		}
	}
	if published {
		if err := x.alterations().convertRowTypeUsers(r); err != nil {
			return err
		}
	}
	indexes, err := x.indexes().wholeRowIndexes(r) // functions such as hstore(record) read the names of a row's columns
	if err != nil {
		return err
	}
	return x.indexes().rebuildIndexes(indexes)
}

func (x renameDDL) renameConstraint(r *desc.Relation, old, name string) error {
	for _, k := range constraintsOf(r) {
		if k.name != old {
			continue
		}
		if hasConstraint(r, name) {
			return pgerr.Newf(pgerr.DuplicateObject, "constraint \"%s\" for relation \"%s\" already exists", name, r.Name)
		}
		if k.index != 0 {
			if err := x.claimRelationName(r.Schema, name); err != nil {
				return err
			}
			if err := x.changeRelation(k.index, func(i *desc.Relation) { i.Name = name }); err != nil {
				return err
			}
		}
		return x.changeRelation(r.OID, func(r *desc.Relation) {
			for i := range r.Checks {
				if r.Checks[i].OID == k.oid {
					r.Checks[i].Name = name
				}
			}
			for i := range r.Uniques {
				if r.Uniques[i].OID == k.oid {
					r.Uniques[i].Name = name
				}
			}
			for i := range r.ForeignKeys {
				if r.ForeignKeys[i].OID == k.oid {
					r.ForeignKeys[i].Name = name
				}
			}
		})
	}
	if n := notNullNamed(r, old); n != 0 {
		if hasConstraint(r, name) || notNullNamed(r, name) != 0 {
			return pgerr.Newf(pgerr.DuplicateObject, "constraint \"%s\" for relation \"%s\" already exists", name, r.Name)
		}
		return x.changeRelation(r.OID, func(r *desc.Relation) { r.Columns[n-1].NotNullName = name })
	}
	return pgerr.Newf(pgerr.UndefinedObject, "constraint \"%s\" for table \"%s\" does not exist", old, r.Name)
}

func (x renameDDL) renameSchema(u *logical.Rename) error {
	s := x.Writer.Snapshot().Schema(u.Object.OID)
	if s == nil {
		return pgerr.Internal("schema %d is gone", u.Object.OID)
	}
	if err := cmp.Or(x.checkOwner(s.ID()), x.mayCreateSchema()); err != nil {
		return err
	}
	if strings.HasPrefix(u.New, "pg_") {
		return pgerr.Newf(pgerr.ReservedName, "unacceptable schema name \"%s\"", u.New).
			WithDetail("The prefix \"pg_\" is reserved for system schemas.")
	}
	taken, err := x.claimName(desc.Lookup{Class: desc.ClassSchema, Name: u.New})
	if err != nil {
		return err
	}
	if taken {
		return pgerr.Newf(pgerr.DuplicateSchema, "schema \"%s\" already exists", u.New)
	}
	c := *s
	c.Name = u.New
	return x.Writer.Put(x.Context, &c)
}

// renameShared renames a role or a database.
func (x renameDDL) renameShared(u *logical.Rename) error {
	snapshot := x.Writer.Snapshot()
	switch o := snapshot.Get(u.Object.Class, u.Object.OID).(type) {
	case *desc.Role:
		return x.roles().renameRole(o, u.New)
	case *desc.Database:
		taken, err := x.claimName(desc.Lookup{Class: u.Object.Class, Name: u.New})
		switch me := x.currentRole(); {
		case err != nil:
			return err
		case x.checkOwner(o.ID()) != nil:
			return x.checkOwner(o.ID())
		case !me.Superuser && !me.CreateDB:
			return pgerr.New(pgerr.InsufficientPrivilege, "permission denied to rename database")
		case taken:
			return pgerr.Newf(pgerr.DuplicateDatabase, "database \"%s\" already exists", u.New)
		case o.Root != 0:
			return pgerr.Newf(pgerr.WrongObjectType, "database \"%s\" is a branch", o.Name).WithHint("Use dolt_branch('-m', OLD, NEW).")
		}
		if err := x.databases().checkNoBranches(o, "rename"); err != nil {
			return err
		}
		return x.databases().renameDatabase(o, u.New)
	}
	return pgerr.Internal("cannot rename object of class %d", u.Object.Class)
}

// setSchema runs ALTER ... SET SCHEMA. A relation takes its indexes and owned sequences along.
func (x renameDDL) setSchema(u *logical.SetSchema) error {
	if u.Missing != "" {
		x.noticeSkipped(u.Missing)
		return nil
	}
	if u.Object.Class == desc.ClassExtension {
		return x.extensions().moveExtension(u)
	}
	relation := x.Writer.Snapshot().Relation(u.Object.OID)
	if u.Object.Class != desc.ClassRelation || relation != nil && relation.Kind == desc.CompositeRel {
		if err := x.mayCreate(u.Schema); err != nil { // PostgreSQL checks this before ownership
			return err
		}
	}
	if u.Object.Class == desc.ClassType {
		return x.userTypes().moveType(u)
	}
	if u.Object.Class == desc.ClassProc {
		return x.functions().moveFunction(u)
	}
	if u.Object.Class == desc.ClassOperator {
		return x.operators().moveOperator(u)
	}
	if u.Object.Class == desc.ClassOpClass || u.Object.Class == desc.ClassOpFamily {
		return x.operators().changeClass(u.Object, func(f *desc.OperatorFamily) error {
			f.Schema = u.Schema
			return nil
		})
	}
	if schemaObjectKinds[u.Object.Class] != "" {
		return x.objects().changeSchemaObject(u.Object, func(o desc.PlacedObject) error {
			o.Place().Schema = u.Schema
			return nil
		})
	}
	if err := x.lock(u.Object.OID, kv.AccessExclusive); err != nil {
		return err
	}
	r := x.Writer.Snapshot().Relation(u.Object.OID)
	if err := x.checkRelationOwner(r); err != nil {
		return err
	}
	if r.Kind == desc.SequenceKind && r.Owned != nil {
		t := x.Writer.Snapshot().Relation(r.Owned.OID)
		return pgerr.New(pgerr.FeatureNotSupported, "cannot move an owned sequence into another schema").
			WithDetail("Sequence \"%s\" is linked to table \"%s\".", r.Name, t.Name)
	}
	if err := x.mayCreate(u.Schema); err != nil {
		return err
	}
	if r.Schema == u.Schema {
		return nil
	}
	sequences, err := x.lockSequences(r.OID)
	if err != nil {
		return err
	}
	for _, oid := range slices.Concat([]types.OID{r.OID}, r.Indexes, sequences) {
		o := x.Writer.Snapshot().Relation(oid)
		taken, err := x.claimName(desc.Lookup{Class: desc.ClassRelation, Namespace: u.Schema, Name: o.Name})
		if err != nil {
			return err
		}
		if taken {
			return pgerr.Newf(pgerr.DuplicateTable, "relation \"%s\" already exists in schema \"%s\"", o.Name, x.Writer.Snapshot().Schema(u.Schema).Name)
		}
		if err := x.changeRelation(oid, func(r *desc.Relation) { r.Schema = u.Schema }); err != nil {
			return err
		}
	}
	return nil
}
