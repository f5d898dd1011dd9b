// Package object carries the objects of features through the life of a database (decision 066).
//
// A feature stores its objects as rows of its own tables, and describes those in an ext.ObjectKind. This package reads the rows from
// storage, so that it can look into any database and revision, and changes them by SQL in the current one.
//
// Invariants:
//
//	O1  A statement that drops or renames what an object refers to changes or drops the object in the same transaction, or fails.
//	O2  Outside its database, an object refers to roles and relations by name.
//	O3  A role that is no superuser writes only objects whose owner it can become, and that it could have created.
package object

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/mention"
	"datapunk/types"
	"datapunk/types/format"
)

// Kind is an ext.ObjectKind with its tables in one catalog.
type Kind struct {
	*ext.ObjectKind
	Extension string
	catalog   catalog.Snapshot
	tables    []*table // the root comes first
}

// table is a table of a Kind.
type table struct {
	ext.ObjectTable
	kind     *Kind
	relation *desc.Relation
}

// Kinds returns the kinds whose tables a database has.
func Kinds(c catalog.Snapshot) (list []*Kind) {
	for _, e := range ext.All() {
		if e.Kinds == nil || c.Find(desc.Lookup{Class: desc.ClassExtension, Name: e.Name}) == nil {
			continue
		}
		for i := range e.Kinds {
			if k := resolveKind(c, e.Name, &e.Kinds[i]); k != nil {
				list = append(list, k)
			}
		}
	}
	return list
}

func resolveKind(c catalog.Snapshot, extension string, declared *ext.ObjectKind) *Kind {
	k := &Kind{ObjectKind: declared, Extension: extension, catalog: c}
	if k.addTable(k.Root); k.tables == nil {
		return nil
	}
	for _, part := range k.Parts {
		k.addTable(part)
	}
	if k.hasGrants() {
		k.addTable(k.grantsTable())
	}
	if storesPauses(*declared) {
		k.addTable(k.pausesTable())
	}
	return k
}

// addTable skips a table that a migration has yet to create.
func (k *Kind) addTable(t ext.ObjectTable) {
	if r := memberTable(k.catalog, k.Extension, t.Name); r != nil {
		k.tables = append(k.tables, &table{t, k, r})
	}
}

func memberTable(c catalog.Snapshot, extension, qualified string) *desc.Relation {
	schema, name, _ := strings.Cut(qualified, ".")
	e, _ := c.Find(desc.Lookup{Class: desc.ClassExtension, Name: extension}).(*desc.Extension)
	if r := c.RelationNamed(named(c, desc.ClassSchema, schema).OID, name); r != nil && e != nil && slices.Contains(e.Members, r.ID()) {
		return r
	}
	return nil
}

func kindNamed(c catalog.Snapshot, name string) *Kind {
	return sliceutil.First(Kinds(c), func(k *Kind) bool { return k.Name == name })
}

func (k *Kind) root() *table { return k.tables[0] }

// table returns the root for an empty name, and nil for an unknown one.
func (k *Kind) table(name string) *table {
	return sliceutil.First(k.tables, func(t *table) bool { return t.Name == name || name == "" })
}

func (t *table) typeOf(column string) types.OID {
	if _, c := t.relation.Column(column); c != nil {
		return c.Type
	}
	return 0
}

// key returns the columns of the primary key, or else of a unique constraint.
func (t *table) key() (columns []string) {
	uniques := t.relation.Uniques
	for _, number := range uniques[max(slices.IndexFunc(uniques, func(u desc.Unique) bool { return u.Primary }), 0)].Columns {
		columns = append(columns, t.relation.ColumnName(number))
	}
	return columns
}

func (t *table) classOf(column string) ext.StateClass {
	switch {
	case slices.Contains(t.Status, column), t == t.kind.root() && column == t.kind.Installation:
		return ext.StatusState
	case slices.Contains(t.Progress, column):
		return ext.ProgressState
	}
	return t.Class
}

// ownerIn returns the role in a row's owner column.
func (t *table) ownerIn(r ext.Record) types.OID {
	if t.ownerIsName() {
		return named(t.kind.catalog, desc.ClassRole, r[t.Owner]).OID
	}
	return oidOf(r[t.Owner])
}

func (t *table) ownerIsName() bool {
	return t.typeOf(t.Owner) == types.OIDText || t.typeOf(t.Owner) == types.OIDName
}

func (t *table) ownerValue(role *desc.Role) string {
	if t.ownerIsName() {
		return role.Name
	}
	return fmt.Sprint(role.OID)
}

// Object is an object in one Source.
type Object struct {
	Kind  *Kind
	Name  string
	Owner types.OID
	// Row is its row of the root table.
	Row ext.Record
	// parts are its rows in the tables that are of ext.DefinitionState or have references.
	parts []row
}

// row is a row of one of an object's tables.
type row struct {
	*table
	values ext.Record
}

