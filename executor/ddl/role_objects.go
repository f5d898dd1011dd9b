package ddl

import (
	"cmp"
	"iter"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/sliceutil"
	"datapunk/types"
)

// roleObjects is a catalog that lists only the objects that mention some roles, in their own descriptors or in their separately
// stored privileges. Lookups still find all objects.
type roleObjects struct {
	catalog.Snapshot
	roles   []types.OID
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
	return roleObjects{c, roles, byClass}
}

// All implements catalog.Snapshot.
func (c roleObjects) All(class types.OID) iter.Seq[desc.Object] {
	return slices.Values(c.byClass[class])
}

// rowTypeGrants returns the privileges on users' row types, which have no descriptors of their own. It has only those that the roles were granted.
func (c roleObjects) rowTypeGrants() (list []desc.ObjectGrants) {
	for o := range c.All(desc.GrantsClass(desc.ClassType)) {
		if g := *o.(*desc.ObjectGrants); g.On.OID >= desc.FirstUser && c.Get(desc.ClassType, g.On.OID) == nil {
			g.Grants = sliceutil.Filter(g.Grants, func(g desc.Grant) bool { return g.Grantee != g.Grantor && slices.Contains(c.roles, g.Grantee) })
			list = append(list, g)
		}
	}
	return list
}
