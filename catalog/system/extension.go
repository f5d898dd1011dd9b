package system

import (
	"slices"
	"strconv"
	"sync"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/types"
)

// BtreeGist is the extension with the GiST operator classes for scalar types. The classes are built in, and take effect in the
// databases where it is installed. Its script creates its other objects (ext/btree_gist).
const BtreeGist = "btree_gist"

// Available is an extension that may be installed.
type Available struct{ Name, Version, Comment string }

// Extensions lists the extensions without a script, other than PL/pgSQL. They consist only of functions.
var Extensions = []Available{
	{"uuid-ossp", "1.1", "generate universally unique identifiers (UUIDs)"},
}

// AvailableExtension finds one, or nil.
func AvailableExtension(name string) *Available {
	for i := range Extensions {
		if Extensions[i].Name == name {
			return &Extensions[i]
		}
	}
	return nil
}

// PLpgSQL is the OID of the extension that every database has.
const PLpgSQL = desc.PLpgSQL

// extensions is pg_extension.
func extensions() Table {
	return Table{Name: "pg_extension", Fill: func(r *Rows, s *Source) {
		if builtinExtension(s) == fallbackExtension {
			r.Add(fallbackExtension, catalog.BuiltinName, desc.Superuser, types.PgCatalog, false, "1.0", nil, nil)
		}
		for o := range s.All(desc.ClassExtension) {
			e := o.(*desc.Extension)
			var tables, conditions any
			if len(e.Tables) > 0 {
				relations, texts := []types.OID{}, []string{}
				for _, t := range e.Tables {
					relations, texts = append(relations, t.Relation), append(texts, t.Condition)
				}
				tables, conditions = relations, texts
			}
			r.Add(e.OID, e.Name, e.Owner, e.Schema, e.OID != PLpgSQL && !e.Settled, e.Version, tables, conditions)
		}
	}}
}

// added are the rows that btree_gist adds to a table of facts; the schema is to be filled in.
var added = sync.OnceValue(func() map[string][][]string {
	rows := map[string][][]string{}
	operator := 13700 // the next OID in pg_amop
	for _, f := range factRows(BtreeGist) {
		class, name, of := f[0], f[1], f[2]
		rows["pg_opclass"] = append(rows["pg_opclass"], []string{class, "783", name, "0", "10", class, of, "t", "0"})
		rows["pg_opfamily"] = append(rows["pg_opfamily"], []string{class, "783", name, "0", "10"})
		for i, op := range f[3:] {
			rows["pg_amop"] = append(rows["pg_amop"], []string{strconv.Itoa(operator), class, of, of, strconv.Itoa(i + 1), "s", op, "783", "0"})
			operator++
		}
	}
	return rows
})

// schemaColumn is the index of the schema column in pg_opclass and pg_opfamily.
const schemaColumn = 3

// installed is btree_gist in a database, or nil.
func installed(s catalog.Snapshot) *desc.Extension {
	e, _ := s.Find(desc.Lookup{Class: desc.ClassExtension, Name: BtreeGist}).(*desc.Extension)
	return e
}

// Provided reports whether a database has an operator class.
func Provided(s catalog.Snapshot, class types.OID) bool {
	return class != 0 && (!Extended(class) || installed(s) != nil)
}

// Extended reports whether an operator class belongs to btree_gist.
func Extended(class types.OID) bool {
	_, ok := indexOperators().extended[class]
	return ok
}

// ExtendedClasses are they, with their names.
func ExtendedClasses() map[types.OID]string { return indexOperators().extended }

type membersKey struct{}

// ExtensionOf is the extension of which an object is a member, or nil.
func ExtensionOf(s catalog.Snapshot, id desc.ID) *desc.Extension {
	if s.Count(desc.ClassExtension) == 0 {
		return nil
	}
	all := s.MemoIncremental(membersKey{}, []types.OID{desc.ClassExtension}, func(any, []desc.Object, []desc.Object) any {
		all := map[desc.ID]*desc.Extension{}
		for o := range s.All(desc.ClassExtension) {
			e := o.(*desc.Extension)
			for _, id := range e.Members {
				all[id] = e
			}
		}
		return all
	}).(map[desc.ID]*desc.Extension)
	if e := all[id]; e != nil || id.Class != desc.ClassProc {
		return e
	}
	if f, ok := s.Get(desc.ClassProc, id.OID).(*desc.Function); ok && f.Extension != 0 {
		e, _ := s.Get(desc.ClassExtension, f.Extension).(*desc.Extension)
		return e
	}
	return nil
}

// MembersOf lists the objects of an extension.
func MembersOf(s catalog.Snapshot, e *desc.Extension) []desc.ID {
	list := slices.Clone(e.Members)
	for o := range s.All(desc.ClassProc) {
		if o.(*desc.Function).Extension == e.OID {
			list = append(list, o.ID())
		}
	}
	return list
}
