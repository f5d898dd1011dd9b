package schemadiff

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/types"
)

const publicSchema types.OID = 2200

// ownClasses are the classes that Diff compares, and unmergedClasses the others that can be printed. A copy of a database has no
// subscriptions, and they cannot be created or dropped in a transaction.
var (
	ownClasses = []types.OID{desc.ClassSchema, desc.ClassExtension, desc.ClassCollation, desc.ClassConversion, desc.ClassType, desc.ClassProc,
		desc.ClassOperator, desc.ClassOpFamily, desc.ClassOpClass, desc.ClassCast, desc.ClassAccessMethod, desc.ClassTSParser,
		desc.ClassTSTemplate, desc.ClassTSDictionary, desc.ClassTSConfig, desc.ClassForeignWrapper, desc.ClassForeignServer,
		desc.ClassUserMapping, desc.ClassRelation, desc.ClassTrigger, desc.ClassStatisticsObject, desc.ClassPublication,
		desc.ClassPublicationTable, desc.ClassPublicationSchema, desc.ClassDefaultGrants, desc.ClassEventTrigger}
	unmergedClasses = []types.OID{desc.ClassRole, desc.ClassDatabase, desc.ClassTablespace, desc.ClassParameter, desc.ClassSubscription}
)

func relationID(oid types.OID) desc.ID { return desc.ID{Class: desc.ClassRelation, OID: oid} }

// tableOf returns the relation that an index, trigger or statistics object is on, or 0.
func tableOf(o desc.Object) types.OID {
	switch o := o.(type) {
	case *desc.TriggerDef:
		return o.Table
	case *desc.StatisticsObject:
		return o.Relation
	case *desc.Relation:
		if o.Index != nil {
			return o.Index.Table
		}
	}
	return 0
}

func isTemporary(c catalog.Snapshot, o desc.Object) bool {
	if table := c.Relation(tableOf(o)); table != nil {
		o = table
	}
	schema, ok := o.(*desc.Schema)
	if !ok {
		schema = c.Schema(o.Lookup().Namespace)
	}
	return schema != nil && schema.Temp
}

// Tracked reports whether a descriptor exists, and is neither temporary, built in, nor an extension's.
func Tracked(c catalog.Snapshot, id desc.ID) bool {
	o := c.Get(id.Class, id.OID)
	if o == nil || isTemporary(c, o) {
		return false
	}
	if id.OID < desc.FirstUser {
		return id.OID == publicSchema || id.Class == desc.ClassRole || id.Class == desc.ClassDatabase
	}
	if r, ok := o.(*desc.Relation); ok && r.Kind == desc.StateKind {
		return false
	}
	if table := tableOf(o); table != 0 && !Tracked(c, relationID(table)) {
		return false
	}
	if r, ok := o.(*desc.Relation); ok && r.Kind == desc.CompositeRel && system.ExtensionOf(c, desc.ID{Class: desc.ClassType, OID: r.RowType}) != nil {
		return false
	}
	if r, ok := o.(*desc.Relation); ok && r.Owned != nil && r.IsIdentitySequenceOf(c.Relation(r.Owned.OID)) {
		return Tracked(c, relationID(r.Owned.OID))
	}
	return system.ExtensionOf(c, id) == nil
}

// ownObjects lists the descriptors that Diff compares.
func ownObjects(c catalog.Snapshot) (scope []desc.ID) {
	for _, class := range ownClasses {
		for o := range c.All(class) {
			if Tracked(c, o.ID()) {
				scope = append(scope, o.ID())
			}
		}
	}
	return scope
}

// holder returns the descriptor with which an object, or its comment or privileges, is printed.
func holder(c catalog.Snapshot, id desc.ID) desc.ID {
	if class := desc.CommentedClass(id.Class) | desc.GrantedClass(id.Class); class != 0 {
		id.Class = class
	}
	id.Sub = 0
	switch id.Class {
	case desc.ClassConstraint, desc.ClassRewrite, desc.ClassPolicy:
		if r := c.OwningRelation(id.OID); r != nil {
			return r.ID()
		}
		if domain := domainOf(c, id.OID); domain != nil {
			return domain.ID()
		}
	case desc.ClassType:
		if t := c.Type(id.OID); t != nil && c.Get(id.Class, id.OID) == nil {
			if r := c.RelationNamed(t.Schema, t.Name); r != nil {
				return r.ID()
			}
		}
	case desc.ClassRelation:
		switch r := c.Relation(id.OID); {
		case r == nil:
		case r.Index != nil && constraintOf(c.Relation(r.Index.Table), r.OID) != nil:
			return relationID(r.Index.Table)
		case r.Owned != nil && r.IsIdentitySequenceOf(c.Relation(r.Owned.OID)):
			return relationID(r.Owned.OID)
		}
	}
	return id
}

func domainOf(c catalog.Snapshot, constraint types.OID) *desc.Type {
	for o := range c.All(desc.ClassType) {
		if t := o.(*desc.Type); t.Domain != nil && slices.ContainsFunc(t.Domain.Checks, func(k desc.Check) bool { return k.OID == constraint }) {
			return t
		}
	}
	return nil
}

// constraintOf returns the constraint that an index enforces, or nil.
func constraintOf(table *desc.Relation, index types.OID) *desc.Unique {
	for i := 0; table != nil && i < len(table.Uniques); i++ {
		if table.Uniques[i].Index == index {
			return &table.Uniques[i]
		}
	}
	return nil
}

// withParts lists a descriptor and those that belong to it. Partitions do not count.
func withParts(c catalog.Snapshot, id desc.ID) []desc.ID {
	scope := []desc.ID{id}
	for _, d := range c.Dependents(id) {
		o := c.Get(d.Class, d.OID)
		part := tableOf(o) == id.OID
		switch o := o.(type) {
		case *desc.Relation:
			part = part || o.Owned != nil && o.Owned.OID == id.OID
		case *desc.PublicationTable, *desc.PublicationSchema:
			part = id.Class == desc.ClassPublication
		}
		if part {
			scope = append(scope, desc.ID{Class: d.Class, OID: d.OID})
		}
	}
	return scope
}
