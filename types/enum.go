package types

import (
	"cmp"
	"reflect"
	"slices"
	"sync"
)

// Label is one value of an enum.
//
// In memory, in rows and in keys a value is its label's position, which nothing changes:
// neither another label before it nor a new name. Positions order as the labels do, so
// that an enum compares, sorts and hashes as a float8 does.
type Label struct {
	OID      OID     `json:"oid"`
	Name     string  `json:"name"`
	Position float64 `json:"position"`
	Order    float32 `json:"order"` // pg_enum.enumsortorder
	// New labels were added to their enum by the transaction at hand, and may not be used
	// before its end.
	New bool `json:"-"`
}

// LabelAt is the label of a position, or nil.
func (t *Type) LabelAt(position float64) *Label {
	i, ok := slices.BinarySearchFunc(t.Labels, position, func(l Label, p float64) int { return cmp.Compare(l.Position, p) })
	if !ok {
		return nil
	}
	return &t.Labels[i]
}

// fewLabels are searched one by one.
const fewLabels = 16

// SetLabels gives a new enum its labels. Many are found by a map, which is made when the first is looked for.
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

// Alike tells whether two versions of a type say the same.
func (t *Type) Alike(other *Type) bool {
	a, b := *t, *other
	a.SetLabels(nil)
	b.SetLabels(nil)
	return slices.Equal(t.Labels, other.Labels) && reflect.DeepEqual(&a, &b)
}

// LabelNamed is the label of a name, or nil.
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
