package ddl

import (
	"cmp"
	"iter"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/types"
)

// roleObjects is a catalog that lists only the objects that mention some roles, in their own descriptors or in their separately
// stored privileges. Lookups still find all objects.
type roleObjects struct {
	catalog.Snapshot
	byClass map[types.OID][]desc.Object
}

func mentioning(c catalog.Snapshot, roles ...types.OID) roleObjects {
	byClass := map[types.OID][]desc.Object{}
	add := func(o desc.Object) {
		if o != nil {
			byClass[o.ID().Class] = append(byClass[o.ID().Class], o)
		}
	}
	for _, role := range roles {
		for _, o := range c.Mentioning(role) {
			add(o)
			if g, ok := o.(*desc.ObjectGrants); ok {
				add(c.Get(g.On.Class, g.On.OID))
			}
		}
	}
	for class, list := range byClass {
		slices.SortFunc(list, func(a, b desc.Object) int { return cmp.Compare(a.ID().OID, b.ID().OID) })
		byClass[class] = slices.Compact(list)
	}
	return roleObjects{c, byClass}
}

// All implements catalog.Snapshot.
func (c roleObjects) All(class types.OID) iter.Seq[desc.Object] {
	return slices.Values(c.byClass[class])
}
