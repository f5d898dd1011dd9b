package store

import (
	"datapunk/catalog/desc"
	"datapunk/types"
)

// HasConstraint implements catalog.Snapshot.
func (s *snapshot) HasConstraint(schema types.OID, name string) bool {
	return s.own.constraints.At(desc.Lookup{Namespace: schema, Name: name}) > 0
}

// constraintsOf lists the schemas and names of an object's constraints. o may be nil.
func constraintsOf(o desc.Object) (names []desc.Lookup) {
	switch o := o.(type) {
	case *desc.Relation:
		for name := range o.ConstraintNames() {
			names = append(names, desc.Lookup{Namespace: o.Schema, Name: name})
		}
	case *desc.Type:
		if o.Domain != nil {
			for i := range o.Domain.Checks {
				names = append(names, desc.Lookup{Namespace: o.Schema, Name: o.Domain.Checks[i].Name})
			}
		}
	}
	return names
}

func (st *state) countConstraint(name desc.Lookup, by int) {
	if n := st.constraints.At(name) + by; n > 0 {
		st.constraints.Set(name, n)
	} else {
		st.constraints.Delete(name)
	}
}
