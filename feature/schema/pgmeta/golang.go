package pgmeta

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"unicode"

	"datapunk/internal/textutil"
)

// identifiers makes distinct exported Go names.
type identifiers map[string]bool

// of returns a name in PascalCase that is new with each of some suffixes.
func (taken identifiers) of(name string, suffixes ...string) string {
	base := ""
	for _, word := range strings.FieldsFunc(name, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }) {
		letters := []rune(word)
		base += string(unicode.ToUpper(letters[0])) + string(letters[1:])
	}
	if base == "" || !unicode.IsUpper([]rune(base)[0]) {
		base = "X" + base
	}
	name = base
	for n := 2; slices.ContainsFunc(suffixes, func(suffix string) bool { return taken[name+suffix] }); n++ {
		name = fmt.Sprint(base, "_", n)
	}
	for _, suffix := range suffixes {
		taken[name+suffix] = true
	}
	return name
}

// structTag returns the tag of a column's field. encoding/json cannot express some names; it skips those fields.
func structTag(name string, omitted bool) string {
	expressible := !strings.ContainsFunc(name, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("!#$%&()*+-./:;<=>?@[]^_{|}~ ", r)
	})
	if !expressible {
		return strconv.Quote(`json:"-" db:` + strconv.Quote(name))
	}
	return "`json:\"" + name + textutil.When(name == "-" || omitted, ",") + textutil.When(omitted, "omitempty") + "\"`"
}

type golang struct {
	*model
	names map[*relationModel]string
}

func structSuffixes(r *relationModel) []string {
	switch r.Kind {
	case "c":
		return []string{""}
	case "v", "m":
		return []string{"Select"}
	}
	return []string{"Select", "Insert", "Update"}
}

func (g golang) typeName(oid int64, nullable bool) string {
	t := g.resolve(oid)
	name := scalarOf(t).golang
	switch {
	case t.Element != 0:
		return "[]" + g.typeName(t.Element, true)
	case t.relation != nil:
		name = g.names[t.relation] + structSuffixes(t.relation)[0]
	case name == "any" || strings.Contains(name, "["):
		return name
	}
	return textutil.When(nullable, "*") + name
}

// generateGo returns structs for selecting, inserting and updating the rows of each table.
func generateGo(m *model) string {
	g, taken := golang{m, map[*relationModel]string{}}, identifiers{}
	var relations []*relationModel
	for _, s := range m.schemas {
		relations = slices.Concat(relations, s.tables, s.views, s.composites)
	}
	for _, r := range relations {
		g.names[r] = taken.of(r.Schema+" "+r.Name, structSuffixes(r)...)
	}
	var text strings.Builder
	text.WriteString("// Code generated from the database's schema. DO NOT EDIT.\n\npackage database\n")
	for _, r := range relations {
		for _, use := range structSuffixes(r) {
			var body strings.Builder
			aligned, fields := tabwriter.NewWriter(&body, 0, 0, 1, ' ', 0), identifiers{}
			for _, c := range r.Columns {
				name, omitted := fields.of(c.Name, ""), use == "Update" || use == "Insert" && (c.Nullable || c.HasDefault)
				if !c.Generated || !omitted {
					fmt.Fprintf(aligned, "%s\t%s\t%s\n", name, g.typeName(c.Type, c.Nullable || omitted), structTag(c.Name, omitted))
				}
			}
			_ = aligned.Flush() // a strings.Builder does not fail
			text.WriteString("\ntype " + g.names[r] + use + " struct {\n")
			for line := range strings.Lines(body.String()) {
				text.WriteString("\t" + line)
			}
			text.WriteString("}\n")
		}
	}
	return text.String()
}
