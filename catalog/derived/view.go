package derived

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/types"
)

// dynamicWords in a routine's text, or as its name, mean that it runs SQL which is computed at run time.
var dynamicWords = strings.Fields(`execute query_to_xml query_to_xml_and_xmlschema cursor_to_xml table_to_xml table_to_xml_and_xmlschema
	schema_to_xml schema_to_xml_and_xmlschema database_to_xml database_to_xml_and_xmlschema ts_stat
	dblink dblink_fetch dblink_get_result crosstab crosstab2 crosstab3 crosstab4 connectby cypher export_subject get_online_features`)

// dynamicBuiltins are the OIDs of the built-in functions among these.
var dynamicBuiltins = []types.OID{2923, 2924, 2925, 2929, 2930, 2933, 2935, 2936, 2938, 3689, 3690, 15088, 15332}

// revisionReaders begin the names of the table functions that read rows of commits and branches. They have no catalog entry.
var revisionReaders = strings.Fields("dolt_history_ dolt_diff dolt_commit_diff_ dolt_blame_ dolt_conflicts_ dolt_preview_merge_conflicts")

func readsRevisions(sql string) bool {
	return slices.ContainsFunc(revisionReaders, func(prefix string) bool { return strings.Contains(sql, prefix) })
}

// The built-in languages.
const internalLanguage, cLanguage, sqlLanguage types.OID = 12, 13, 14

// reader collects what a query reads, also through functions, aggregates and operators.
type reader struct {
	s       catalog.Snapshot
	seen    map[desc.ID]bool
	columns map[types.OID][]int16 // 0 stands for all
	unknown bool
}

func viewSources(s catalog.Snapshot, view *desc.Relation, kind Kind) (edges []Edge) {
	r := &reader{s: s, seen: map[desc.ID]bool{}, columns: map[types.OID][]int16{}}
	r.bound(view.Depends, view.View.Query)
	for _, oid := range slices.Sorted(maps.Keys(r.columns)) {
		e := Edge{Kind: kind, From: s.Relation(oid)}
		if e.From == nil || oid == view.OID || oid < desc.FirstUser {
			continue
		}
		if !slices.Contains(r.columns[oid], 0) {
			for _, n := range r.columns[oid] {
				e.Columns = append(e.Columns, e.From.ColumnName(n))
			}
		}
		edges = append(edges, e)
	}
	if r.unknown {
		edges = append(edges, Edge{Kind: kind})
	}
	return edges
}

// Reached returns the objects that some routines may use, including themselves. With unknown they may also use others.
func Reached(s catalog.Snapshot, routines []types.OID) (objects map[desc.ID]bool, unknown bool) {
	r := &reader{s: s, seen: map[desc.ID]bool{}, columns: map[types.OID][]int16{}}
	for _, oid := range routines {
		r.visit(desc.ID{Class: desc.ClassProc, OID: oid})
	}
	return r.seen, r.unknown
}

// bound follows a stored query by its recorded dependencies, which have each relation and the columns that are named.
func (r *reader) bound(needs []desc.Need, stored string) {
	r.unknown = r.unknown || readsRevisions(stored)
	for t := range token.All(stored) {
		r.unknown = r.unknown || t.Kind == token.Call && slices.Contains(dynamicBuiltins, t.Number)
	}
	whole := mayReadWholeRows(stored)
	for _, need := range needs {
		if need.On.Class == desc.ClassRelation && need.On.Sub == 0 && !whole {
			need.On.Sub = noColumn
		}
		r.visit(need.On)
	}
}

// noColumn is the number of ctid, and stands for reading only that rows exist.
const noColumn = -1

var relationAlias = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`"@r[^"]*" ("(?:[^"]|"")+"|[^ (]+)\(`) })

// mayReadWholeRows reports whether a stored query may use columns without naming them: by an alias alone, or by a regclass.
func mayReadWholeRows(stored string) bool {
	if token.Relations(stored) != nil || strings.Contains(stored, token.WholeRow) || strings.Contains(stored, token.JoinAlias("")) {
		return true
	}
	return slices.ContainsFunc(relationAlias().FindAllStringSubmatch(stored, -1), func(m []string) bool {
		found, err := regexp.MatchString(`[^\w.@]`+regexp.QuoteMeta(m[1])+`([^\w.(]|$)`, stored)
		return found || err != nil
	})
}

func (r *reader) visit(id desc.ID) {
	if r.seen[id] {
		return
	}
	r.seen[id] = true
	switch o := r.s.Get(id.Class, id.OID).(type) {
	case *desc.Relation:
		r.columns[o.OID] = append(r.columns[o.OID], id.Sub)
	case *desc.Operator:
		r.bound(o.Needs(), "")
	case *desc.Function:
		switch r.bound(o.Needs(), strings.Join(o.Body, ";")); {
		case o.Body != nil || o.Aggregate != nil:
		case o.Language == internalLanguage || o.Language == cLanguage:
			r.unknown = r.unknown || slices.Contains(dynamicWords, o.Name) || slices.Contains(dynamicWords, o.Source)
		case o.Language == sqlLanguage || o.Language == desc.PLpgSQLLanguage:
			r.text(strings.ToLower(o.Source))
		default:
			r.unknown = true
		}
	}
}

func separatesWords(c rune) bool { return c != '_' && !unicode.IsLetter(c) && !unicode.IsDigit(c) }

// text follows the body of a routine that is bound only when it runs. It may mean any object, in any schema, whose name it contains.
func (r *reader) text(source string) {
	words := map[string]bool{}
	for word := range strings.FieldsFuncSeq(source, separatesWords) {
		words[word] = true
	}
	mentions := func(name string) bool {
		name = strings.ToLower(name)
		return words[name] || strings.ContainsFunc(name, separatesWords) && strings.Contains(source, strings.ReplaceAll(name, `"`, `""`))
	}
	r.unknown = r.unknown || strings.Contains(source, `u&"`) || readsRevisions(source) || slices.ContainsFunc(dynamicWords, mentions)
	for object := range r.s.LocalObjects() {
		name := ""
		switch o := object.(type) {
		case *desc.Relation:
			name = o.Name
		case *desc.Function:
			name = o.Name
		case *desc.Operator:
			name = o.Name
		}
		if mentions(name) {
			r.visit(object.ID())
		}
	}
}
