package store

import (
	"datapunk/catalog/desc"
	"datapunk/types"
)

// HasConstraint implements catalog.Snapshot.
func (s *snapshot) HasConstraint(schema types.OID, name string) bool {
	return s.own.constraints.at(desc.Lookup{Namespace: schema, Name: name}) > 0
}

// countConstraints updates the counts of constraint names when an object is added (by = 1) or removed (by = -1).
func (st *state) countConstraints(o desc.Object, by int) {
	count := func(schema types.OID, name string) {
		key := desc.Lookup{Namespace: schema, Name: name}
		if n := st.constraints.at(key) + by; n > 0 {
			st.constraints.set(key, n)
		} else {
			st.constraints.remove(key)
		}
	}
	switch o := o.(type) {
	case *desc.Relation:
		for name := range o.ConstraintNames() {
			count(o.Schema, name)
		}
	case *desc.Type:
		if o.Domain != nil {
			for i := range o.Domain.Checks {
				count(o.Schema, o.Domain.Checks[i].Name)
			}
		}
	}
}