func (k *Kind) newObject(r ext.Record) *Object {
	o := &Object{Kind: k, Row: r, Owner: desc.Superuser}
	o.Name = o.nameIn(k.catalog)
	if k.Root.Owner != "" {
		o.Owner = k.root().ownerIn(r)
	} else if k.Root.References != nil {
		if uses := o.resolve(k.catalog, k.Root.References[0], r); uses != nil && k.catalog.Relation(uses[0].ID.OID) != nil {
			o.Owner = k.catalog.Relation(uses[0].ID.OID).Owner
		}
	}
	return o
}

// nameIn returns the object's name with the names that its relations have in a related catalog.
func (o *Object) nameIn(c catalog.Snapshot) string {
	var words []string
	values := o.Kind.root().withNames(o.Row, c)
	for _, column := range o.Kind.nameColumns(o.Row) {
		if value, found := values[column]; found {
			words = append(words, value)
		}
	}
	return cmp.Or(strings.Join(words, " "), values[o.Kind.root().key()[0]])
}

// nameColumns returns the columns that identify a root row: the key, if the first of the declared ones is empty.
func (k *Kind) nameColumns(r ext.Record) []string {
	columns := k.NameColumns
	if columns == nil {
		columns = []string{"name"}
	}
	if r[columns[0]] == "" {
		return k.root().key()
	}
	return columns
}

// localKey returns the serial key of a root row, unless that is part of the name and so of the definition.
func (k *Kind) localKey(r ext.Record) string {
	if column, _ := k.root().serial(); !slices.Contains(k.nameColumns(r), column) {
		return column
	}
	return ""
}

// ShortName is the name without the owner's at its end.
func (o *Object) ShortName() string {
	if !slices.Contains(o.Kind.NameColumns, o.Kind.Root.Owner) {
		return o.Name
	}
	return strings.TrimSuffix(o.Name, " "+o.Row[o.Kind.Root.Owner])
}

func (o *Object) String() string { return o.Kind.Name + " " + o.Name }

// Relation returns the relation in a regclass column of the root row, or nil.
func (o *Object) Relation(column string) *desc.Relation {
	return o.Kind.catalog.Relation(oidOf(o.Row[column]))
}

// rows returns the root row and the rows of the definition's parts.
func (o *Object) rows() []row { return append([]row{{o.Kind.root(), o.Row}}, o.parts...) }

// withNames returns a row with names instead of OIDs. It prefers the names of a related catalog, such as that of another branch. A
// role or relation that was dropped has an empty name.
func (t *table) withNames(r ext.Record, related catalog.Snapshot) ext.Record {
	out := make(ext.Record, len(r))
	for column, value := range r {
		if class := oidClasses[t.typeOf(column)]; class != 0 {
			id := desc.ID{Class: class, OID: oidOf(value)}
			name := cmp.Or(mention.NameOf(related, id), mention.NameOf(t.kind.catalog, id))
			if value = name.Name; name.Schema != "" {
				value = name.String()
			}
		} else if column == t.kind.Database && named(related, desc.ClassDatabase, value).OID == t.kind.catalog.Database() {
			value = mention.NameOf(related, desc.ID{Class: desc.ClassDatabase, OID: related.Database()}).Name
		}
		out[column] = value
	}
	return out
}

var oidClasses = map[types.OID]types.OID{types.OIDRegclass: desc.ClassRelation, types.OIDRegrole: desc.ClassRole}

func oidOf(text string) types.OID {
	n, _ := strconv.ParseUint(text, 10, 32)
	return types.OID(n)
}

// named finds an object outside schemas, or returns the zero ID.
func named(c catalog.Snapshot, class types.OID, name string) desc.ID {
	if o := c.Find(desc.Lookup{Class: class, Name: name}); o != nil {
		return o.ID()
	}
	return desc.ID{}
}

// relationNamed finds a relation by its name in SQL.
func relationNamed(c catalog.Snapshot, name string) *desc.Relation {
	schema, quoted := "public", false
	for i := range len(name) {
		if quoted = quoted != (name[i] == '"'); name[i] == '.' && !quoted {
			schema, name = name[:i], name[i+1:]
			break
		}
	}
	if parts := format.SplitNames(schema + "," + name); len(parts) == 2 {
		return c.RelationNamed(named(c, desc.ClassSchema, parts[0]).OID, parts[1])
	}
	return nil
}

func notify(s ext.Session, severity, message string, args ...any) {
	e := pgerr.Newf(pgerr.SuccessfulCompletion, message, args...)
	if e.Severity = severity; severity == "WARNING" {
		e.Code = pgerr.Warning
	}
	s.Notice(e)
}

// indefinite returns the name of a kind with its indefinite article.
func indefinite(kind string) string {
	if strings.IndexAny(kind, "aeio") == 0 {
		return "an " + kind
	}
	return "a " + kind
}
