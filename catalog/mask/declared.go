package mask

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"unicode"

	"datapunk/catalog"
	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/catalog/label"
	"datapunk/catalog/privilege"
	"datapunk/types"
)

// CutWords removes leading keywords from a label, in any case and spacing.
func CutWords(text string, words ...string) (rest string, found bool) {
	for _, word := range words {
		text = strings.TrimSpace(text)
		end := strings.IndexFunc(text+" ", unicode.IsSpace)
		if !strings.EqualFold(text[:end], word) {
			return "", false
		}
		text = text[end:]
	}
	return strings.TrimSpace(text), true
}

// Parse reads the label of a column.
func Parse(text string) (r Rule, ok bool) {
	if rest, found := CutWords(text, "NOT", "MASKED"); found && rest == "" {
		return Rule{Origin: Exempt}, true
	}
	for _, kind := range []string{"FUNCTION", "VALUE"} {
		if rest, _ := CutWords(text, "MASKED", "WITH", kind); rest != "" {
			return Rule{Expression: rest}, true
		}
	}
	return Rule{}, false
}

// column goes by name, as inheritance does.
type column struct {
	relation types.OID
	name     string
}

type declarations map[column]Rule

type memoKey struct{}

// declaredIn returns the rules that a catalog has by labels and tags. A label takes precedence over a tag, and both over the rules
// of related tables.
func declaredIn(s catalog.Snapshot) declarations {
	return s.Memo(memoKey{}, func() any {
		d := declarations{}
		if policies, _ := label.Policies(s); len(policies.Masks) > 0 {
			for id := range label.All(s, label.PropertyProvider) {
				for _, tag := range slices.Backward(label.Tags(s, id)) {
					if expression, found := policies.Masks[tag]; found {
						d.put(s, id, Rule{Origin: Tagged, Expression: expression, Tag: tag})
					}
				}
			}
		}
		for id, text := range label.All(s, privilege.MaskProvider) {
			if r, ok := Parse(text); ok {
				d.put(s, id, r)
			}
		}
		for _, c := range d.columns() {
			d.inherit(s, c)
		}
		for _, c := range d.columns() {
			d.coverAncestors(s, c)
		}
		return d
	}).(declarations)
}

func (d declarations) put(s catalog.Snapshot, id desc.ID, r Rule) {
	if r.Table = s.Relation(id.OID); id.Class == desc.ClassRelation && r.Table != nil && id.Sub > 0 && int(id.Sub) <= len(r.Table.Columns) {
		d[column{id.OID, r.Table.Columns[id.Sub-1].Name}] = r
	}
}

// columns returns the keys by relation, so that all nodes resolve competing rules alike.
func (d declarations) columns() []column {
	return slices.SortedFunc(maps.Keys(d), func(a, b column) int { return cmp.Compare(a.relation, b.relation) })
}

// inherit passes a rule on to the descendants that have none of their own.
func (d declarations) inherit(s catalog.Snapshot, from column) {
	for _, child := range derived.Children(s, s.Relation(from.relation)) {
		to := column{child.OID, from.name}
		if _, found := d[to]; !found {
			d[to] = d[from]
			d.inherit(s, to)
		}
	}
}

// coverAncestors masks a column in the tables through which its rows can be read.
func (d declarations) coverAncestors(s catalog.Snapshot, from column) {
	for _, parent := range s.Relation(from.relation).Parents {
		to := column{parent, from.name}
		if r, found := d[to]; d[from].Origin != Exempt && (!found || r.Origin == Exempt) {
			d[to] = d[from]
			d.coverAncestors(s, to)
		}
	}
}
