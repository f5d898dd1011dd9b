package types

import (
	"cmp"
	"reflect"
	"slices"
	"sync"
)

// Label is one value of an enum.
//
// Vectors, rows and keys represent an enum value by its label's Position, which stays the same when labels are added or
// renamed. Positions have the order of the labels, so an enum compares, sorts and hashes like a float8.
type Label struct {
	OID      OID     `json:"oid"`
	Name     string  `json:"name"`
	Position float64 `json:"position"`
	Order    float32 `json:"order"` // pg_enum.enumsortorder
	// New marks a label that the current transaction has added. It cannot be used until that commits.
	New bool `json:"-"`
}

// LabelAt returns the label with the given position, or nil.
func (t *Type) LabelAt(position float64) *Label {
	i, ok := slices.BinarySearchFunc(t.Labels, position, func(l Label, p float64) int { return cmp.Compare(l.Position, p) })
	if !ok {
		return nil
	}
	return &t.Labels[i]
}

// fewLabels is the number of labels up to which LabelNamed uses a linear search.
const fewLabels = 16

// SetLabels sets the labels of a new enum type. If there are many, the first lookup by name builds an index.
func (t *Type) SetLabels(labels []Label) {
	if t.Labels, t.places = labels, nil; len(labels) <= fewLabels {
		return
	}
	t.places = sync.OnceValue(func() map[string]int {
		places := make(map[string]int, len(labels))
		for i := range labels {
			places[labels[i].Name] = i
		}
		return places
	})
}

// SameDefinition reports whether two versions of a type have the same definition.
func (t *Type) SameDefinition(other *Type) bool {
	a, b := *t, *other
	a.SetLabels(nil)
	b.SetLabels(nil)
	return slices.Equal(t.Labels, other.Labels) && reflect.DeepEqual(&a, &b)
}

// LabelNamed returns the label with the given name, or nil.
func (t *Type) LabelNamed(name string) *Label {
	if t.places != nil {
		if i, ok := t.places()[name]; ok {
			return &t.Labels[i]
		}
		return nil
	}
	for i := range t.Labels {
		if t.Labels[i].Name == name {
			return &t.Labels[i]
		}
	}
	return nil
}
