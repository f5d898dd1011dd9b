package history

import (
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/visible"
	"datapunk/ext"
	"datapunk/feature/internal/schemadiff"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/format"
)

var ddlFunction = ext.BuiltinFunction{OID: 15852, Name: "ddl", Grantee: ext.Public, Returns: types.Text, Impl: ext.Function(ddl),
	Comment: "The statements that create an object, with its owner, privileges and comments.",
	Parameters: []ext.Parameter{{Name: "object", Type: types.Text, Required: true,
		Comment: "The name of a relation, type, routine or schema, or a kind and a name, as in 'trigger film.audit'."}}}

var tableDefFunction = ext.BuiltinFunction{OID: 15853, Name: "pg_get_tabledef", Grantee: ext.Public, Returns: types.Text,
	Comment:    "The statements that create a table with its constraints, indexes, triggers, policies and sequences.",
	Parameters: []ext.Parameter{{Name: "relation", Type: ext.Regclass, Required: true, Comment: "The table."}},
	Impl: ext.Function(func(s ext.Session, args ext.Row) (any, error) {
		r, c, err := ext.Relation(s, args.Text(0))
		if err != nil {
			return nil, err
		}
		if !r.IsTable() {
			return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a table", r.Name).WithHint("datapunk.ddl prints any object.")
		}
		return script(s, c, r.ID(), "")
	})}

func ddl(s ext.Session, args ext.Row) (any, error) {
	c, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	id, label, err := findObject(s, c, strings.TrimSpace(args.Text(0)))
	if err != nil {
		return nil, err
	}
	return script(s, c, id, label)
}

func script(s ext.Session, c catalog.Snapshot, id desc.ID, label string) (string, error) {
	if hidden(s, c, id) {
		return "", errHidden()
	}
	text, err := schemadiff.Script(s, c, id, label)
	if err == nil && text == "" {
		err = pgerr.New(pgerr.WrongObjectType, "the object has no definition of its own").WithDetail("It is built in, invalid, or created by another object.")
	}
	return text, err
}

// registries are tried in turn for a name without a kind.
var registries = []struct {
	name  string
	class types.OID
}{{"regclass", desc.ClassRelation}, {"regtype", desc.ClassType}, {"regprocedure", desc.ClassProc}, {"regproc", desc.ClassProc},
	{"regnamespace", desc.ClassSchema}}

func findObject(s ext.Session, c catalog.Snapshot, text string) (id desc.ID, label string, err error) {
	var failure error
	for _, r := range registries {
		oid, err := s.Env().Format.Names.RegIn(r.name, text)
		if err == nil && (oid >= desc.FirstUser || r.class == desc.ClassSchema) {
			return desc.ID{Class: r.class, OID: oid}, "", nil
		}
		if pgerr.Is(err, pgerr.AmbiguousFunction) || pgerr.Is(err, pgerr.InsufficientPrivilege) {
			failure = err
		}
	}
	if failure != nil {
		return id, "", failure
	}
	id, label, found, err := schemadiff.Find(s, c, spellings(s, c, text))
	if err == nil && !found {
		err = pgerr.Newf(pgerr.UndefinedObject, "user-defined object \"%s\" does not exist", text).
			WithHint("Write the kind before the name, as in 'extension citext' or 'trigger film.audit'.")
	}
	return id, label, err
}

// spellings returns a kind and a name as written, and with each schema of the search path.
func spellings(s ext.Session, c catalog.Snapshot, text string) []string {
	const longestKind = len("text search configuration ")
	names := []string{text}
	for _, oid := range s.Env().Names.SearchPath(false) {
		for i := range min(len(text), longestKind) {
			if text[i] == ' ' {
				names = append(names, text[:i+1]+format.QuoteIdent(c.Schema(oid).Name)+"."+text[i+1:])
			}
		}
	}
	return names
}

// hidden reports whether datapunk.catalog_visibility hides an object from the current role.
func hidden(s ext.Session, c catalog.Snapshot, id desc.ID) bool {
	return s.Setting(visible.Setting) == "own" && !visible.To{Catalog: c, Role: s.User().OID}.Object(id.OID)
}

func errHidden() error {
	return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied under %s", visible.Setting)
}
