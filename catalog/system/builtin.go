package system

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/sliceutil"
	"datapunk/types"
)

var builtinSchema = &desc.Schema{OID: catalog.BuiltinSchema, Name: catalog.BuiltinName, Owner: desc.Superuser, Grants: everybodyUses}

// builtins describes the built-in schema. It does not change once a node has started.
var builtins = struct {
	objects  []desc.Object
	members  []desc.InitialGrants // the schema, its views and its procedures
	comments map[desc.ID]string
}{
	objects:  []desc.Object{builtinSchema},
	members:  []desc.InitialGrants{{On: builtinSchema.ID(), Grants: everybodyUses}},
	comments: map[desc.ID]string{builtinSchema.ID(): "built-in views and procedures of Datapunk"},
}

// DefineView adds a view to the built-in schema. comments has that of the view, then those of its columns.
func DefineView(view *desc.Relation, comments []string) {
	builtins.objects = append(builtins.objects, view)
	builtins.members = append(builtins.members, desc.InitialGrants{On: view.ID(), Grants: view.Grants})
	for i, text := range comments {
		builtins.comments[desc.ID{Class: desc.ClassRelation, OID: view.OID, Sub: int16(i)}] = text
	}
}

// DefineProcedure records the initial privileges and the comment of a built-in procedure. The function registry has the rest.
func DefineProcedure(oid types.OID, grants []desc.Grant, comment string) {
	id := desc.ID{Class: desc.ClassProc, OID: oid}
	builtins.members = append(builtins.members, desc.InitialGrants{On: id, Grants: grants})
	builtins.comments[id] = comment
}

// builtinGrants returns the initial privileges on a built-in object.
func builtinGrants(id desc.ID) []desc.Grant {
	return sliceutil.First(builtins.members, func(m desc.InitialGrants) bool { return m.On == id }).Grants
}

// fallbackExtension is the OID of a row that pg_extension has only while the database lacks plpgsql.
const fallbackExtension = catalog.BuiltinSchema + 1

// builtinExtension returns the extension whose members the built-in objects are in pg_depend, which makes pg_dump skip them.
// It is plpgsql, so that tools which list extensions find none that PostgreSQL lacks.
func builtinExtension(s *Source) types.OID {
	if s.Get(desc.ClassExtension, PLpgSQL) == nil {
		return fallbackExtension
	}
	return PLpgSQL
}
