package datacatalog

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/label"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/types"
	"datapunk/types/format"
)

const (
	defaultSample = 200
	maxSample     = 10_000
	maxValueChars = 128
	sampleColumns = 50 // per query, which bounds the memory of a sample
)

var classifyFunction = ext.BuiltinFunction{OID: 15905, Name: "classify", Grantee: ext.Public, Impl: ext.SetFunction(classify),
	Comment: "Suggests which columns hold personal data, from their names and a sample that the current role reads. It changes nothing.",
	Parameters: []ext.Parameter{{Name: "target", Type: ext.Regclass, Comment: "A table or view; by default all tables and materialized views."},
		{Name: "sample_rows", Type: types.Int4, Comment: "How many of the first rows are read: 200 by default, at most 10,000. 0 uses names alone."}},
	Columns: []ext.Column{
		{Name: "relation", Type: ext.Regclass, Comment: "The table."},
		{Name: "column_name", Type: types.Text, Comment: "The column."},
		{Name: "category", Type: types.Text, Comment: "Such as email, phone or credential."},
		{Name: "confidence", Type: types.Float8, Comment: "0.6 for the name alone, up to 0.9 for the values alone, and up to 1 for both."},
		{Name: "evidence", Type: types.Text, Comment: "What has matched. It has no values."},
		{Name: "suggestion", Type: types.Text, Comment: "The SECURITY LABEL that adds the tags; null if the column has them."},
	}}

func classify(s ext.Session, args ext.Row) (rows []ext.Row, err error) {
	size := int64(defaultSample)
	if args[1] != nil {
		if size = args.Int(1); size < 0 || size > maxSample {
			return nil, pgerr.Newf(pgerr.InvalidParameterValue, "sample_rows must be between 0 and %d", maxSample)
		}
	}
	v, err := visibleTo(s)
	if err != nil {
		return nil, err
	}
	list := slices.DeleteFunc(slices.Collect(relations(v)), func(r *desc.Relation) bool { return !r.HasRows() })
	if args[0] != nil {
		r, _, err := ext.Relation(s, args.Text(0))
		switch {
		case err != nil:
			return nil, err
		case relationTypes[r.Kind] == "":
			return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a table or view", r.Name)
		case !v.Column(r, 0):
			return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for %s %s", relationTypes[r.Kind], r.Name)
		}
		list = []*desc.Relation{r}
	}
	for _, r := range list {
		var columns []int
		for i := range r.Columns {
			if v.Column(r, int16(i+1)) && r.Columns[i].Type != types.OIDBool {
				columns = append(columns, i+1)
			}
		}
		for chunk := range slices.Chunk(columns, sampleColumns) {
			values, err := sample(s, v.Catalog, r, chunk, size)
			if err != nil {
				return nil, err
			}
			for _, number := range chunk {
				name := r.Columns[number-1].Name
				if f := categorize(name, values[number]); f.confidence > 0 {
					rows = append(rows, ext.Row{r.OID, name, f.category, math.Round(100*f.confidence) / 100, f.evidence(len(values[number])),
						suggestion(v.Catalog, r, number, f.category)})
				}
			}
		}
	}
	return rows, nil
}

// sample returns the values that are not blank in the first rows, by column. It reads only the built-in types that can hold what
// categories recognize, since the cast of a user's type could run that user's code. A table that cannot be read gives a warning.
func sample(s ext.Session, snapshot catalog.Snapshot, r *desc.Relation, columns []int, size int64) (map[int][]string, error) {
	var read []int
	var list []string
	for _, number := range columns {
		c := &r.Columns[number-1]
		t := snapshot.Type(c.Type).Root()
		if t.OID < desc.FirstUser && (t.Category == 'S' || t.Category == 'I' || t.OID == types.OIDInt8) && privilege.Reads(snapshot, s.User().OID, r, int16(number)) {
			read = append(read, number)
			list = append(list, fmt.Sprintf("pg_catalog.left(%s::pg_catalog.text, %d)", ext.QuoteName(c.Name), maxValueChars))
		}
	}
	values := map[int][]string{}
	if size == 0 || read == nil || r.Kind == desc.MatView && r.View.Empty {
		return values, nil
	}
	err := s.Try(func() error {
		_, err := s.Run(ext.Query{SQL: fmt.Sprintf("SELECT %s FROM %s LIMIT %d", strings.Join(list, ", "), ext.QualifiedName(snapshot, r), size),
			Each: func(row ext.Row) error {
				for i, number := range read {
					if value := strings.TrimSpace(row.Text(i)); value != "" {
						values[number] = append(values[number], value)
					}
				}
				return nil
			}})
		return err
	})
	if err != nil && s.Context().Err() == nil {
		s.Notice(&ext.Error{Severity: "WARNING", Code: pgerr.Warning, Message: fmt.Sprintf("could not sample \"%s\"", r.Name), Detail: pgerr.Of(err).Message})
		return nil, nil
	}
	return values, err
}

func (f finding) evidence(sampled int) string {
	var parts []string
	if f.byName {
		parts = append(parts, "name")
	}
	if f.matches > 0 {
		parts = append(parts, fmt.Sprintf("%d of %d values", f.matches, sampled))
	}
	return strings.Join(parts, ", ")
}

// suggestion returns the statement that tags a column and keeps the rest of its label, or nil.
func suggestion(s catalog.Snapshot, r *desc.Relation, number int, category string) any {
	l := label.PropertiesOf(s, columnID(r, number))
	before := len(l["tags"])
	l["tags"] = sliceutil.AppendUnique(l["tags"], "pii", category)
	if len(l["tags"]) == before {
		return nil
	}
	text := "'" + l.String() + "'"
	if strings.ContainsAny(l.String(), `'\`) {
		text = ext.QuoteLiteral(l.String())
	}
	return fmt.Sprintf("SECURITY LABEL FOR %s ON COLUMN %s.%s IS %s", Provider, ext.QualifiedName(s, r), format.QuoteIdent(r.Columns[number-1].Name), text)
}
