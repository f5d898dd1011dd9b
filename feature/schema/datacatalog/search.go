package datacatalog

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"
	"unicode"

	"datapunk/catalog/desc"
	"datapunk/catalog/label"
	"datapunk/catalog/visible"
	"datapunk/ext"
	"datapunk/index/fulltext/analyze"
	"datapunk/internal/ctype"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
	"datapunk/types"
	"datapunk/types/format"
)

const (
	defaultResults = 50
	maxTerms       = 32
)

var searchFunction = ext.BuiltinFunction{OID: 15904, Name: "search_catalog", Grantee: ext.Public, Impl: ext.SetFunction(search),
	Comment: "Finds schemas, relations, columns and routines by their names, comments, tags and owners, the best first.",
	Parameters: []ext.Parameter{
		{Name: "query", Type: types.Text, Required: true, Comment: "Words that all must match, and filters such as `tag:pii`, `owner:crm` or `type:view`."},
		{Name: "max_rows", Type: types.Int4, Comment: "50 by default."}},
	Columns: []ext.Column{
		{Name: "object_type", Type: types.Text, Comment: "schema, table, view, materialized view, foreign table, column, function or procedure."},
		{Name: "name", Type: types.Text, Comment: "Qualified."},
		{Name: "comment", Type: types.Text, Comment: "From COMMENT ON."},
		{Name: "tags", Type: types.BuiltinNamed("_text"), Comment: "From its label."},
		{Name: "owner", Type: types.Text, Comment: "From its label, its table's or its schema's, else the role that owns it."},
		{Name: "rank", Type: types.Float8, Comment: "Higher is better."},
		{Name: "relation", Type: ext.Regclass, Comment: "Of a relation or column."},
	}}

// entry is an object that can be found.
type entry struct {
	typ, name, qualified, comment, owner string
	parents                              string // the names of its schema and table
	label                                label.Properties
	relation                             types.OID
	rank                                 float64
}

// entries lists the objects that a role sees.
func entries(v visible.To, list []*desc.Relation) (all []*entry) {
	s, members := v.Catalog, extensionMembers(v)
	add := func(e *entry, role types.OID, ids ...desc.ID) {
		if c := s.Comment(ids[0]); c != nil {
			e.comment = c.Text
		}
		e.label, e.owner = label.PropertiesOf(s, ids[0]), ownerOf(s, s.Role(role), ids...)
		all = append(all, e)
	}
	for o := range s.All(desc.ClassSchema) {
		if n := o.(*desc.Schema); (n.OID >= desc.FirstUser || n.Name == "public") && !n.Temp && !members[n.ID()] && v.Schema(n.OID) {
			add(&entry{typ: "schema", name: n.Name, qualified: format.QuoteIdent(n.Name)}, n.Owner, n.ID())
		}
	}
	for _, r := range list {
		schema, qualified := s.Schema(r.Schema).Name, ext.QualifiedName(s, r)
		add(&entry{typ: relationTypes[r.Kind], name: r.Name, qualified: qualified, parents: schema, relation: r.OID}, r.Owner, r.ID(), schemaID(r))
		for i := range r.Columns {
			if name := r.Columns[i].Name; v.Column(r, int16(i+1)) {
				add(&entry{typ: "column", name: name, qualified: qualified + "." + format.QuoteIdent(name), parents: schema + " " + r.Name, relation: r.OID},
					r.Owner, columnID(r, i+1), r.ID(), schemaID(r))
			}
		}
	}
	for o := range s.All(desc.ClassProc) {
		if f := o.(*desc.Function); f.OID >= desc.FirstUser && f.Extension == 0 && !members[f.ID()] && v.Routine(f.OID) {
			schema := s.Schema(f.Schema)
			e := &entry{typ: "function", name: f.Name, qualified: format.QuoteIdent(schema.Name) + "." + format.QuoteIdent(f.Name), parents: schema.Name}
			if f.Kind == 'p' {
				e.typ = "procedure"
			}
			add(e, f.Owner, f.ID(), schema.ID())
		}
	}
	return all
}

// words splits a text at all but letters and digits, and where camelCase begins a word. The words are in lower case.
func words(text string) (list []string) {
	var word []rune
	previous := ' '
	for _, r := range text + " " {
		letter := unicode.IsLetter(r) || unicode.IsDigit(r)
		if len(word) > 0 && (!letter || unicode.IsUpper(r) && unicode.IsLower(previous)) {
			list, word = append(list, string(word)), word[:0]
		}
		if previous = r; letter {
			word = append(word, unicode.ToLower(r))
		}
	}
	return list
}

// query is a parsed search.
type query struct {
	terms   []string
	filters [][2]string // key and value
	stemmer *analyze.Dictionary
	stems   map[string]string
}

