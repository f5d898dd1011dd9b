package store

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
)

var builtinSchemaID = desc.ID{Class: desc.ClassSchema, OID: catalog.BuiltinSchema}

// nameBuiltinSchema is called after an object was put or removed. It gives the built-in schema its usual name if no user's schema
// has that, and otherwise its alias. The name is derived in this way on every node, and never read from the store.
func (st *state) nameBuiltinSchema(changed desc.Object) {
	if s, ok := changed.(*desc.Schema); !ok || s.OID != catalog.BuiltinSchema && s.Name != catalog.BuiltinName {
		return
	}
	schema, _ := st.objects.at(builtinSchemaID).(*desc.Schema)
	if schema == nil {
		return
	}
	name := catalog.BuiltinName
	if holder := st.names.At(desc.Lookup{Class: desc.ClassSchema, Name: name}); holder != nil && holder.ID() != builtinSchemaID {
		name = catalog.BuiltinAlias
	}
	if schema.Name != name {
		renamed := *schema
		renamed.Name, schema = name, &renamed
		st.objects.set(builtinSchemaID, schema)
	}
	st.names.Set(schema.Lookup(), schema)
	st.names.Set(desc.Lookup{Class: desc.ClassSchema, Name: catalog.BuiltinAlias}, schema)
}

// checkBuiltin refuses a descriptor that would add to the built-in schema, or change more of it than privileges and comments.
func (s *snapshot) checkBuiltin(o desc.Object) error {
	adds, alters := o.Lookup().Namespace == catalog.BuiltinSchema && !catalog.IsBuiltin(o.ID().OID), false
	switch o := o.(type) {
	case *desc.DefaultGrants:
		return nil
	case *desc.Schema:
		alters = o.OID == catalog.BuiltinSchema && (o.Name != s.Schema(o.OID).Name || o.Owner != desc.Superuser)
	case *desc.Relation:
		alters = catalog.IsBuiltin(o.OID) && !sameView(o, s.Relation(o.OID))
	case *desc.TriggerDef:
		alters = catalog.IsBuiltin(o.Table)
	case *desc.ObjectGrants:
		alters = catalog.IsBuiltin(o.On.OID) && o.Owner != 0
	case *desc.Extension:
		adds = o.Schema == catalog.BuiltinSchema
		alters = slices.ContainsFunc(o.Members, func(id desc.ID) bool { return catalog.IsBuiltin(id.OID) })
	}
	if !adds && !alters {
		return nil
	}
	e := pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to change built-in schema \"%s\"", s.Schema(catalog.BuiltinSchema).Name)
	if adds {
		return e.WithHint("Use another schema, or run CREATE SCHEMA %s to have one of your own under that name.", catalog.BuiltinName)
	}
	return e.WithDetail("Only the privileges and comments of its objects can be changed.")
}

// sameView reports whether two versions of a view have the same definition.
func sameView(a, b *desc.Relation) bool {
	return b != nil && a.Lookup() == b.Lookup() && a.Owner == b.Owner && a.View.Query == b.View.Query && slices.Equal(a.Options, b.Options) &&
		slices.EqualFunc(a.Columns, b.Columns, func(x, y desc.Column) bool { return x.Name == y.Name && x.Default == y.Default })
}
