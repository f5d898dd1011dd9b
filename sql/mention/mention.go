// Package mention finds the catalog objects that a text of SQL names, and rewrites the text after they are renamed.
//
// It is for statements that are stored as users wrote them. It resolves names without binding, so it runs no user's code, needs no
// privileges, and accepts statements whose other relations or parameters do not exist yet. Names in string literals are not found.
package mention

import (
	"cmp"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/sliceutil"
	"datapunk/sql/function"
	"datapunk/sql/parser"
	"datapunk/types"
)

// Mention is one occurrence of a user's relation, column, routine or type.
type Mention struct {
	ID desc.ID
	// Writes is set for the target of INSERT, UPDATE, DELETE or MERGE, and for the columns that they assign.
	Writes bool

	location  int32  // of the dotted name, or -1 if a new name cannot be put in its place
	needsName bool   // the statement knows it by its present name, which has to become an alias
	qualifier string // of a column that has to be qualified if its new name is ambiguous
}

// Find returns the mentions in a text under a search path. It leaves out the relations that the text creates, and returns none for a
// text with a syntax error.
func Find(c catalog.Snapshot, path []string, sql string) []Mention {
	statements, _ := parser.Parse(sql)
	f := &finder{catalog: c, path: path}
	for _, st := range statements {
		f.created = append(f.created, cmp.Or(st.Node.GetCreateStmt().GetRelation(), st.Node.GetCreateTableAsStmt().GetInto().GetRel(),
			st.Node.GetViewStmt().GetView()).GetRelname())
	}
	for _, st := range statements {
		f.visit(st.Node, &scope{})
	}
	slices.SortStableFunc(f.found, func(a, b Mention) int { return cmp.Compare(a.location, b.location) })
	return f.found
}

type finder struct {
	catalog catalog.Snapshot
	path    []string
	created []string
	found   []Mention
}

func words(list []*pg.Node) []string {
	return sliceutil.Map(list, func(n *pg.Node) string { return n.GetString_().GetSval() })
}

func (f *finder) visit(root proto.Message, in *scope) {
	parser.Walk(root, func(m proto.Message) bool {
		if m != root {
			if inner := f.enter(m, in); inner != nil {
				f.visit(m, inner)
				return false
			}
		}
		switch n := m.(type) {
		case *pg.LockingClause:
			return false // it names aliases
		case *pg.RangeVar:
			if r := f.relation(n, in); r != nil {
				f.add(Mention{ID: r.ID(), Writes: n == in.target, location: n.Location, needsName: n.Alias == nil && in.lists(n)})
			}
		case *pg.ColumnRef:
			f.column(n, in)
		case *pg.FuncCall:
			f.routine(words(n.Funcname), n.Location)
		case *pg.TypeName:
			f.typeName(words(n.Names), n.Location)
		}
		return true
	})
}

func (f *finder) add(m Mention) {
	if m.ID.OID >= desc.FirstUser {
		f.found = append(f.found, m)
	}
}

// schemas returns where a dotted name is looked for.
func (f *finder) schemas(name []string) (list []types.OID) {
	path := append([]string{"pg_catalog"}, f.path...)
	if len(name) > 1 && name[len(name)-2] != "" {
		path = name[len(name)-2:][:1]
	}
	for _, schema := range path {
		if o := f.catalog.Find(desc.Lookup{Class: desc.ClassSchema, Name: schema}); o != nil {
			list = append(list, o.ID().OID)
		}
	}
	return list
}

func (f *finder) relation(n *pg.RangeVar, in *scope) *desc.Relation {
	if slices.Contains(f.created, n.Relname) || n.Schemaname == "" && n != in.target && in.cte(n.Relname) != nil {
		return nil
	}
	for _, schema := range f.schemas([]string{n.Schemaname, n.Relname}) {
		if r := f.catalog.RelationNamed(schema, n.Relname); r != nil {
			return r
		}
	}
	return nil
}

// routine skips overloaded names, which only the types of the arguments resolve.
func (f *finder) routine(name []string, location int32) {
	var found []desc.ID
	for _, schema := range f.schemas(name) {
		found = append(found, Routines(f.catalog, schema, name[len(name)-1])...)
	}
	if len(found) == 1 && (len(name) > 1 || !function.IsBuiltinName(name[0])) {
		f.add(Mention{ID: found[0], location: location})
	}
}

func (f *finder) typeName(name []string, location int32) {
	for _, schema := range f.schemas(name) {
		if t := f.catalog.TypeNamed(schema, name[len(name)-1]); t != nil {
			if o := f.catalog.Get(desc.ClassType, t.OID); o != nil {
				f.add(Mention{ID: o.ID(), location: location})
			}
			return
		}
	}
}

// Routines returns the users' routines of a name in a schema.
func Routines(c catalog.Snapshot, schema types.OID, name string) []desc.ID {
	type memoKey struct{}
	byName := c.MemoIncremental(memoKey{}, []types.OID{desc.ClassProc}, func(any, []desc.Object, []desc.Object) any {
		all := map[desc.Lookup][]desc.ID{}
		for o := range c.All(desc.ClassProc) {
			f := o.(*desc.Function)
			key := desc.Lookup{Namespace: f.Schema, Name: f.Name}
			all[key] = append(all[key], f.ID())
		}
		return all
	})
	return byName.(map[desc.Lookup][]desc.ID)[desc.Lookup{Namespace: schema, Name: name}]
}