func parseQuery(text string) (*query, error) {
	q := &query{stemmer: analyze.Stemmer("english", nil, ctype.Libc), stems: map[string]string{}}
	for field := range strings.FieldsSeq(text) {
		if key, value, _ := strings.Cut(field, ":"); key != "" && value != "" {
			q.filters = append(q.filters, [2]string{strings.ToLower(key), value})
		} else {
			q.terms = append(q.terms, words(field)...)
		}
	}
	if len(q.terms)+len(q.filters) > maxTerms {
		return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "a search can have at most %d words", maxTerms)
	}
	return q, nil
}

func (q *query) stem(word string) string {
	stem, known := q.stems[word]
	if !known {
		if lexemes, _ := q.stemmer.Lexemes(word, nil); len(lexemes) > 0 {
			stem = lexemes[0].Word
		}
		stem = cmp.Or(stem, word)
		q.stems[word] = stem
	}
	return stem
}

// match returns how well a term matches the best of some words, from 0 to 1.
func (q *query) match(term string, list []string) (best float64) {
	for _, word := range list {
		switch {
		case word == term:
			return 1
		case q.stem(word) == q.stem(term):
			best = max(best, 0.8)
		case strings.HasPrefix(word, term):
			best = max(best, 0.5)
		case len(term) >= 4 && strings.Contains(word, term):
			best = max(best, 0.25)
		}
	}
	return best
}

func (q *query) passes(e *entry) bool {
	for _, f := range q.filters {
		values := e.label[f[0]]
		switch f[0] {
		case "tag":
			values = e.label["tags"]
		case "owner":
			values = []string{e.owner}
		case "type":
			values = append(strings.Fields(e.typ), strings.ReplaceAll(e.typ, " ", "_"))
		}
		if !slices.ContainsFunc(values, func(value string) bool { return strings.EqualFold(value, f[1]) }) {
			return false
		}
	}
	return true
}

// score returns the relevance of an entry, or 0 if it does not match. Each term counts by the weightiest field that it matches. The
// names of an object's parents may match too, but not alone: else every column would be found by the name of its table.
func (q *query) score(e *entry) (score float64) {
	if len(q.terms) == 0 {
		if len(q.filters) == 0 && (e.relation == 0 || e.typ == "column") {
			return 0
		}
		return 1
	}
	var labelWords []string
	for _, values := range e.label {
		labelWords = append(labelWords, words(strings.Join(values, " "))...)
	}
	name, comment, owner, parents := words(e.name), words(e.comment), words(e.owner), words(e.parents)
	own := false
	for _, term := range q.terms {
		// A match is worth more in a short name, of which it is a larger part.
		direct := max(q.match(term, name)*(5+5/float64(max(len(name), 1))), 6*q.match(term, labelWords), 3*q.match(term, comment))
		inherited := max(2*q.match(term, parents), 2*q.match(term, owner))
		if direct+inherited == 0 {
			return 0
		}
		score, own = score+max(direct, inherited), own || direct > 0 || e.typ != "column" && q.match(term, owner) > 0
	}
	if !own {
		return 0
	}
	if e.relation != 0 && e.typ != "column" {
		score *= 1.2
	}
	return score
}

func search(s ext.Session, args ext.Row) (rows []ext.Row, err error) {
	limit := defaultResults
	if args[1] != nil {
		if limit = int(args.Int(1)); limit < 0 {
			return nil, pgerr.New(pgerr.InvalidParameterValue, "max_rows must not be negative")
		}
	}
	q, err := parseQuery(args.Text(0))
	if err != nil {
		return nil, err
	}
	v, err := visibleTo(s)
	if err != nil {
		return nil, err
	}
	list := slices.Collect(relations(v))
	statistics, err := usageOf(s, v.Catalog, list)
	if err != nil {
		return nil, err
	}
	var found []*entry
	for _, e := range entries(v, list) {
		if s.Context().Err() != nil {
			return nil, context.Cause(s.Context())
		}
		if !q.passes(e) {
			continue
		}
		if e.rank = q.score(e); e.rank == 0 {
			continue
		}
		if u := statistics[e.relation]; u != nil {
			e.rank *= 1 + u.popularity/10
		}
		found = append(found, e)
	}
	slices.SortStableFunc(found, func(a, b *entry) int {
		return cmp.Or(cmp.Compare(b.rank, a.rank), cmp.Compare(a.qualified, b.qualified))
	})
	for _, e := range found[:min(limit, len(found))] {
		rows = append(rows, ext.Row{e.typ, e.qualified, ext.NullIf(e.comment, ""), textutil.Array(e.label["tags"]), e.owner,
			math.Round(100*e.rank) / 100, ext.NullIf(e.relation, 0)})
	}
	return rows, nil
}
