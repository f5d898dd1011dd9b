package schema

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/feature/app/api"
	"datapunk/internal/sliceutil"
	"datapunk/types"
)

// Relationship leads from a table to one that can be embedded in it: by a foreign key, by two with a junction table, or by a function.
type Relationship struct {
	Source, Target *Table
	ToOne          bool

	Constraint string
	From, To   []*Column // of Source and Target
	Outgoing   bool      // the foreign key is Source's
	unique     bool

	ToJunction, FromJunction *Relationship

	Function *Function
}

// Relationships returns those that foreign keys give.
func (t *Table) Relationships() []*Relationship {
	if t.Relation == nil {
		return nil
	}
	return t.relationships()
}

func (t *Table) loadRelationships() []*Relationship {
	incoming := t.incoming()
	all := append(t.outgoing(), incoming...)
	for _, first := range incoming {
		key := first.Target.PrimaryKey()
		if first.unique || !subset(first.To, key) {
			continue
		}
		for _, second := range first.Target.outgoing() {
			if second.Constraint != first.Constraint && !second.unique && subset(second.From, key) {
				all = append(all, &Relationship{Source: t, Target: second.Target, ToJunction: first, FromJunction: second})
			}
		}
	}
	return all
}

func (t *Table) outgoing() (all []*Relationship) {
	for _, base := range t.bases() {
		for _, key := range base.ForeignKeys {
			for _, target := range t.schema.servedAs(key.Target) {
				all = append(all, link(t, target, base, key)...)
			}
		}
	}
	return all
}

func (t *Table) incoming() (all []*Relationship) {
	for _, base := range t.bases() {
		for _, oid := range slices.Compact(slices.Sorted(slices.Values(append([]types.OID{base.OID}, base.References...)))) {
			owner := t.schema.Catalog.Relation(oid)
			for _, source := range t.schema.servedAs(oid) {
				for _, key := range owner.ForeignKeys {
					if key.Target == base.OID {
						all = append(all, link(source, t, owner, key)...)
					}
				}
			}
		}
	}
	for _, r := range all {
		r.Source, r.Target, r.From, r.To, r.Outgoing, r.ToOne = r.Target, r.Source, r.To, r.From, false, r.unique
	}
	return all
}

// link returns the relationships that a foreign key of owner gives two tables or views.
func link(source, target *Table, owner *desc.Relation, key desc.ForeignKey) (all []*Relationship) {
	unique := slices.ContainsFunc(owner.Uniques, func(u desc.Unique) bool {
		return u.Operators == nil && len(u.Columns) == len(key.Columns) && subset(u.Columns, key.Columns)
	})
	for _, from := range source.showing(owner.OID, key.Columns) {
		for _, to := range target.showing(key.Target, key.Keys) {
			all = append(all, &Relationship{Source: source, Target: target, ToOne: true, Constraint: key.Name, From: from, To: to, Outgoing: true, unique: unique})
		}
	}
	return all
}

func subset[T comparable](part, whole []T) bool {
	return !slices.ContainsFunc(part, func(x T) bool { return !slices.Contains(whole, x) })
}

// Relationship resolves target!hint. A function overrides foreign keys.
func (t *Table) Relationship(target, hint string) (*Relationship, error) {
	if f := t.Computed(target, nil); f != nil && f.Result != nil && f.Result.Relation != nil {
		return &Relationship{Source: t, Target: f.Result, ToOne: !f.Set || f.Rows == 1, Function: f}, nil
	}
	found := sliceutil.Filter(t.Relationships(), func(r *Relationship) bool { return r.matches(target, hint) })
	switch {
	case len(found) == 1:
		return found[0], nil
	case len(found) > 1:
		return nil, ambiguous(found, target)
	case hint != "":
		hint = " using the hint '" + hint + "'"
	}
	return nil, api.Errorf(http.StatusBadRequest, "PGRST200", "Could not find a relationship between '%s' and '%s' in the schema cache", t.Name, target).
		WithDetails("Searched for a foreign key relationship between '%s' and '%s'%s in the schema '%s', but no matches were found.", t.Name, target, hint, t.schema.Name)
}

func (r *Relationship) matches(target, hint string) bool {
	only := func(key []*Column, name string) bool { return len(key) == 1 && key[0].Name == name }
	switch named := target == r.Target.Name; {
	case r.ToJunction != nil:
		return named && r.Source != r.Target && (hint == "" || hint == r.ToJunction.Target.Name)
	case r.Source == r.Target && r.Outgoing: // the parent goes by the column's name, the children by the table's
		return hint == "" && only(r.From, target)
	case r.Source == r.Target:
		return named && (hint == "" || only(r.To, hint))
	case hint == "":
		return named || r.Target.Relation.View == nil && (target == r.Constraint || only(r.From, target))
	default:
		return named && (hint == r.Constraint || only(r.From, hint) || only(r.To, hint))
	}
}

var cardinalities = []string{"one-to-many", "many-to-one", "one-to-one", "many-to-many"}

// cardinality returns an index of cardinalities.
func (r *Relationship) cardinality() int {
	switch {
	case r.ToJunction != nil:
		return 3
	case r.unique:
		return 2
	case r.ToOne:
		return 1
	}
	return 0
}

// describe returns the hint that chooses the relationship, and its keys.
func (r *Relationship) describe() (hint, keys string) {
	key := func(name string, columns []*Column) string {
		return name + "(" + strings.Join(Names(columns), ", ") + ")"
	}
	if first, second := r.ToJunction, r.FromJunction; first != nil {
		return first.Target.Name, key(first.Constraint, first.To) + " and " + key(second.Constraint, second.From)
	}
	return r.Constraint, key(r.Source.Name, r.From) + " and " + key(r.Target.Name, r.To)
}

// Names returns the names of columns.
func Names(columns []*Column) []string {
	return sliceutil.Map(columns, func(c *Column) string { return c.Name })
}

func ambiguous(found []*Relationship, target string) error {
	slices.SortStableFunc(found, func(a, b *Relationship) int {
		return cmp.Or(cmp.Compare(a.Target.Name, b.Target.Name), a.cardinality()-b.cardinality(), cmp.Compare(a.Constraint, b.Constraint))
	})
	var details []map[string]string
	var choices []string
	for _, r := range found {
		hint, keys := r.describe()
		choices = append(choices, fmt.Sprintf("'%s!%s'", r.Target.Name, hint))
		details = append(details, map[string]string{"cardinality": cardinalities[r.cardinality()], "embedding": r.Source.Name + " with " + r.Target.Name,
			"relationship": hint + " using " + keys})
	}
	e := api.Errorf(http.StatusMultipleChoices, "PGRST201", "Could not embed because more than one relationship was found for '%s' and '%s'", found[0].Source.Name, target)
	e.Details = details
	return e.WithHint("Try changing '%s' to one of the following: %s. Find the desired relationship in the 'details' key.", target, strings.Join(choices, ", "))
}
