package derived

import (
	"encoding/json"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/label"
	"datapunk/catalog/partition"
	"datapunk/types"
	"datapunk/types/format"
)

// ErrorsProvider is the provider of the label that lists the targets of an error table, as a JSON array of [schema, name]. It is
// needed only where the table's name and the expectations do not tell them.
const ErrorsProvider = "datapunk_load"

// ExpectationFunction is the trigger function of expectations, whose second argument names an error table.
const ExpectationFunction types.OID = 15530

const errorsSuffix = "_errors"

var (
	// errorValues are the columns of an error table that can quote a rejected row. With errorMarks they identify such a table.
	errorValues = []string{"raw", "fields", "msg", "detail"}
	errorMarks  = []string{"sqlstate", "run_id", "target", "line_no", "layout"}
)

func isErrorTable(r *desc.Relation) bool {
	missing := func(name string) bool { n, _ := r.Column(name); return n == 0 }
	return r.Kind == desc.Table && !slices.ContainsFunc(errorMarks, missing) && !slices.ContainsFunc(errorValues, missing)
}

// HasValues reports whether a column of a copy can have values of its sources.
func HasValues(r *desc.Relation, column string) bool {
	return r.Kind == desc.MatView || slices.Contains(errorValues, column)
}

// DefaultErrorTable returns the name of a target's error table, in the same schema.
func DefaultErrorTable(target *desc.Relation) string {
	const longest = 63
	return strings.ToValidUTF8(target.Name[:min(len(target.Name), longest-len(errorsSuffix))], "") + errorsSuffix
}

// ErrorsLabel returns the label for an error table with some sources.
func ErrorsLabel(s catalog.Snapshot, sources []Edge) string {
	names := make([][2]string, len(sources))
	for i, e := range sources {
		if e.From != nil {
			names[i] = [2]string{s.Schema(e.From.Schema).Name, e.From.Name}
		}
	}
	text, _ := json.Marshal(names) // strings always encode
	return string(text)
}

// ParseErrorsLabel returns the schemas and names in such a label.
func ParseErrorsLabel(text string) (names [][2]string, err error) {
	err = json.Unmarshal([]byte(text), &names)
	return names, err
}

func errorSources(s catalog.Snapshot, table *desc.Relation) (edges []Edge) {
	add := func(target *desc.Relation) {
		if !slices.ContainsFunc(edges, func(e Edge) bool { return e.From == target }) {
			edges = append(edges, Edge{Kind: ErrorTable, From: target})
		}
	}
	text, _ := label.Of(s, ErrorsProvider, table.ID())
	names, _ := ParseErrorsLabel(text) // the provider has checked it, if there is one
	for _, name := range names {
		var target *desc.Relation
		if schema := s.Find(desc.Lookup{Class: desc.ClassSchema, Name: name[0]}); schema != nil {
			target = s.RelationNamed(schema.ID().OID, name[1])
		}
		add(target)
	}
	if stem, found := strings.CutSuffix(table.Name, errorsSuffix); found && s.RelationNamed(table.Schema, stem) != nil {
		add(s.RelationNamed(table.Schema, stem))
	}
	for o := range s.All(desc.ClassTrigger) {
		if t := o.(*desc.TriggerDef); t.Function == ExpectationFunction && t.Parent == 0 && len(t.Args) == 2 &&
			t.Args[1] == format.QuoteIdent(s.Schema(table.Schema).Name)+"."+format.QuoteIdent(table.Name) && trusts(s, table, s.Relation(t.Table)) {
			add(s.Relation(t.Table))
		}
	}
	if edges == nil {
		add(nil)
	}
	return edges
}

// trusts reports whether the expectations of a target can write to an error table. Anyone can name one in a trigger.
func trusts(s catalog.Snapshot, table, target *desc.Relation) bool {
	owner := s.Role(table.Owner)
	return table.Owner == target.Owner || owner != nil && owner.Superuser && table.Grants != nil
}

// ErrorTables lists the error tables that are known to be a table's.
func ErrorTables(s catalog.Snapshot, table *desc.Relation) (list []*desc.Relation) {
	for _, r := range AllCopies(s) {
		if isErrorTable(r) && r.OID != table.OID && slices.ContainsFunc(Sources(s, r), func(e Edge) bool { return partition.Inherits(s, e.From, table.OID) }) {
			list = append(list, r)
		}
	}
	return list
}
